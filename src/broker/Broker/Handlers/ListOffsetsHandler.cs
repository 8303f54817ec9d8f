using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Handlers;

/// <summary>Finds offsets: the ends of a partition, the record with the largest timestamp, or the first one at or after a time.</summary>
public sealed class ListOffsetsHandler(BrokerContext broker) : ApiHandler<ListOffsetsRequest>(
    ApiKey.ListOffsets, new(1, 11), [new(Operation.Describe, ResourceType.Topic)])
{
    internal const long Latest = -1;
    internal const long Earliest = -2;
    internal const long MaxTimestamp = -3;
    internal const long EarliestLocal = -4;
    internal const long LatestTiered = -5;
    internal const long EarliestPendingUpload = -6;
    private const short LeaderEpochVersion = 4;
    private const short OffsetNotAvailableVersion = 5;

    /// <summary>A client's replica id: it sees what is committed. A debugging consumer (-2) sees all that is here.</summary>
    private const int Consumer = -1;

    private readonly TieredOffsets _tiered = new(broker);

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ListOffsetsRequest request)
    {
        var response = new ListOffsetsResponse();
        var tiered = new List<Func<CancellationToken, Task>>();
        var repeated = request.Topics.SelectMany(topic => topic.Partitions.Select(partition => (topic.Name, partition.PartitionIndex)))
            .GroupBy(entry => entry).Where(group => group.Count() > 1).Select(group => group.Key).ToHashSet();
        foreach (var topic in request.Topics)
        {
            var responses = new ListOffsetsResponse.ListOffsetsTopicResponse { Name = topic.Name };
            var error = context.Check(Operation.Describe, Resource.Topic(topic.Name));
            foreach (var partition in topic.Partitions)
            {
                if (error != ErrorCode.None)
                {
                    responses.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
                }
                else if (!repeated.Contains((topic.Name, partition.PartitionIndex)))
                {
                    responses.Partitions.Add(TryFind(request, topic.Name, partition, context.ApiVersion, tiered));
                }
                else if (responses.Partitions.TrueForAll(result => result.PartitionIndex != partition.PartitionIndex))
                {
                    responses.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = ErrorCode.InvalidRequest });
                }
            }

            response.Topics.Add(responses);
        }

        if (tiered.Count > 0)
        {
            await _tiered.AllAsync(tiered, request.TimeoutMs);
        }

        return response;
    }

    /// <param name="tiered">Collects the lookups in the tiered storage that must still complete the response.</param>
    private ListOffsetsResponse.ListOffsetsPartitionResponse TryFind(
        ListOffsetsRequest request, string topic, ListOffsetsRequest.ListOffsetsPartition wanted, short version,
        List<Func<CancellationToken, Task>> tiered)
    {
        try
        {
            var response = Find(request, topic, wanted, version, out var replica);
            if (version < LeaderEpochVersion)
            {
                response.LeaderEpoch = -1;
            }

            if (request.ReplicaId == Consumer && replica is { Log.Settings.RemoteStorageEnable: true })
            {
                tiered.Add(cancellationToken => AddTieredAsync(replica, wanted.Timestamp, response, version, cancellationToken));
            }

            return response;
        }
        catch (LogIOException)
        {
            return new() { PartitionIndex = wanted.PartitionIndex, ErrorCode = ErrorCode.KafkaStorageError };
        }
    }

    private async Task AddTieredAsync(
        Replica replica, long timestamp, ListOffsetsResponse.ListOffsetsPartitionResponse response, short version,
        CancellationToken cancellationToken)
    {
        if (!await _tiered.TryAddAsync(replica, timestamp, response, cancellationToken))
        {
            (response.Offset, response.Timestamp, response.LeaderEpoch, response.ErrorCode) = (-1, -1, -1, NotAvailable(version));
        }

        if (version < LeaderEpochVersion)
        {
            response.LeaderEpoch = -1;
        }
    }

    /// <param name="replica">Null where the response is an error that has nothing to do with what the partition holds.</param>
    private ListOffsetsResponse.ListOffsetsPartitionResponse Find(
        ListOffsetsRequest request, string topic, ListOffsetsRequest.ListOffsetsPartition wanted, short version, out Replica? replica)
    {
        var response = new ListOffsetsResponse.ListOffsetsPartitionResponse { PartitionIndex = wanted.PartitionIndex };
        replica = null;
        response.ErrorCode = IsServed(wanted.Timestamp, version)
            ? broker.FindLeader(new TopicPartition(topic, wanted.PartitionIndex), wanted.CurrentLeaderEpoch, out replica)
            : ErrorCode.UnsupportedVersion;
        if (response.ErrorCode != ErrorCode.None)
        {
            replica = null;
            return response;
        }

        var log = replica!.Log;
        var end = request.ReplicaId != Consumer ? log.LogEndOffset
            : request.IsolationLevel == 1 ? replica.LastStableOffset
            : replica.HighWatermark;
        // Compare the high watermark, not the last stable offset: an open transaction from an earlier epoch holds back the end for read_committed
        // clients, but that end is still known.
        var isBehind = request.ReplicaId == Consumer && replica.HighWatermark < EpochStartOf(replica);
        switch (wanted.Timestamp)
        {
            case Latest when isBehind:
                response.ErrorCode = NotAvailable(version);
                break;
            case Latest:
                response.Offset = end;
                response.LeaderEpoch = replica.Leadership.Epoch;
                break;
            case Earliest or EarliestLocal:
                var (epochs, start) = replica.History;
                (response.Offset, response.LeaderEpoch) = (start, epochs.EpochOf(start) ?? -1);
                break;
            case LatestTiered or EarliestPendingUpload:
                // Where nothing is tiered, the response for both is "no such offset".
                break;
            default:
                var found = wanted.Timestamp == MaxTimestamp ? log.FindMaxTimestamp() : log.FindByTimestamp(wanted.Timestamp, end);
                // An offset that consumers may not read yet does not exist for them yet.
                if (found.IsFound && found.Offset < end)
                {
                    response.Offset = found.Offset;
                    response.Timestamp = found.TimestampMs;
                    response.LeaderEpoch = found.LeaderEpoch;
                }
                else if (isBehind)
                {
                    response.ErrorCode = NotAvailable(version);
                }

                break;
        }

        return response;
    }

    /// <summary>
    /// The start offset of the leader's epoch. A new leader does not know at once how far its predecessor had committed. Until its high watermark
    /// reaches this offset, it could report an end before one that the client got earlier (KIP-207).
    /// </summary>
    private static long EpochStartOf(Replica replica) =>
        replica.History.Epochs.Starts is [.., var last] && last.Epoch == replica.Leadership.Epoch ? last.StartOffset : 0;

    private static ErrorCode NotAvailable(short version) =>
        version >= OffsetNotAvailableVersion ? ErrorCode.OffsetNotAvailable : ErrorCode.LeaderNotAvailable;

    private static bool IsServed(long timestamp, short version) => timestamp switch
    {
        >= Earliest => true,
        MaxTimestamp => version >= 7,
        EarliestLocal => version >= 8,
        LatestTiered => version >= 9,
        EarliestPendingUpload => version >= 11,
        _ => false,
    };
}

