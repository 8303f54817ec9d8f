using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>A group whose partitions the coordinator assigns (KIP-848): its epochs, its members and their target assignments.</summary>
/// <remarks>
/// The group epoch grows with each change of members, subscriptions or subscribed topics. A target assignment is computed for an epoch, and each
/// member reaches it through its own heartbeats. The class uses no clock and writes no records: the caller must record what it changes.
/// </remarks>
internal abstract class AssignedGroup<TMember>(string id) : Group(id)
    where TMember : AssignedMember
{
    /// <summary>The multiplier of the topic hash. Any odd number with well-spread bits works.</summary>
    private const ulong Mixer = 0x9E3779B97F4A7C15;

    private readonly OrderedDictionary<string, TMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PartitionSet> _targets = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _subscribers = new(StringComparer.Ordinal);
    private ImmutableDictionary<string, TopicImage>? _topicsSeen;

    /// <summary>The members, in the order in which they joined.</summary>
    public IReadOnlyList<TMember> Members => (IReadOnlyList<TMember>)_members.Values;

    public int Epoch { get; set; }

    /// <summary>The group epoch that the target assignment was made for.</summary>
    public int AssignmentEpoch { get; set; }

    /// <summary>When the target assignment was made, UTC milliseconds since 1970; 0 where it is not known.</summary>
    public long AssignedAtMs { get; set; }

    /// <summary>A hash of the topics that members subscribe to, as of the group's epoch; 0 where there are none.</summary>
    public long TopicsHash { get; set; }

    /// <summary>The target assignment of each member. Members without partitions may be missing.</summary>
    public IReadOnlyDictionary<string, PartitionSet> Targets => _targets;

    public IReadOnlyCollection<string> SubscribedTopics => _subscribers.Keys;

    public override bool KnowsSubscriptions => true;

    public override bool AllowsOffsetDeletion => true;

    public override bool IsSubscribedTo(string topic) => _subscribers.ContainsKey(topic);

    public bool TryGetMember(string memberId, [NotNullWhen(true)] out TMember? member) => _members.TryGetValue(memberId, out member);

    public PartitionSet TargetOf(string memberId) => _targets.GetValueOrDefault(memberId, PartitionSet.Empty);

    /// <summary>Sets a member's target assignment. An empty assignment is treated like none.</summary>
    public void SetTarget(string memberId, PartitionSet? share)
    {
        if (share is { Count: > 0 })
        {
            _targets[memberId] = share;
        }
        else
        {
            _targets.Remove(memberId);
        }
    }

    /// <summary>Adds a member, or replaces the member that has the same id.</summary>
    public virtual void Set(TMember member)
    {
        if (_members.TryGetValue(member.Id, out var former))
        {
            Count(former, -1);
        }

        _members[member.Id] = member;
        Count(member, 1);
    }

    /// <summary>Takes a member out. Its target stays until a tombstone, or <see cref="SetTarget"/>, removes it.</summary>
    public virtual bool RemoveMember(string memberId, [NotNullWhen(true)] out TMember? member)
    {
        if (!_members.Remove(memberId, out member))
        {
            return false;
        }

        Count(member, -1);
        return true;
    }

    /// <summary>Compares the subscribed topics with their hash at the current group epoch.</summary>
    /// <returns>
    /// Whether the group needs a new epoch. False at once if the cluster's topics are those of the last call, unless subscriptions have changed.
    /// </returns>
    public bool HaveTopicsChanged(MetadataImage cluster, bool subscriptionsChanged, out long hash)
    {
        hash = TopicsHash;
        if (ReferenceEquals(_topicsSeen, cluster.TopicsByName) && !subscriptionsChanged)
        {
            return false;
        }

        _topicsSeen = cluster.TopicsByName;
        hash = HashOf(SubscribedTopics, cluster);
        return hash != TopicsHash;
    }

    /// <summary>The topics that a member subscribes to. A subclass may add topics that the member does not name.</summary>
    protected virtual IEnumerable<string> TopicsOf(TMember member) => member.Topics;

    /// <summary>Counts the subscribers of each topic again. Needed when subscriptions change without a change of the members.</summary>
    protected void Recount()
    {
        _subscribers.Clear();
        foreach (var member in _members.Values)
        {
            Count(member, 1);
        }
    }

    /// <summary>
    /// A hash that is equal on all nodes and independent of the order of the names. It covers only what an assignor sees: the topics and their
    /// partition counts.
    /// </summary>
    private static long HashOf(IEnumerable<string> topics, MetadataImage cluster)
    {
        var sum = 0UL;
        Span<byte> id = stackalloc byte[16];
        foreach (var name in topics)
        {
            if (cluster.FindTopic(name) is { } topic)
            {
                topic.Id.TryWriteBytes(id);
                var hash = BitConverter.ToUInt64(id) ^ (BitConverter.ToUInt64(id[8..]) * 31) ^ (uint)topic.Partitions.Length;
                hash = (hash ^ (hash >> 33)) * Mixer;
                sum += hash ^ (hash >> 29);
            }
        }

        return unchecked((long)sum);
    }

    private void Count(TMember member, int by)
    {
        foreach (var topic in TopicsOf(member))
        {
            var count = _subscribers.GetValueOrDefault(topic) + by;
            if (count == 0)
            {
                _subscribers.Remove(topic);
            }
            else
            {
                _subscribers[topic] = count;
            }
        }
    }
}
