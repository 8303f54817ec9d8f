using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>Removes the offsets that no group can need, and bounds the number of idle offsets.</summary>
/// <remarks>
/// An offset is idle once its retention time has passed (KIP-211). Its group may still return, and would then skip
/// records, so it stays while a topic of its name exists, up to <see cref="GroupSettings.MaxIdleOffsets"/>.
/// </remarks>
internal sealed class OffsetExpiry(GroupSettings settings, GroupTable groups)
{
    /// <summary>
    /// The records of a step must fit into one batch, so a step removes at most this many offsets. A timer without
    /// delay continues the work.
    /// </summary>
    public const int MaxTombstonesPerStep = 1_000;

    /// <summary>A group takes about as much memory as this many offsets.</summary>
    public const int OffsetsPerGroup = 10;

    private static readonly TimerName ExpiryTimer = new(TimerKinds.Expiry, "");
    private static readonly TimerName PurgeTimer = new(TimerKinds.Purge, "");

    private readonly HashSet<string> _deletedTopics = [];

    private sealed record IdleGroup(Group Group, List<TopicPartition> Partitions, long LastUsedMs)
    {
        public int Size => OffsetsPerGroup + Partitions.Count;
    }

    public void Loaded(in Step step) => step.Effects.SetTimer(ExpiryTimer, settings.OffsetsRetentionCheckInterval);

    public void ExpiryTimerFired(in Step step)
    {
        groups.PendingOffsets.Expire(step.WallTimeMs);
        var budget = MaxTombstonesPerStep;
        var idleGroups = new List<IdleGroup>();
        foreach (var group in groups.All.Where(group => !groups.PendingOffsets.HasAny(group.Id)).ToArray())
        {
            if (ExpireOffsets(group, ref budget, step) is { } idleGroup)
            {
                idleGroups.Add(idleGroup);
            }

            RemoveIfUnused(group, ref budget, step);
            if (budget <= 0)
            {
                break;
            }
        }

        EvictIdleOffsets(idleGroups, ref budget, step);
        step.Effects.SetTimer(ExpiryTimer, budget <= 0 ? TimeSpan.Zero : settings.OffsetsRetentionCheckInterval);
    }

    /// <summary>
    /// Removes the offsets of deleted topics that have no topic id, because they would apply to a new topic of the same
    /// name. The others stay: they show that the group reads that name.
    /// </summary>
    /// <returns>How many offsets were removed in this step.</returns>
    public int PurgeDeletedTopics(IReadOnlyCollection<string> topics, in Step step)
    {
        _deletedTopics.UnionWith(topics);
        var budget = MaxTombstonesPerStep;
        foreach (var (groupId, topic, partition, pending) in groups.PendingOffsets.GetLatestOffsets())
        {
            if (budget > 0 && pending.TopicId == Guid.Empty && _deletedTopics.Contains(topic))
            {
                DeleteOffset(groupId, topic, partition, ref budget, step);
            }
        }

        foreach (var group in groups.All)
        {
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

    private void PurgeTopicOffsets(Group group, string topic, ref int budget, in Step step)
    {
        if (budget <= 0 || !group.Offsets.TryGetTopic(topic, out var partitions))
        {
            return;
        }

        foreach (var (partition, committed) in partitions.ToArray())
        {
            if (budget > 0 && committed.TopicId == Guid.Empty)
            {
                DeleteOffset(group.Id, topic, partition, ref budget, step);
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

    /// <returns>The idle offsets that stay; null if there are none.</returns>
    private IdleGroup? ExpireOffsets(Group group, ref int budget, in Step step)
    {
        if (!group.KnowsSubscriptions || StatefulFeatures.IsDeletedByOwner(group.Id))
        {
            return null;
        }

        var idlePartitions = new List<TopicPartition>();
        var lastUsedMs = group.EmptySinceMs ?? 0;
        foreach (var (topic, partitions) in group.Offsets.Topics.ToArray())
        {
            foreach (var (partition, committed) in partitions.ToArray())
            {
                lastUsedMs = Math.Max(lastUsedMs, committed.CommitTimestampMs);
                if (group.IsSubscribedTo(topic) || !IsPastRetention(group, committed, step.WallTimeMs))
                {
                    continue;
                }

                var hasOwnRetention = committed.ExpireTimestampMs is not null;
                if (!hasOwnRetention && step.Cluster.FindTopic(topic) is not null)
                {
                    idlePartitions.Add(new TopicPartition(topic, partition));
                }
                else if (budget > 0)
                {
                    DeleteOffset(group.Id, topic, partition, ref budget, step);
                }
            }
        }

        return idlePartitions.Count == 0 ? null : new IdleGroup(group, idlePartitions, lastUsedMs);
    }

    /// <summary>
    /// Groups that have run only once go first, so that any number of them cannot displace a job that runs seldom.
    /// </summary>
    private void EvictIdleOffsets(List<IdleGroup> idleGroups, ref int budget, in Step step)
    {
        var excess = idleGroups.Sum(idle => (long)idle.Size) - settings.MaxIdleOffsets;
        foreach (var idle in idleGroups.OrderBy(idle => idle.Group.HasRejoined).ThenBy(idle => idle.LastUsedMs))
        {
            if (excess <= 0 || budget <= 0)
            {
                return;
            }

            foreach (var (topic, partition) in idle.Partitions.Take(budget))
            {
                DeleteOffset(idle.Group.Id, topic, partition, ref budget, step);
            }

            RemoveIfUnused(idle.Group, ref budget, step);
            excess -= idle.Size;
        }
    }

    private void RemoveIfUnused(Group group, ref int budget, in Step step)
    {
        var isUnused = group.Offsets.IsEmpty && group.State == GroupState.Empty && !group.IsAwaited;
        if (isUnused && budget > 0)
        {
            groups.Remove(group.Id);
            group.Remove(step);
            budget--;
        }
    }

    private bool IsPastRetention(Group group, in CommittedOffset committed, long nowMs)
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
