using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Records the losses that brokers report or elections cause, until an operator acknowledges them.</summary>
internal static class LossDecisions
{
    public static Decision Report(MetadataImage image, ReportLossesRequest request)
    {
        if (!LossChanges.AreSupported(image))
        {
            return Decision.Reject(new ReportLossesResponse { ErrorCode = ErrorCode.UnsupportedVersion });
        }

        var changes = new LossChanges(image);
        foreach (var report in request.Losses)
        {
            changes.Add(report.TopicId, report.PartitionIndex, ToLoss(request.BrokerId, report));
        }

        return new Decision(changes.Records, new ReportLossesResponse());
    }

    public static Decision Acknowledge(MetadataImage image, AcknowledgeLossesRequest request)
    {
        var ids = request.LossIds.Distinct().Where(image.Losses.ById.ContainsKey);
        return new Decision(
            [.. ids.Select(id => new RemoveLossRecord { LossId = id })], new AcknowledgeLossesResponse());
    }

    /// <summary>Adds what a decision's unclean elections give up, so that both are committed together.</summary>
    public static IReadOnlyList<IMessage> AddElectionLosses(
        MetadataImage image, IReadOnlyList<IMessage> records, TimeProvider time)
    {
        LossChanges? changes = null;
        foreach (var change in records.OfType<PartitionChangeRecord>())
        {
            if (FindElectionLoss(image, change, time) is { } loss && LossChanges.AreSupported(image))
            {
                changes ??= new LossChanges(image);
                changes.Add(change.TopicId, change.PartitionId, loss);
            }
        }

        return changes is null ? records : [.. records, .. changes.Records];
    }

    public static PartitionLoss ToLoss(int brokerId, ReportLossesRequest.ReportedLoss report) =>
        new((LossKind)report.Kind, report.FirstOffset, report.EndOffset, brokerId, report.FoundAtMs, report.Reason);

    private static PartitionLoss? FindElectionLoss(MetadataImage image, PartitionChangeRecord change, TimeProvider time)
    {
        var leader = change.Leader;
        if (leader < 0 || image.FindTopic(change.TopicId)?.Find(change.PartitionId) is not { } previous)
        {
            return null;
        }

        var getsOtherDirectory = change is { Directories: not null, Replicas: null };
        if (getsOtherDirectory && !image.HasOnlineReplica(previous, leader))
        {
            const string startsEmpty = "an operator has given up the log directories of all replicas";
            return CreateLoss(LossKind.LogEnd, firstOffset: 0, startsEmpty);
        }

        // The last known leader also recovers, but it compares the logs, and reports what it lacks.
        var recoveryState = change.LeaderRecoveryState < 0 ? previous.LeaderRecoveryState : change.LeaderRecoveryState;
        if (recoveryState == 0 || previous.Holders.Contains(leader) || previous.LastKnownElr.Contains(leader))
        {
            return null;
        }

        var reason = $"it was elected in leader epoch {previous.LeaderEpoch + 1}, without the replicas that were "
            + $"in sync ({string.Join(", ", previous.Holders)})";
        return CreateLoss(LossKind.UncleanElection, PartitionLoss.UnknownOffset, reason);

        PartitionLoss CreateLoss(LossKind kind, long firstOffset, string cause) => new(
            kind, firstOffset, PartitionLoss.UnknownOffset, leader, time.GetUtcNow().ToUnixTimeMilliseconds(), cause);
    }
}
