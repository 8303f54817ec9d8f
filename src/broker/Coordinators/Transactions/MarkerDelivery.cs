using Microsoft.Extensions.Logging;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Writes a transaction's markers to all its partitions, on whichever brokers lead them, and retries until each
/// partition has its marker.
/// </summary>
/// <remarks>
/// Markers for the same broker are batched: those that arrive while its requests are in flight go into the next
/// request.
/// </remarks>
/// <param name="brokerId">This broker's id. Local partitions are written directly.</param>
/// <param name="own">Writes markers to the partitions that this broker leads.</param>
/// <param name="others">Sends requests to other brokers.</param>
/// <param name="time">The clock for the pauses between retries.</param>
public sealed partial class MarkerDelivery(
    int brokerId, MetadataStore metadata, MarkerWriter own, BrokerRequests others, TimeProvider time, ILogger log)
    : ICoordinatorCalls
{
    private const int NoLeader = -1;

    /// <summary>
    /// The most requests in flight to one broker. While one waits for a partition with slow followers, the others
    /// continue.
    /// </summary>
    private const int MaxRequests = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    /// <summary>
    /// Retries are logged as warnings only after this time, since leader changes cause brief retries.
    /// </summary>
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The minimum time between warnings. It applies across transactions, because one partition can block thousands.
    /// </summary>
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Route> _routes = [];
    private long? _warnedAt;

    /// <summary>A partition that still needs its marker.</summary>
    private sealed record Undelivered(TopicPartition Partition, string Reason);

    /// <summary>The markers of one transaction for the partitions that one broker leads.</summary>
    private sealed record MarkerBatch(
        WriteTxnMarkersRequest.WritableTxnMarker Marker,
        TaskCompletionSource<WriteTxnMarkersResponse.WritableTxnMarkerResult?> Result);

    /// <summary>The queue and the request count for one broker.</summary>
    private sealed class Route
    {
        public List<MarkerBatch> Queued { get; set; } = [];

        public int RequestsInFlight { get; set; }
    }

    public async Task RunAsync(object call, int leaderEpoch, CancellationToken dropped)
    {
        var markers = (WriteMarkers)call;
        var remaining = markers.Partitions.ToHashSet();
        var startedAt = time.GetTimestamp();
        for (var attempt = 1L; ; attempt++)
        {
            var image = metadata.Current;
            // A deleted topic needs no marker.
            remaining.RemoveWhere(partition => image.FindTopic(partition.Topic)?.Find(partition.Partition) is null);
            var byLeader = remaining.GroupBy(
                partition => image.FindTopic(partition.Topic)!.Find(partition.Partition)!.Leader);
            var writes = byLeader.Select(leader => WriteMarkersAsync(leader.Key, markers, leaderEpoch, [.. leader]));
            var results = await Task.WhenAll(writes).ConfigureAwait(false);
            var undelivered = results.SelectMany(result => result).ToList();
            if (undelivered.Count == 0)
            {
                return;
            }

            remaining = [.. undelivered.Select(marker => marker.Partition)];
            Retrying(
                log,
                ChooseLogLevel(startedAt),
                markers.ProducerId,
                undelivered.Count,
                undelivered[0].Partition,
                undelivered[0].Reason);
            await Task.Delay(RetryBackoff.GetDelay(attempt), time, dropped).ConfigureAwait(false);
        }
    }

    private LogLevel ChooseLogLevel(long deliveryBegan)
    {
        lock (_gate)
        {
            var hasJustWarned = _warnedAt is { } warnedAt && time.GetElapsedTime(warnedAt) < WarningInterval;
            if (hasJustWarned || time.GetElapsedTime(deliveryBegan) < WarningDelay)
            {
                return LogLevel.Debug;
            }

            _warnedAt = time.GetTimestamp();
            return LogLevel.Warning;
        }
    }

    private async Task<IEnumerable<Undelivered>> WriteMarkersAsync(
        int leader, WriteMarkers markers, int coordinatorEpoch, List<TopicPartition> partitions)
    {
        if (leader == NoLeader)
        {
            return partitions.Select(partition => new Undelivered(partition, "it has no leader"));
        }

        if (leader == brokerId)
        {
            var markerType = markers.Commit ? ControlRecordType.Commit : ControlRecordType.Abort;
            var marker = new EndTransactionMarker(markerType, coordinatorEpoch);
            var writes = partitions.Select(
                partition =>
                    own.WriteAsync(partition, new(markers.ProducerId, markers.Epoch), marker, markers.Version));
            return FindUndelivered(leader, partitions, await Task.WhenAll(writes).ConfigureAwait(false));
        }

        try
        {
            var errors =
                await WriteOnRemoteBrokerAsync(leader, markers, coordinatorEpoch, partitions).ConfigureAwait(false);
            return FindUndelivered(leader, partitions, errors);
        }
        catch (Exception error)
        {
            return partitions.Select(
                partition => new Undelivered(partition, $"the request to broker {leader} failed: {error.Message}"));
        }
    }

    private static IEnumerable<Undelivered> FindUndelivered(
        int leader, List<TopicPartition> partitions, ErrorCode[] errors)
    {
        foreach (var (partition, error) in partitions.Zip(errors))
        {
            if (!IsDeliveredOrObsolete(error))
            {
                yield return new Undelivered(partition, $"the write on broker {leader} ended with {error}");
            }
        }
    }

    /// <returns>The error of each partition, in their order.</returns>
    private async Task<ErrorCode[]> WriteOnRemoteBrokerAsync(
        int leader, WriteMarkers markers, int coordinatorEpoch, List<TopicPartition> partitions)
    {
        var topics = partitions
            .GroupBy(partition => partition.Topic)
            .Select(topic => new WriteTxnMarkersRequest.WritableTxnMarkerTopic
            {
                Name = topic.Key,
                PartitionIndexes = [.. topic.Select(partition => partition.Partition)]
            });
        var marker = new WriteTxnMarkersRequest.WritableTxnMarker
        {
            ProducerId = markers.ProducerId,
            ProducerEpoch = markers.Epoch,
            TransactionResult = markers.Commit,
            CoordinatorEpoch = coordinatorEpoch,
            TransactionVersion = (sbyte)markers.Version,
            Topics = [.. topics],
        };
        var batch = new MarkerBatch(marker, new(TaskCreationOptions.RunContinuationsAsynchronously));
        EnqueueBatch(leader, batch);

        var result = await batch.Result.Task.ConfigureAwait(false);
        var errors = new Dictionary<TopicPartition, ErrorCode>();
        foreach (var topic in result?.Topics ?? [])
        {
            foreach (var partition in topic.Partitions)
            {
                errors[new TopicPartition(topic.Name, partition.PartitionIndex)] = partition.ErrorCode;
            }
        }

        return [.. partitions.Select(partition => errors.GetValueOrDefault(partition, ErrorCode.NetworkException))];
    }

    private void EnqueueBatch(int leader, MarkerBatch batch)
    {
        lock (_gate)
        {
            if (!_routes.TryGetValue(leader, out var route))
            {
                route = new Route();
                _routes.Add(leader, route);
            }

            route.Queued.Add(batch);
            if (route.RequestsInFlight < MaxRequests)
            {
                route.RequestsInFlight++;
                _ = Task.Run(() => SendQueuedBatchesAsync(leader, route));
            }
        }
    }

    /// <summary>
    /// Sends the queued batches of a broker until none is left. A batch without a response fails, and its transaction
    /// looks up the leaders again.
    /// </summary>
    private async Task SendQueuedBatchesAsync(int leader, Route route)
    {
        while (TakeQueuedBatches(route) is { } batches)
        {
            WriteTxnMarkersResponse? response;
            try
            {
                var request = new WriteTxnMarkersRequest { Markers = [.. batches.Select(batch => batch.Marker)] };
                response = await others.RequestAsync(leader, request, Timeout, CancellationToken.None)
                    .ConfigureAwait(false);
            }
            catch (Exception error)
            {
                batches.ForEach(batch => batch.Result.SetException(error));
                continue;
            }

            foreach (var batch in batches)
            {
                batch.Result.SetResult(response?.Markers.Find(marker => marker.ProducerId == batch.Marker.ProducerId));
            }
        }
    }

    /// <returns>Null if the queue is empty. The caller's request slot is then released, and it must stop.</returns>
    private List<MarkerBatch>? TakeQueuedBatches(Route route)
    {
        lock (_gate)
        {
            if (route.Queued.Count == 0)
            {
                route.RequestsInFlight--;
                return null;
            }

            var queued = route.Queued;
            route.Queued = [];
            return queued;
        }
    }

    /// <summary>
    /// INVALID_PRODUCER_EPOCH makes a marker obsolete: the partition has seen a later epoch of the producer, so the
    /// transaction is no longer open there.
    /// </summary>
    private static bool IsDeliveredOrObsolete(ErrorCode error) =>
        error is ErrorCode.None or ErrorCode.InvalidProducerEpoch;

    [LoggerMessage(
        Message = "The transaction of producer {ProducerId} lacks its marker in {Count} partitions, where read_committed consumers wait."
            + " The coordinator tries again. For {Partition}, {Reason}")]
    private static partial void Retrying(
        ILogger log, LogLevel level, long producerId, int count, TopicPartition partition, string reason);
}
