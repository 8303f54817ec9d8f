using Akka.Actor;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Threading;

namespace Milena.Coordinators.Transactions;

/// <summary>Writes the markers that end transactions into the partitions that this broker leads.</summary>
/// <remarks>
/// Markers for the offsets topic go through the group coordinator, because they also change that coordinator's state.
/// </remarks>
public sealed class MarkerWriter(ReplicaHost replicas, CoordinatorDirectory coordinators)
{
    /// <summary>How long one attempt waits for the followers. Markers of other partitions may wait with it.</summary>
    private const int TimeoutMs = 5_000;

    private const short AcksAll = -1;

    /// <param name="version">The transaction protocol version of the client.</param>
    /// <returns>None when the marker is committed.</returns>
    public Task<ErrorCode> WriteAsync(
        TopicPartition partition, TransactionalProducer producer, EndTransactionMarker marker, short version)
    {
        if (partition.Topic == TopicNames.ConsumerOffsets)
        {
            return WriteThroughGroupCoordinatorAsync(partition, producer, marker, version);
        }

        return AppendToReplicaAsync(partition, producer, marker, version);
    }

    private async Task<ErrorCode> WriteThroughGroupCoordinatorAsync(
        TopicPartition partition, TransactionalProducer producer, EndTransactionMarker marker,
        short version)
    {
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new()
                {
                    ProducerId = producer.Id,
                    ProducerEpoch = producer.Epoch,
                    TransactionResult = marker.Type == ControlRecordType.Commit,
                    CoordinatorEpoch = marker.CoordinatorEpoch,
                    TransactionVersion = (sbyte)version,
                },
            ],
        };
        var result = await coordinators.RequestAsync(partition, request, apiVersion: 2, clientId: "", clientHost: "")
            .ConfigureAwait(false);
        if (result.Response is WriteTxnMarkersResponse response)
        {
            return response.Markers[0].Topics[0].Partitions[0].ErrorCode;
        }

        return result.Error == ErrorCode.NotCoordinator ? ErrorCode.NotLeaderOrFollower : result.Error;
    }

    private async Task<ErrorCode> AppendToReplicaAsync(
        TopicPartition partition, TransactionalProducer producer, EndTransactionMarker marker, short version)
    {
        if (replicas.Find(partition) is not { } replica)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var error = replica.CheckLeader(currentLeaderEpoch: -1);
        if (error != ErrorCode.None)
        {
            return error;
        }

        var batch = RecordBatchBuilder.BuildMarker(
            marker, replicas.RecordTime.GetUtcNow().ToUnixTimeMilliseconds(), producer.Id, producer.Epoch);
        // On an event loop, a handler resumes through its context, and a coordinator's call ends with one message. So
        // the replica may run the continuation, and the transaction needs no thread of the pool.
        var completion = new AppendCompletion(continuesInline: EventLoop.ForCurrentThread is not null);
        var outcome = completion.Task;
        // If the end of a transaction bumps the epoch (KIP-890), the marker may only end a transaction of an earlier
        // epoch.
        var entry = version >= TransactionRecords.FirstVersionWithEpochBump ? Log.EarlierEpoch : Log.AnyTransaction;
        var append = new ReplicaActor.Append(
            batch, AcksAll, completion, TimeoutMs, Origin: AppendOrigin.Coordinator, Entry: entry);
        replica.Actor.Tell(append, ActorRefs.NoSender);
        return (await outcome.ConfigureAwait(false)).Error;
    }
}
