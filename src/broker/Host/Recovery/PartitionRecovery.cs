using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Recovery;

/// <summary>What survives of a partition, as far as the surviving metadata shows.</summary>
internal enum PartitionOutcome
{
    InSync,
    OutOfSync,
    Empty,
}

internal sealed record RecoveredPartition(TopicPartition Partition, PartitionOutcome Outcome, PartitionRecord Record)
{
    /// <summary>The end of the log from which the partition continues.</summary>
    public long EndOffset { get; init; }
}

/// <summary>Chooses the replica from which each partition continues. No I/O.</summary>
/// <remarks>
/// The metadata may be older than the logs, so the logs decide: the one with the latest leader epoch, and the longest
/// of those, has every committed record that any survivor has. It becomes the only member of the ISR.
/// </remarks>
/// <param name="forgetsLostNodes">Whether lost nodes leave the replicas. Otherwise their successors copy them.</param>
internal sealed class PartitionRecovery(IReadOnlyList<Survivor> survivors, bool forgetsLostNodes)
{
    /// <summary>Clients ignore a leader whose epoch is below one that they saw in the lost metadata.</summary>
    private const int EpochMargin = 1000;

    private sealed record Candidate(int NodeId, SurvivingLog Log);

    private readonly List<int> _survivorIds = [.. survivors.Select(survivor => survivor.NodeId)];

    private readonly ILookup<TopicPartition, Candidate> _candidates = survivors
        .SelectMany(survivor => survivor.Logs, (survivor, log) => new Candidate(survivor.NodeId, log))
        .ToLookup(candidate => new TopicPartition(candidate.Log.Topic, candidate.Log.Partition));

    public RecoveredPartition Recover(TopicImage topic, int index)
    {
        var name = new TopicPartition(topic.Name, index);
        var previous = topic.Partitions[index];
        var candidates = RankCandidates([.. _candidates[name].Where(found => found.Log.BelongsTo(topic))], previous);
        var best = candidates.FirstOrDefault();
        var leader = best?.NodeId ?? ChooseEmptyReplica(previous, index);
        var replicas = ChooseReplicas(previous, leader);
        var leaderDirectory = best?.Log.DirectoryId ?? DirectoryIds.Unassigned;
        var epochs = candidates.Select(candidate => candidate.Log.End.Epoch);
        var record = new PartitionRecord
        {
            TopicId = topic.Id,
            PartitionId = index,
            Replicas = replicas,
            Directories = replicas.ConvertAll(id => id == leader ? leaderDirectory : previous.DirectoryOf(id)),
            Isr = [leader],
            Leader = PartitionRegistration.NoLeader,
            LeaderEpoch = epochs.Append(previous.LeaderEpoch).Max() + EpochMargin,
            PartitionEpoch = previous.PartitionEpoch + EpochMargin,
        };
        return new RecoveredPartition(name, JudgeOutcome(previous, candidates), record)
        {
            EndOffset = best?.Log.End.EndOffset ?? 0,
        };
    }

    /// <remarks>
    /// A log whose batches were all deleted or moved to tiered storage shows no epoch. All offsets below its end were
    /// committed, so a log that ends earlier is behind it.
    /// </remarks>
    private static List<Candidate> RankCandidates(List<Candidate> candidates, PartitionRegistration previous)
    {
        var committedEnd = candidates.Where(candidate => candidate.Log.End.Epoch < 0)
            .Select(candidate => candidate.Log.End.EndOffset)
            .DefaultIfEmpty()
            .Max();
        return
        [
            .. candidates.OrderByDescending(candidate => candidate.Log.End.EndOffset >= committedEnd)
                .ThenByDescending(candidate => (candidate.Log.End.Epoch, candidate.Log.End.EndOffset))
                .ThenByDescending(candidate => previous.Holders.Contains(candidate.NodeId)),
        ];
    }

    private static PartitionOutcome JudgeOutcome(PartitionRegistration previous, List<Candidate> candidates)
    {
        if (candidates.Count == 0)
        {
            return PartitionOutcome.Empty;
        }

        // A later epoch in a log shows that the ISR of the metadata is outdated.
        var isIsrCurrent = candidates.TrueForAll(candidate => candidate.Log.End.Epoch <= previous.LeaderEpoch);

        // A log without batches has won by its offsets alone, so it may be from before an unclean election.
        var witnesses = candidates[0].Log.End.Epoch < 0 ? candidates.Take(1) : candidates;
        var wasInSync = witnesses.Any(candidate => previous.Holders.Contains(candidate.NodeId));
        return isIsrCurrent && wasInSync ? PartitionOutcome.InSync : PartitionOutcome.OutOfSync;
    }

    private int ChooseEmptyReplica(PartitionRegistration previous, int index) =>
        previous.Replicas.FirstOrDefault(_survivorIds.Contains, _survivorIds[index % _survivorIds.Count]);

    /// <summary>Cancels a reassignment, because it could wait for a lost node.</summary>
    private List<int> ChooseReplicas(PartitionRegistration previous, int leader)
    {
        var replicas = previous.Replicas.Except(previous.AddingReplicas).ToList();
        if (!replicas.Contains(leader))
        {
            // The leader takes the place of a lost replica, so that the replication factor stays.
            var lost = replicas.FindIndex(id => !_survivorIds.Contains(id));
            if (lost >= 0)
            {
                replicas.RemoveAt(lost);
            }

            replicas.Insert(0, leader);
        }

        return forgetsLostNodes ? replicas.FindAll(_survivorIds.Contains) : replicas;
    }
}
