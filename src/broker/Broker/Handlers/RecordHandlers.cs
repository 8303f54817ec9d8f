using Akka.Actor;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Broker.Handlers;

/// <summary>Deletes the records below an offset of each partition, and responds when no replica on a running broker has them any more.</summary>
public sealed class DeleteRecordsHandler(BrokerContext broker) : ApiHandler<DeleteRecordsRequest>(
    ApiKey.DeleteRecords, new(0, 2), [new(Operation.Delete, ResourceType.Topic)])
{
    private const long Unknown = -1;

    /// <param name="Local">For the leader's own deletion. The request's timeout does not limit that, as in Kafka.</param>
    /// <param name="Followers">The request's timeout.</param>
    /// <param name="Store">For the tiered storage.</param>
    private readonly record struct Timeouts(CancellationToken Local, CancellationToken Followers, CancellationToken Store);

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DeleteRecordsRequest request)
    {
        using var requestTimeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(1, request.TimeoutMs)), broker.Time);
        using var followers = CancellationTokenSource.CreateLinkedTokenSource(requestTimeout.Token, context.Connection.Closed);
        var localMs = Math.Max(1, Math.Max(request.TimeoutMs, broker.Settings.GetInt("request.timeout.ms")));
        using var localTimeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(localMs), broker.Time);
        using var local = CancellationTokenSource.CreateLinkedTokenSource(localTimeout.Token, context.Connection.Closed);
        var storeToken = request.TimeoutMs > 0 ? followers.Token : local.Token;
        var timeouts = new Timeouts(local.Token, followers.Token, storeToken);
        var response = new DeleteRecordsResponse();
        foreach (var topic in request.Topics)
        {
            var error = context.Check(Operation.Delete, Resource.Topic(topic.Name));
            if (error != ErrorCode.None)
            {
                response.Topics.Add(new()
                {
                    Name = topic.Name,
                    Partitions = topic.Partitions.ConvertAll(partition => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = error,
                        LowWatermark = Unknown,
                    }),
                });
                continue;
            }

            // Delete in parallel, because all partitions wait for the same followers.
            var results = await Task.WhenAll(topic.Partitions.Select(
                partition => DeleteAsync(new TopicPartition(topic.Name, partition.PartitionIndex), partition.Offset, timeouts)));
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
        var result = await DeleteEverywhereAsync(leader, offset, timeouts);
        return result.Error;
    }

    private async Task<DeleteRecordsResponse.DeleteRecordsPartitionResult> DeleteAsync(TopicPartition partition, long offset, Timeouts timeouts)
    {
        var (error, lowWatermark) = Validate(partition, out var replica);
        if (error == ErrorCode.None)
        {
            (error, lowWatermark) = await DeleteEverywhereAsync(replica!, offset, timeouts);
        }

        return new() { PartitionIndex = partition.Partition, ErrorCode = error, LowWatermark = lowWatermark };
    }

    private (ErrorCode Error, long LowWatermark) Validate(TopicPartition partition, out Replica? replica)
    {
        replica = null;
        if (TopicNames.IsInternal(partition.Topic))
        {
            return (ErrorCode.InvalidTopicException, Unknown);
        }

        var error = broker.FindLeader(partition, currentLeaderEpoch: -1, out replica);
        if (error != ErrorCode.None)
        {
            return (error, Unknown);
        }

        if (ReadOnlyTopics.Rejects(broker.Image, partition.Topic))
        {
            return (ReadOnlyTopics.Error, Unknown);
        }

        // A node without the tiered storage cannot delete there, and the records would reappear under the next leader.
        var settings = replica!.Log.Settings;
        var lacksStore = settings.RemoteStorageEnable && broker.Replicas.Tiers is null;
        if (settings.CleanupPolicy == CleanupPolicies.Compact || lacksStore)
        {
            return (ErrorCode.PolicyViolation, Unknown);
        }

        return (ErrorCode.None, Unknown);
    }

    /// <summary>
    /// Deletes the records and waits for all available replicas. A replica that kept them could become the leader and serve them again.
    /// </summary>
    private async Task<(ErrorCode Error, long LowWatermark)> DeleteEverywhereAsync(Replica replica, long offset, Timeouts timeouts)
    {
        bool IsAwaited(int brokerId) => IsAvailable(replica.TopicPartition, brokerId);
        var leaderEpoch = replica.Leadership.Epoch;
        var reply = new TaskCompletionSource<(ErrorCode Error, long LogStartOffset)>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.MoveLogStart(offset, reply), ActorRefs.NoSender);
        try
        {
            var (error, start) = await reply.Task.WaitAsync(timeouts.Local);
            if (error != ErrorCode.None)
            {
                return (error, start);
            }

            // Wait even if the offset was already deleted: a client that retries after a timeout needs the same guarantee.
            var targetOffset = offset < 0 ? start : offset;
            if (!await replica.WhenDeletedAsync(targetOffset, leaderEpoch, IsAwaited, timeouts.Followers))
            {
                return (ErrorCode.NotLeaderOrFollower, Unknown);
            }

            if (!replica.Log.Settings.RemoteStorageEnable)
            {
                return (ErrorCode.None, replica.LowWatermark(IsAwaited));
            }

            // The store comes last: no replica that could lead next has the records now, so none copies them there again.
            return await DeleteFromTierAsync(replica, targetOffset, leaderEpoch, timeouts.Store);
        }
        catch (TierStoreException)
        {
            // The store's watcher has logged the reason.
            return (ErrorCode.KafkaStorageError, Unknown);
        }
        catch (OperationCanceledException)
        {
            var lowWatermark = replica.Log.Settings.RemoteStorageEnable ? Unknown : replica.LowWatermark(IsAwaited);
            return (ErrorCode.RequestTimedOut, lowWatermark);
        }
    }

    private async Task<(ErrorCode Error, long LowWatermark)> DeleteFromTierAsync(
        Replica replica, long targetOffset, int leaderEpoch, CancellationToken cancellationToken)
    {
        if (broker.Replicas.Tiers is not { } tiers)
        {
            return (ErrorCode.NotLeaderOrFollower, Unknown);
        }

        var isDeleted = await tiers.DeleteBelowAsync(replica, targetOffset, leaderEpoch, cancellationToken);
        var startOffset = isDeleted ? replica.StartOffset : Unknown;
        if (startOffset < 0)
        {
            return (ErrorCode.NotLeaderOrFollower, Unknown);
        }

        return (ErrorCode.None, startOffset);
    }

    /// <summary>Whether the broker is unfenced, and the log directory of its replica is online.</summary>
    private bool IsAvailable(TopicPartition partition, int brokerId)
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
