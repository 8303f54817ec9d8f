using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Handlers;

/// <summary>
/// Finds offsets: the ends of a partition, the record with the largest timestamp, or the first one at or after a time.
/// </summary>
public sealed class ListOffsetsHandler(BrokerContext broker) : ApiHandler<ListOffsetsRequest>(
    ApiKey.ListOffsets, new(1, 11), [new(Operation.Describe, ResourceType.Topic)])
{
    // Kafka's special timestamp values, which request a particular offset instead of a search by time.
    internal const long Latest = -1;
    internal const long Earliest = -2;
    internal const long MaxTimestamp = -3;
    internal const long EarliestLocal = -4;
    internal const long LatestTiered = -5;
    internal const long EarliestPendingUpload = -6;
    private const short LeaderEpochVersion = 4;
    private const short OffsetNotAvailableVersion = 5;
    private const sbyte ReadCommittedLevel = 1;

    /// <summary>A consumer sees only committed records. A debugging consumer (-2) sees the whole log.</summary>
    private const int ConsumerReplicaId = -1;

    private readonly TieredOffsets _tiered = new(broker);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ListOffsetsRequest request)
    {
        var response = new ListOffsetsResponse();
        var tieredLookups = new List<Func<CancellationToken, Task>>();
        var duplicates = FindDuplicatePartitions(request);
        foreach (var topic in request.Topics)
        {
            var topicResponse = new ListOffsetsResponse.ListOffsetsTopicResponse { Name = topic.Name };
            var error = context.Check(Operation.Describe, Resource.Topic(topic.Name));
            foreach (var partition in topic.Partitions)
            {
                if (error != ErrorCode.None)
                {
                    topicResponse.Partitions.Add(
                        new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
                }
                else if (!duplicates.Contains((topic.Name, partition.PartitionIndex)))
                {
                    topicResponse.Partitions.Add(
                        LookUpForClient(context, request, topic.Name, partition, tieredLookups));
                }
                else if (topicResponse.Partitions.TrueForAll(
                    result => result.PartitionIndex != partition.PartitionIndex))
                {
                    // A partition that is requested more than once gets a single error.
                    topicResponse.Partitions.Add(
                        new() { PartitionIndex = partition.PartitionIndex, ErrorCode = ErrorCode.InvalidRequest });
                }
            }

            response.Topics.Add(topicResponse);
        }

        if (tieredLookups.Count > 0)
        {
            await _tiered.RunLookupsAsync(tieredLookups, request.TimeoutMs);
        }

        return response;
    }

    private static HashSet<(string Topic, int Partition)> FindDuplicatePartitions(ListOffsetsRequest request) =>
        request.Topics
            .SelectMany(topic => topic.Partitions.Select(partition => (topic.Name, partition.PartitionIndex)))
            .GroupBy(partition => partition)
            .Where(occurrences => occurrences.Count() > 1)
            .Select(occurrences => occurrences.Key)
            .ToHashSet();

    /// <summary>Responds to the reset of a consumer that retention has overtaken with the log start.</summary>
    private ListOffsetsResponse.ListOffsetsPartitionResponse LookUpForClient(
        RequestContext context, ListOffsetsRequest request, string topic,
        ListOffsetsRequest.ListOffsetsPartition partition, List<Func<CancellationToken, Task>> tieredLookups)
    {
        var topicPartition = new TopicPartition(topic, partition.PartitionIndex);
        if (partition.Timestamp == Latest && context.Connection.Overtaken.Contains(topicPartition))
        {
            partition.Timestamp = Earliest;
        }

        var response = LookUpPartition(request, topic, partition, context.ApiVersion, tieredLookups);
        if (response.ErrorCode == ErrorCode.None)
        {
            context.Connection.Overtaken.Remove(topicPartition);
        }

        return response;
    }

    /// <param name="tieredLookups">
    /// Receives the tiered storage lookups that the caller must run to complete the response.
    /// </param>
    private ListOffsetsResponse.ListOffsetsPartitionResponse LookUpPartition(
        ListOffsetsRequest request, string topic, ListOffsetsRequest.ListOffsetsPartition partition, short version,
        List<Func<CancellationToken, Task>> tieredLookups)
    {
        try
        {
            var response = FindLocalOffset(request, topic, partition, version, out var replica);
            if (version < LeaderEpochVersion)
            {
                response.LeaderEpoch = -1;
            }

            if (request.ReplicaId == ConsumerReplicaId && replica is { Log.Settings.RemoteStorageEnable: true })
            {
                tieredLookups.Add(
                    cancellationToken =>
                        AddTieredOffsetAsync(replica, partition.Timestamp, response, version, cancellationToken));
            }

            return response;
        }
        catch (LogIOException)
        {
            return new() { PartitionIndex = partition.PartitionIndex, ErrorCode = ErrorCode.KafkaStorageError };
        }
    }

    private async Task AddTieredOffsetAsync(
        Replica replica, long timestamp, ListOffsetsResponse.ListOffsetsPartitionResponse response, short version,
        CancellationToken cancellationToken)
    {
        if (!await _tiered.TryAddAsync(replica, timestamp, response, cancellationToken))
        {
            response.Offset = -1;
            response.Timestamp = -1;
            response.LeaderEpoch = -1;
            response.ErrorCode = GetNotAvailableError(version);
        }

        if (version < LeaderEpochVersion)
        {
            response.LeaderEpoch = -1;
        }
    }

    /// <param name="replica">
    /// The local leader replica; null if the request failed before the log was searched.
    /// </param>
    private ListOffsetsResponse.ListOffsetsPartitionResponse FindLocalOffset(
        ListOffsetsRequest request,
        string topic,
        ListOffsetsRequest.ListOffsetsPartition partition,
        short version,
        out Replica? replica)
    {
        var response = new ListOffsetsResponse.ListOffsetsPartitionResponse
        {
            PartitionIndex = partition.PartitionIndex,
        };
        replica = null;
        if (!IsTimestampSupported(partition.Timestamp, version))
        {
            response.ErrorCode = ErrorCode.UnsupportedVersion;
            return response;
        }

        var topicPartition = new TopicPartition(topic, partition.PartitionIndex);
        response.ErrorCode = broker.FindLeader(topicPartition, partition.CurrentLeaderEpoch, out replica);
        if (response.ErrorCode != ErrorCode.None)
        {
            replica = null;
            return response;
        }

        var log = replica!.Log;
        var end = GetReadableEndOffset(request, replica, log);
        // Compare the high watermark, not the last stable offset: an open transaction from an earlier epoch holds back
        // the end for read_committed clients, but that end is still known.
        var isHighWatermarkStale = request.ReplicaId == ConsumerReplicaId
            && replica.HighWatermark < GetEpochStartOffset(replica);
        switch (partition.Timestamp)
        {
            case Latest when isHighWatermarkStale:
                response.ErrorCode = GetNotAvailableError(version);
                break;
            case Latest:
                response.Offset = end;
                response.LeaderEpoch = replica.Leadership.Epoch;
                break;
            case Earliest or EarliestLocal:
                var (epochs, start) = replica.History;
                response.Offset = start;
                response.LeaderEpoch = epochs.EpochOf(start) ?? -1;
                break;
            case LatestTiered or EarliestPendingUpload:
                // Leave the default, "no such offset". For a tiered topic, the tiered lookup fills in the offset.
                break;
            default:
                var found = partition.Timestamp == MaxTimestamp
                    ? log.FindMaxTimestamp()
                    : log.FindByTimestamp(partition.Timestamp, end);
                // An offset at or beyond the readable end counts as not found.
                if (found.IsFound && found.Offset < end)
                {
                    response.Offset = found.Offset;
                    response.Timestamp = found.TimestampMs;
                    response.LeaderEpoch = found.LeaderEpoch;
                }
                else if (isHighWatermarkStale)
                {
                    response.ErrorCode = GetNotAvailableError(version);
                }

                break;
        }

        return response;
    }

    private static long GetReadableEndOffset(ListOffsetsRequest request, Replica replica, Log log)
    {
        if (request.ReplicaId != ConsumerReplicaId)
        {
            return log.LogEndOffset;
        }

        return request.IsolationLevel == ReadCommittedLevel ? replica.LastStableOffset : replica.HighWatermark;
    }

    /// <summary>
    /// The start offset of the leader's epoch. A new leader does not know at once how far its predecessor had
    /// committed. Until its high watermark reaches this offset, it could report an end before one that the client got
    /// earlier (KIP-207).
    /// </summary>
    private static long GetEpochStartOffset(Replica replica)
    {
        if (replica.History.Epochs.Starts is [.., var last] && last.Epoch == replica.Leadership.Epoch)
        {
            return last.StartOffset;
        }

        return 0;
    }

    private static ErrorCode GetNotAvailableError(short version) =>
        version >= OffsetNotAvailableVersion ? ErrorCode.OffsetNotAvailable : ErrorCode.LeaderNotAvailable;

    private static bool IsTimestampSupported(long timestamp, short version) => timestamp switch
    {
        >= Earliest => true,
        MaxTimestamp => version >= 7,
        EarliestLocal => version >= 8,
        LatestTiered => version >= 9,
        EarliestPendingUpload => version >= 11,
        _ => false,
    };
}