/// <summary>Where a leader epoch ended in a partition: clients and followers truncate by it (KIP-101, KIP-320).</summary>
public sealed class OffsetForLeaderEpochHandler(BrokerContext broker) : ApiHandler<OffsetForLeaderEpochRequest>(
    ApiKey.OffsetForLeaderEpoch, new(2, 4), [new(Operation.ClusterAction, ResourceType.Cluster), new(Operation.Describe, ResourceType.Topic)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, OffsetForLeaderEpochRequest request)
    {
        var response = new OffsetForLeaderEpochResponse();
        var isBroker = context.WouldAllow(Operation.ClusterAction, Resource.Cluster);
        foreach (var topic in request.Topics)
        {
            var error = isBroker ? ErrorCode.None : context.Check(Operation.Describe, Resource.Topic(topic.Topic));
            var results = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult { Topic = topic.Topic };
            foreach (var partition in topic.Partitions)
            {
                var result = new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = partition.Partition };
                Replica? replica = null;
                result.ErrorCode = error != ErrorCode.None ? error
                    : broker.FindLeader(new TopicPartition(topic.Topic, partition.Partition), partition.CurrentLeaderEpoch, out replica);
                if (result.ErrorCode == ErrorCode.None)
                {
                    (result.LeaderEpoch, result.EndOffset) = request.ReplicaId < 0
                        ? MirroredEpochs.EndOf(broker.Image, replica!, partition.LeaderEpoch)
                        : replica!.EndOffsetForEpoch(partition.LeaderEpoch);
                }

                results.Partitions.Add(result);
            }

            response.Topics.Add(results);
        }

        return ResponseTo(response);
    }
}
