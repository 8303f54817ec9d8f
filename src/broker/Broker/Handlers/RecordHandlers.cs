using Akka.Actor;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Broker.Handlers;

/// <summary>
/// Deletes the records below an offset of each partition, and responds when no replica on a running broker has them any
/// more.
/// </summary>
public sealed class DeleteRecordsHandler(BrokerContext broker) : ApiHandler<DeleteRecordsRequest>(
    ApiKey.DeleteRecords, new(0, 2), [new(Operation.Delete, ResourceType.Topic)])
{
    private const long UnknownOffset = -1;
    private const long UpToHighWatermark = -1;

    private readonly LogSettingsSource _settings = new(broker.Metadata, broker.Configs);

    /// <summary>The deadlines for the three phases of a deletion.</summary>
    /// <param name="Local">
    /// Limits the deletion on the leader. As in Kafka, a short request timeout does not cut this phase short.
    /// </param>
    /// <param name="Followers">Limits the wait for the followers to the request's timeout.</param>
    /// <param name="Store">Limits the deletion in the tiered storage.</param>
    private readonly record struct Timeouts(
        CancellationToken Local, CancellationToken Followers, CancellationToken Store);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DeleteRecordsRequest request)
    {
        using var requestTimeout =
            new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(1, request.TimeoutMs)), broker.Time);
        using var followersCancellation = CancellationTokenSource.CreateLinkedTokenSource(
            requestTimeout.Token, context.Connection.Closed);
        var localMs = Math.Max(1, Math.Max(request.TimeoutMs, broker.Settings.GetInt("request.timeout.ms")));
        using var localTimeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(localMs), broker.Time);
        using var localCancellation = CancellationTokenSource.CreateLinkedTokenSource(
            localTimeout.Token, context.Connection.Closed);
        var storeToken = request.TimeoutMs > 0 ? followersCancellation.Token : localCancellation.Token;
        var timeouts = new Timeouts(localCancellation.Token, followersCancellation.Token, storeToken);
        var response = new DeleteRecordsResponse();
        foreach (var topic in request.Topics)
        {
            var error = context.Check(Operation.Delete, Resource.Topic(topic.Name));
            if (error != ErrorCode.None)
            {
                response.Topics.Add(new()
                {
                    Name = topic.Name,
                    Partitions = topic.Partitions.ConvertAll(
                        partition => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = error,
                            LowWatermark = UnknownOffset,
                        }),
                });
                continue;
            }

            // Delete in parallel, because all partitions wait for the same followers.
            var results = await Task.WhenAll(topic.Partitions.Select(
                partition => DeleteFromPartitionAsync(
                    new TopicPartition(topic.Name, partition.PartitionIndex), partition.Offset, timeouts)));
            response.Topics.Add(new() { Name = topic.Name, Partitions = [.. results] });
        }

        return response;
    }

    /// <summary>Raises a leader's log start offset on all replicas, whatever the topic's cleanup policy.</summary>
    internal async Task<ErrorCode> MoveStartAsync(Replica leader, long offset, int timeoutMs, CancellationToken closed)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(1, timeoutMs)), broker.Time);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, closed);
        var timeouts = new Timeouts(cancellation.Token, cancellation.Token, cancellation.Token);
        var result = await DeleteOnAllReplicasAsync(leader, offset, timeouts);
        return result.Error;
    }

    private async Task<DeleteRecordsResponse.DeleteRecordsPartitionResult> DeleteFromPartitionAsync(
        TopicPartition partition, long offset, Timeouts timeouts)
    {
        var (error, lowWatermark) = ValidateDeletion(partition, out var replica);
        if (error == ErrorCode.None)
        {
            (error, lowWatermark) = await DeleteOnAllReplicasAsync(replica!, offset, timeouts);
        }

        return new() { PartitionIndex = partition.Partition, ErrorCode = error, LowWatermark = lowWatermark };
    }

    private (ErrorCode Error, long LowWatermark) ValidateDeletion(TopicPartition partition, out Replica? replica)
    {
        replica = null;
        if (TopicNames.IsInternal(partition.Topic))
        {
            return (ErrorCode.InvalidTopicException, UnknownOffset);
        }

        var error = broker.FindLeader(partition, currentLeaderEpoch: -1, out replica);
        if (error != ErrorCode.None)
        {
            return (error, UnknownOffset);
        }

        if (ReadOnlyTopics.RejectsWrites(broker.Image, partition.Topic))
        {
            return (ReadOnlyTopics.Error, UnknownOffset);
        }

        // A node without the tiered storage cannot delete there, and the records would reappear under the next leader.
        var settings = replica!.Log.Settings;
        var lacksStore = settings.RemoteStorageEnable && broker.Replicas.Tiers is null;

        // The replica learns a changed policy only after the change is confirmed to the client.
        var policy = _settings.Of(partition.Topic).CleanupPolicy;
        if (policy == CleanupPolicies.Compact || lacksStore)
        {
            return (ErrorCode.PolicyViolation, UnknownOffset);
        }

        return (ErrorCode.None, UnknownOffset);
    }

    /// <summary>
    /// Deletes the records and waits for all available replicas. A replica that kept them could become the leader and
    /// serve them again.
    /// </summary>
    private async Task<(ErrorCode Error, long LowWatermark)> DeleteOnAllReplicasAsync(
        Replica replica, long offset, Timeouts timeouts)
    {
        bool ShouldWaitFor(int brokerId) => IsReplicaAvailable(replica.TopicPartition, brokerId);
        var leaderEpoch = replica.Leadership.Epoch;
        var isTiered = replica.Log.Settings.RemoteStorageEnable;
        try
        {
            var (error, start) = isTiered
                ? await DeleteInStoreAndOnLeaderAsync(replica, offset, leaderEpoch, timeouts)
                : await DeleteOnLeaderAsync(replica, offset, timeouts);
            if (error != ErrorCode.None)
            {
                return (error, start);
            }

            // Wait even if the offset was already deleted: a client that retries after a timeout needs the same
            // guarantee.
            var targetOffset = offset < 0 ? start : offset;
            if (!await replica.WhenDeletedAsync(targetOffset, leaderEpoch, ShouldWaitFor, timeouts.Followers))
            {
                return (ErrorCode.NotLeaderOrFollower, UnknownOffset);
            }

            var lowWatermark = isTiered ? replica.StartOffset : replica.LowWatermark(ShouldWaitFor);
            var hasLostListing = isTiered && lowWatermark < 0;
            return hasLostListing ? (ErrorCode.NotLeaderOrFollower, UnknownOffset) : (ErrorCode.None, lowWatermark);
        }
        catch (TierStoreException)
        {
            // The store's watcher has logged the reason.
            return (ErrorCode.KafkaStorageError, UnknownOffset);
        }
        catch (OperationCanceledException)
        {
            return (ErrorCode.RequestTimedOut, isTiered ? UnknownOffset : replica.LowWatermark(ShouldWaitFor));
        }
    }

    private static Task<(ErrorCode Error, long LogStartOffset)> DeleteOnLeaderAsync(
        Replica replica, long offset, Timeouts timeouts)
    {
        var reply = new TaskCompletionSource<(ErrorCode Error, long LogStartOffset)>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.MoveLogStart(offset, reply), ActorRefs.NoSender);
        return reply.Task.WaitAsync(timeouts.Local);
    }

    /// <summary>The store comes first, so that no later leader finds records there which the logs have deleted.</summary>
    private async Task<(ErrorCode Error, long LogStartOffset)> DeleteInStoreAndOnLeaderAsync(
        Replica replica, long offset, int leaderEpoch, Timeouts timeouts)
    {
        var targetOffset = offset == UpToHighWatermark ? replica.HighWatermark : offset;
        if (targetOffset < 0 || targetOffset > replica.HighWatermark)
        {
            return (ErrorCode.OffsetOutOfRange, UnknownOffset);
        }

        if (broker.Replicas.Tiers is not { } tiers
            || await tiers.MarkDeletedAsync(replica, targetOffset, leaderEpoch, timeouts.Store) is not { } mark)
        {
            return (ErrorCode.NotLeaderOrFollower, UnknownOffset);
        }

        var result = await DeleteOnLeaderAsync(replica, targetOffset, timeouts);
        var isLeader = await tiers.ApplyMarkAsync(replica, mark, leaderEpoch, timeouts.Store);
        return isLeader ? result : (ErrorCode.NotLeaderOrFollower, UnknownOffset);
    }

    /// <summary>Whether the broker is unfenced, and the log directory of its replica is online.</summary>
    private bool IsReplicaAvailable(TopicPartition partition, int brokerId)
    {
        var image = broker.Image;
        if (!image.Brokers.TryGetValue(brokerId, out var brokerRegistration) || brokerRegistration.Fenced)
        {
            return false;
        }

        return image.FindTopic(partition.Topic)?.Find(partition.Partition) is { } registration
            && image.HasOnlineReplica(registration, brokerId);
    }
}
