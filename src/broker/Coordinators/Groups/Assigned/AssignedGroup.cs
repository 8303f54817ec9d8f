using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>A group whose partitions the coordinator assigns (KIP-848): its epochs, its members, and what each is to have in the end.</summary>
/// <remarks>
/// The group's epoch grows with each change of members, subscriptions or subscribed topics. A target assignment is made for an epoch, and each
/// member comes to it by its own heartbeats. The class knows neither clocks nor records: its user writes down what it changes.
/// </remarks>
internal abstract class AssignedGroup<TMember>(string id) : Group(id)
    where TMember : AssignedMember
{
    /// <summary>Any odd number with bits all over would do.</summary>
    private const ulong Mixer = 0x9E3779B97F4A7C15;

    private readonly OrderedDictionary<string, TMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PartitionSet> _targets = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _subscribers = new(StringComparer.Ordinal);
    private ImmutableDictionary<string, TopicImage>? _topicsSeen;

    /// <summary>In the order in which they came.</summary>
    public IReadOnlyList<TMember> Members => (IReadOnlyList<TMember>)_members.Values;

    public int Epoch { get; set; }

    /// <summary>The group epoch that the target assignment was made for.</summary>
    public int AssignmentEpoch { get; set; }

    /// <summary>When the target assignment was made, UTC milliseconds since 1970; 0 where it is not known.</summary>
    public long AssignedAtMs { get; set; }

    /// <summary>A hash of the topics that members subscribe to, as of the group's epoch; 0 where there are none.</summary>
    public long TopicsHash { get; set; }

    /// <summary>What each member is to have in the end. Members without a share may be missing.</summary>
    public IReadOnlyDictionary<string, PartitionSet> Targets => _targets;

    public IReadOnlyCollection<string> SubscribedTopics => _subscribers.Keys;

    public override bool KnowsSubscriptions => true;

    public override bool AllowsOffsetDeletion => true;

    public override bool IsSubscribedTo(string topic) => _subscribers.ContainsKey(topic);

    public bool TryGetMember(string memberId, [NotNullWhen(true)] out TMember? member) => _members.TryGetValue(memberId, out member);

    public PartitionSet TargetOf(string memberId) => _targets.GetValueOrDefault(memberId, PartitionSet.Empty);

    /// <summary>An empty share is as good as none.</summary>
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

    /// <summary>Adds a member, or puts a changed one in the place of its former self.</summary>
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

    /// <summary>Compares the subscribed topics with those that the group's epoch knows.</summary>
    /// <returns>Whether the group needs a new epoch. False at once if the cluster's topics are those of the last call, unless subscriptions have changed.</returns>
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

    /// <summary>The topics that a member subscribes to; a kind of group may know more than their names.</summary>
    protected virtual IEnumerable<string> TopicsOf(TMember member) => member.Topics;

    /// <summary>What members subscribe to is counted anew, where it depends on more than the members.</summary>
    protected void Recount()
    {
        _subscribers.Clear();
        foreach (var member in _members.Values)
        {
            Count(member, 1);
        }
    }

    /// <summary>The same on all nodes, whatever the order of the names. Only what an assignor sees counts: names, ids and numbers of partitions.</summary>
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
