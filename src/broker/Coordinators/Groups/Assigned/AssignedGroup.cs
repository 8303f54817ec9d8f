using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// A group whose partitions the coordinator assigns (KIP-848): the members' subscriptions and their target assignments.
/// </summary>
internal abstract class AssignedGroup<TMember>(string id) : EpochGroup<TMember>(id)
    where TMember : AssignedMember
{
    private readonly Dictionary<string, PartitionSet> _targetAssignments = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _subscriberCountByTopic = new(StringComparer.Ordinal);
    private ImmutableDictionary<string, TopicImage>? _lastSeenTopics;

    public IReadOnlyCollection<string> SubscribedTopics => _subscriberCountByTopic.Keys;

    public override bool IsSubscribedTo(string topic) => _subscriberCountByTopic.ContainsKey(topic);

    public PartitionSet GetTarget(string memberId) =>
        _targetAssignments.GetValueOrDefault(memberId, PartitionSet.Empty);

    /// <summary>Sets a member's target assignment. An empty assignment is treated like none.</summary>
    public void SetTarget(string memberId, PartitionSet? share)
    {
        if (share is { Count: > 0 })
        {
            _targetAssignments[memberId] = share;
        }
        else
        {
            _targetAssignments.Remove(memberId);
        }
    }

    public override void Set(TMember member)
    {
        if (TryGetMember(member.Id, out var former))
        {
            AdjustSubscriberCounts(former, -1);
        }

        base.Set(member);
        AdjustSubscriberCounts(member, 1);
    }

    public override bool RemoveMember(string memberId, [NotNullWhen(true)] out TMember? member)
    {
        if (!base.RemoveMember(memberId, out member))
        {
            return false;
        }

        AdjustSubscriberCounts(member, -1);
        return true;
    }

    /// <summary>Compares the subscribed topics with their hash at the current group epoch.</summary>
    /// <returns>
    /// Whether the group needs a new epoch. The hash is recomputed only if the cluster's topics or the subscriptions
    /// have changed since the last call.
    /// </returns>
    public bool HaveTopicsChanged(MetadataImage cluster, bool subscriptionsChanged, out long hash)
    {
        hash = TopicsHash;
        if (ReferenceEquals(_lastSeenTopics, cluster.TopicsByName) && !subscriptionsChanged)
        {
            return false;
        }

        _lastSeenTopics = cluster.TopicsByName;
        hash = ComputeTopicsHash(SubscribedTopics, cluster);
        return hash != TopicsHash;
    }

    /// <summary>
    /// The topics that a member subscribes to. A subclass may add topics that the member does not name.
    /// </summary>
    protected virtual IEnumerable<string> TopicsOf(TMember member) => member.Topics;

    /// <summary>
    /// Counts the subscribers of each topic again. Needed when subscriptions change without a change of the members.
    /// </summary>
    protected void RecountSubscribers()
    {
        _subscriberCountByTopic.Clear();
        foreach (var member in Members)
        {
            AdjustSubscriberCounts(member, 1);
        }
    }

    private void AdjustSubscriberCounts(TMember member, int delta)
    {
        foreach (var topic in TopicsOf(member))
        {
            var count = _subscriberCountByTopic.GetValueOrDefault(topic) + delta;
            if (count == 0)
            {
                _subscriberCountByTopic.Remove(topic);
            }
            else
            {
                _subscriberCountByTopic[topic] = count;
            }
        }
    }
}
