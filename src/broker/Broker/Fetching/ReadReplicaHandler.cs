using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Fetching;

/// <summary>
/// Handles ReadReplica, a Milena-specific API. Another broker uses it to repair its log from this broker's replica,
/// regardless of which broker is the leader.
/// </summary>
public sealed class ReadReplicaHandler(BrokerContext broker) : GuardedApiHandler<ReadReplicaRequest>(
    ApiKey.ReadReplica, new(0, 0), [new(Operation.ClusterAction, ResourceType.Cluster)])
{
    private const int MaxBytes = 8 << 20;

    protected override IResponseMessage Reject(ReadReplicaRequest request, short version, ErrorCode error) =>
        new ReadReplicaResponse { ErrorCode = error };

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ReadReplicaRequest request)
    {
        var error = broker.FindLeader(
            request.TopicId, request.PartitionIndex, request.CurrentLeaderEpoch, out var replica);
        if (replica is null || error is not (ErrorCode.None or ErrorCode.NotLeaderOrFollower))
        {
            return ResponseTo(new ReadReplicaResponse { ErrorCode = error });
        }

        try
        {
            return ResponseTo(ReadLog(replica.Log, request));
        }
        catch (LogIOException)
        {
            // The disk failure was reported where it happened.
            return ResponseTo(new ReadReplicaResponse { ErrorCode = ErrorCode.KafkaStorageError });
        }
    }

    private static ReadReplicaResponse ReadLog(Log log, ReadReplicaRequest request)
    {
        var response = new ReadReplicaResponse();
        if (request.Offset >= 0)
        {
            using var slice = log.Read(
                request.Offset,
                long.MaxValue,
                Math.Clamp(request.MaxBytes, 0, MaxBytes),
                atLeastOneBatch: true,
                out var info);
            response.ErrorCode = info.Error;
            response.Batches = slice?.ToArray() ?? [];
        }

        // Read the purged offset after the records. The cleaner raises it before removing anything, so it then accounts
        // for all records that were purged from the data above.
        response.PurgedOffset = log.Compaction.PurgedOffset;
        response.CleanableEndOffset = log.Compaction.CleanableEndOffset;
        response.LogStartOffset = log.LogStartOffset;
        response.LogEndOffset = log.LogEndOffset;
        response.Epochs = [.. log.LeaderEpochs.Starts.Select(start => new ReadReplicaResponse.EpochStart
        {
            Epoch = start.Epoch,
            StartOffset = start.StartOffset,
        })];
        return response;
    }
}
