using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>Checks a leader's new listing of the store for conflicts with its log, and for gaps.</summary>
internal sealed class TierListingCheck(ReplicaMetadata metadata, ReplicaRepairs repairs)
{
    /// <param name="tier">A new listing, which the replica does not have yet.</param>
    /// <param name="localStart">The log's start offset before the listing.</param>
    public async Task RunAsync(Replica replica, TieredPartition tier, long localStart, CancellationToken cancellation)
    {
        await CheckFormerEndAsync(replica, tier, cancellation).ConfigureAwait(false);
        await CheckLastRecordAsync(replica, tier, cancellation).ConfigureAwait(false);
        if (tier.ConflictOffset is null)
        {
            // This leader's own copies will soon pass that end.
            replica.Log.ClearUncheckedEnd();
            repairs.WithdrawTierConflicts(replica);
        }

        ReportGap(replica, tier, localStart);
    }

    /// <summary>Makes up for a comparison with the store that a takeover has left open.</summary>
    private Task CheckFormerEndAsync(Replica replica, TieredPartition tier, CancellationToken cancellation)
    {
        if (replica.Log.UncheckedEnd is not { } end || AcceptsAnyLoss(replica))
        {
            return Task.CompletedTask;
        }

        return tier.CheckFormerTailAsync(replica.Log, metadata.DescribeTail(replica.Id, end), cancellation);
    }

    /// <summary>
    /// The store has only committed records. So a log that contradicts it replaces them only if their loss was chosen.
    /// </summary>
    private async Task CheckLastRecordAsync(Replica replica, TieredPartition tier, CancellationToken cancellation)
    {
        if (tier.ConflictOffset is not null)
        {
            return;
        }

        var cut = metadata.DescribeTail(replica.Id, new EpochEnd(tier.LeaderEpoch, replica.Log.LogEndOffset)).Cut;
        var tail = await tier.CompareTailAsync(replica.Log, cut, cancellation).ConfigureAwait(false);
        if (tail == TierTail.Same)
        {
            return;
        }

        if (tail == TierTail.Obsolete)
        {
            tier.GiveUpTail();
        }
        else if (tier.IsTailGivenUp || MayGiveUpRecords(replica, tier.LeaderEpoch))
        {
            // Each leader reports it, because its log may lack more than that of the one which wrote the mark.
            tier.GiveUpTail();
            repairs.OnTieredRecordsReplaced(replica, tier.CopiedTo);
        }
        else
        {
            tier.KeepTail();
        }
    }

    private bool MayGiveUpRecords(Replica replica, int leaderEpoch) =>
        replica.UncleanElectionEpoch == leaderEpoch
        || metadata.AllowsUncleanElection(replica.TopicPartition.Topic)
        || AcceptsAnyLoss(replica);

    private bool AcceptsAnyLoss(Replica replica) => repairs.PartitionsAcceptingAnyLoss.Contains(replica.TopicPartition);

    private void ReportGap(Replica replica, TieredPartition tier, long localStart)
    {
        if (tier.FindGap(localStart, replica.Log.Settings) is not { } gap)
        {
            repairs.WithdrawTierGaps(replica);
            return;
        }

        // DeleteRecords moves the local start before it marks the store.
        var isFirstListing = replica.Tier is null;
        var mayAwaitStartMark = gap.To == localStart && !isFirstListing;
        if (!mayAwaitStartMark)
        {
            repairs.OnTierGap(replica, gap.From, gap.To);
        }
    }
}
