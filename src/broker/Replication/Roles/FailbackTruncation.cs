using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// Carries out a <see cref="PartitionTruncation"/> before the replica leads in a later epoch. Followers then truncate
/// as they do wherever their log diverges from the leader's, and rejoin the ISR.
/// </summary>
/// <remarks>
/// No append comes between the check and the truncation, so only saved records are removed. A leader that declines
/// begins its epoch at its log's end, and the mirror finds the records still there.
/// </remarks>
internal sealed class FailbackTruncation(
    ReplicaHost host,
    Replica replica,
    ReplicaRole role,
    MirrorLeader mirror,
    ReplicaRetention retention,
    ILoggingAdapter logger)
{
    public sealed record TruncationDue : INoSerializationVerificationNeeded;

    public sealed record TruncationEnded : INoSerializationVerificationNeeded;

    /// <summary>The role that this replica takes after the truncation; null if none waits.</summary>
    public Assign? DeferredAssignment { get; private set; }

    /// <remarks>The order stays in the metadata. If its leader has declined it, no later one must follow it.</remarks>
    public bool IsNeeded(PartitionRegistration registration) =>
        registration.Isr.Length == 1
        && host.Metadata.IsOrderedToTruncate(replica.Id)
        && FindDueTruncation(registration.LeaderEpoch) is not null;

    public void Begin(Assign assign)
    {
        DeferredAssignment = assign;
        role.BecomePendingLeader(assign.Registration.LeaderEpoch);
        replica.Actor.Tell(new TruncationDue(), ActorRefs.NoSender);
    }

    public void Cancel() => DeferredAssignment = null;

    public async Task OnTruncationDueAsync(TruncationDue due)
    {
        if (DeferredAssignment is null || role.IsOffline)
        {
            return;
        }

        try
        {
            await retention.TruncateAsync(TruncateIfDue);
        }
        catch (LogIOException e)
        {
            role.OnWriteFailed(e, "the log cannot be truncated");
        }

        replica.Actor.Tell(new TruncationEnded(), ActorRefs.NoSender);
    }

    /// <summary>
    /// Aborts the transactions whose markers the truncation has removed, as the mirror's forced cutover did. Every new
    /// leader does this for its log.
    /// </summary>
    public void AbortReopenedTransactions()
    {
        if (host.Metadata.FindTruncation(replica.Id) is not { } truncation || role.Epoch <= truncation.LeaderEpoch)
        {
            return;
        }

        var endOfOldRecords = replica.EndOffsetForEpoch(truncation.LeaderEpoch).EndOffset;
        if (endOfOldRecords <= truncation.Offset)
        {
            mirror.AbortTransactionsBelow(endOfOldRecords);
        }
    }

    private void TruncateIfDue(Log log)
    {
        if (FindDueTruncation(role.Epoch) is not { } truncation)
        {
            return;
        }

        logger.Warning(
            "{0}: a failback removes the offsets {1} to {2}. The mirror's cluster has saved their records",
            replica.TopicPartition, truncation.Offset, log.LogEndOffset - 1);
        log.TruncateTo(truncation.Offset);
    }

    private PartitionTruncation? FindDueTruncation(int leaderEpoch)
    {
        if (host.Metadata.FindTruncation(replica.Id) is not { } truncation || leaderEpoch <= truncation.LeaderEpoch)
        {
            return null;
        }

        var log = replica.Log;
        var endsWithSavedRecords = replica.History.Epochs.Latest <= truncation.LeaderEpoch
            && log.LogEndOffset > truncation.Offset
            && log.LogEndOffset <= truncation.SavedEndOffset;

        // Compaction may have removed earlier values in favor of the saved ones. Their keys would have none.
        var isCompacted = log.Compaction.MayBeCompactedAcross(truncation.Offset);
        var isOnlyInTier = log.Settings.RemoteStorageEnable && truncation.Offset < log.LogStartOffset;
        return endsWithSavedRecords && !isCompacted && !isOnlyInTier ? truncation : null;
    }
}