/// <summary>
/// Returns the end offset of a leader epoch. Followers and clients use it to detect truncation (KIP-101, KIP-320).
/// </summary>
public sealed class OffsetForLeaderEpochHandler(BrokerContext broker) : ApiHandler<OffsetForLeaderEpochRequest>(
    ApiKey.OffsetForLeaderEpoch,
    new(2, 4),
    [new(Operation.ClusterAction, ResourceType.Cluster), new(Operation.Describe, ResourceType.Topic)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, OffsetForLeaderEpochRequest request)
    {
        var response = new OffsetForLeaderEpochResponse();
        var isBroker = context.WouldAllow(Operation.ClusterAction, Resource.Cluster);
        foreach (var topic in request.Topics)
        {
            var error = isBroker ? ErrorCode.None : context.Check(Operation.Describe, Resource.Topic(topic.Topic));
            var results = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult { Topic = topic.Topic };
            foreach (var partition in topic.Partitions)
            {
                if (error != ErrorCode.None)
                {
                    results.Partitions.Add(new() { Partition = partition.Partition, ErrorCode = error });
                    continue;
                }

                results.Partitions.Add(FindEpochEnd(topic.Topic, partition, isConsumer: request.ReplicaId < 0));
            }

            response.Topics.Add(results);
        }

        return ResponseTo(response);
    }

    private OffsetForLeaderEpochResponse.EpochEndOffset FindEpochEnd(
        string topic, OffsetForLeaderEpochRequest.OffsetForLeaderPartition partition, bool isConsumer)
    {
        var result = new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = partition.Partition };
        var topicPartition = new TopicPartition(topic, partition.Partition);
        result.ErrorCode = broker.FindLeader(topicPartition, partition.CurrentLeaderEpoch, out var replica);
        if (result.ErrorCode != ErrorCode.None)
        {
            return result;
        }

        EpochEnd epochEnd;
        if (isConsumer)
        {
            epochEnd = MirroredEpochs.FindEpochEnd(broker.Image, replica!, partition.LeaderEpoch);
        }
        else
        {
            epochEnd = replica!.EndOffsetForEpoch(partition.LeaderEpoch);
        }

        result.LeaderEpoch = epochEnd.Epoch;
        result.EndOffset = epochEnd.EndOffset;
        return result;
    }
}
