using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// A deleted topic. With an id, only the offsets committed for that id are removed; without an id, all offsets under
/// the name.
/// </summary>
public readonly record struct DeletedTopic(string Name, Guid TopicId = default);

/// <summary>
/// Removes offsets whose retention time has passed (KIP-211), and the offsets of deleted topics.
/// </summary>
internal sealed class OffsetExpiry(GroupSettings settings, GroupTable groups)
{
    /// <summary>
    /// The records of a step must fit into one batch, so a step removes at most this many offsets. A timer without
    /// delay continues the work.
    /// </summary>
    public const int MaxTombstonesPerStep = 1_000;

    private static readonly TimerName ExpiryTimer = new(TimerKinds.Expiry, "");
    private static readonly TimerName PurgeTimer = new(TimerKinds.Purge, "");

    private readonly List<DeletedTopic> _deletedTopics = [];

    public void Loaded(in Step step) => step.Effects.SetTimer(ExpiryTimer, settings.OffsetsRetentionCheckInterval);

    public void ExpiryTimerFired(in Step step)
    {
        groups.PendingOffsets.Expire(step.WallTimeMs);
        var budget = MaxTombstonesPerStep;
        foreach (var group in groups.All.ToArray())
        {
            ExpireOffsetsAndGroup(group, ref budget, step);
            if (budget <= 0)
            {
                step.Effects.SetTimer(ExpiryTimer, TimeSpan.Zero);
                return;
            }
        }

        step.Effects.SetTimer(ExpiryTimer, settings.OffsetsRetentionCheckInterval);
    }

    /// <returns>How many offsets were removed in this step.</returns>
    public int PurgeDeletedTopics(IReadOnlyCollection<DeletedTopic> topics, in Step step)
    {
        _deletedTopics.AddRange(topics);
        var budget = MaxTombstonesPerStep;
        PurgeTransactionalOffsets(ref budget, step);
        foreach (var group in groups.All)
        {
            if (budget <= 0)
            {
                break;
            }

            foreach (var topic in _deletedTopics)
            {
                PurgeTopicOffsets(group, topic, ref budget, step);
            }
        }

        if (budget <= 0)
        {
            step.Effects.SetTimer(PurgeTimer, TimeSpan.Zero);
        }
        else
        {
            _deletedTopics.Clear();
        }

        return MaxTombstonesPerStep - budget;
    }

    private static bool MatchesTopicId(in DeletedTopic topic, in CommittedOffset committed) =>
        topic.TopicId == Guid.Empty || committed.TopicId == Guid.Empty || committed.TopicId == topic.TopicId;

    /// <summary>
    /// Deletes the pending offsets that open transactions have for deleted topics. Otherwise, when such a transaction
    /// commits, its offsets would apply to a new topic of the same name.
    /// </summary>
    private void PurgeTransactionalOffsets(ref int budget, in Step step)
    {
        foreach (var (groupId, name, partition, pending) in groups.PendingOffsets.GetLatestOffsets())
        {
            if (budget > 0 && _deletedTopics.Exists(topic => topic.Name == name && MatchesTopicId(topic, pending)))
            {
                DeleteOffset(groupId, name, partition, ref budget, step);
            }
        }
    }

    private void PurgeTopicOffsets(Group group, in DeletedTopic topic, ref int budget, in Step step)
    {
        if (!group.Offsets.TryGetTopic(topic.Name, out var partitions))
        {
            return;
        }

        foreach (var (partition, committed) in partitions.ToArray())
        {
            // Any offset that is still pending belongs to a new topic with this name, and a tombstone would discard it
            // too. The old offset can safely stay in that case, because OffsetFetch filters it out by its topic id.
            var mayStay = committed.TopicId != Guid.Empty && groups.PendingOffsets.Has(group.Id, topic.Name, partition);
            if (budget > 0 && MatchesTopicId(topic, committed) && !mayStay)
            {
                DeleteOffset(group.Id, topic.Name, partition, ref budget, step);
            }
        }
    }

    private void DeleteOffset(string groupId, string topic, int partition, ref int budget, in Step step)
    {
        if (groups.TryGet(groupId, out var group))
        {
            group.Offsets.Remove(topic, partition);
        }

        groups.PendingOffsets.Supersede(groupId, topic, partition);
        step.Effects.Append(OffsetRecords.OffsetTombstone(groupId, topic, partition));
        budget--;
    }

    private void ExpireOffsetsAndGroup(Group group, ref int budget, in Step step)
    {
        if (groups.PendingOffsets.HasAny(group.Id))
        {
            return;
        }

        if (group.KnowsSubscriptions && !StatefulFeatures.IsDeletedByOwner(group.Id))
        {
            foreach (var (topic, partitions) in group.Offsets.Topics.ToArray())
            {
                foreach (var (partition, committed) in partitions.ToArray())
                {
                    if (budget > 0 && !group.IsSubscribedTo(topic) && IsExpired(group, committed, step.WallTimeMs))
                    {
                        DeleteOffset(group.Id, topic, partition, ref budget, step);
                    }
                }
            }
        }

        var isUnused = group.Offsets.IsEmpty && group.State == GroupState.Empty && !group.IsAwaited;
        if (isUnused && budget > 0)
        {
            groups.Remove(group.Id);
            group.Remove(step);
            budget--;
        }
    }

    private bool IsExpired(Group group, in CommittedOffset committed, long nowMs)
    {
        if (committed.ExpireTimestampMs is { } expiry)
        {
            return nowMs >= expiry;
        }

        // Retention starts when the group became empty or at the last commit, whichever is later. An idle topic has
        // an old last commit, but the group may still need that offset.
        var retentionStartMs = Math.Max(group.EmptySinceMs ?? 0, committed.CommitTimestampMs);
        return nowMs - retentionStartMs >= settings.OffsetsRetention.TotalMilliseconds;
    }
}
