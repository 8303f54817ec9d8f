using Microsoft.Extensions.Logging;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Writes a transaction's markers to all its partitions, on whichever brokers lead them, and retries until each partition has its marker.
/// </summary>
/// <remarks>Markers for the same broker are batched: those that arrive while its requests are in flight go into the next request.</remarks>
/// <param name="brokerId">This broker's id. Local partitions are written directly.</param>
/// <param name="time">The clock for the pauses between retries.</param>
public sealed partial class MarkerDelivery(
    int brokerId, MetadataStore metadata, MarkerWriter own, BrokerRequests others, TimeProvider time, ILogger log) : ICoordinatorCalls
{
    private const int NoLeader = -1;

    /// <summary>The most requests in flight to one broker. While one waits for a partition with slow followers, the others continue.</summary>
    private const int MaxRequests = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    /// <summary>A change of leader causes retries for a moment, which are no reason for a warning.</summary>
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(1);

    /// <summary>Shared by all transactions, because one partition can hold up thousands.</summary>
    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Route> _routes = [];
    private long? _warnedAt;

    /// <summary>A partition that still needs its marker.</summary>
    private sealed record Undelivered(TopicPartition Partition, string Reason);

    /// <summary>What one broker is to write for one transaction.</summary>
    private sealed record MarkerBatch(
        WriteTxnMarkersRequest.WritableTxnMarker Marker, TaskCompletionSource<WriteTxnMarkersResponse.WritableTxnMarkerResult?> Result);

    /// <summary>The queue and the request count for one broker.</summary>
    private sealed class Route
    {
        public List<MarkerBatch> Queued { get; set; } = [];

        public int Requests { get; set; }
    }

    public async Task RunAsync(object call, int leaderEpoch, CancellationToken dropped)
    {
        var end = (WriteMarkers)call;
        var open = end.Partitions.ToHashSet();
        var began = time.GetTimestamp();
        for (var pause = MinBackoff; ; pause = pause * 2 < MaxBackoff ? pause * 2 : MaxBackoff)
        {
            var image = metadata.Current;
            // A deleted topic needs no marker.
            open.RemoveWhere(partition => image.FindTopic(partition.Topic)?.Find(partition.Partition) is null);
            var byLeader = open.GroupBy(partition => image.FindTopic(partition.Topic)!.Find(partition.Partition)!.Leader);
            var writes = byLeader.Select(leader => WriteAsync(leader.Key, end, leaderEpoch, [.. leader]));
            var results = await Task.WhenAll(writes).ConfigureAwait(false);
            var undelivered = results.SelectMany(result => result).ToList();
            if (undelivered.Count == 0)
            {
                return;
            }

            open = [.. undelivered.Select(marker => marker.Partition)];
            Retrying(log, ChooseLogLevel(began), end.ProducerId, undelivered.Count, undelivered[0].Partition, undelivered[0].Reason);
            await Task.Delay(pause, time, dropped).ConfigureAwait(false);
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

    private async Task<IEnumerable<Undelivered>> WriteAsync(int leader, WriteMarkers end, int coordinatorEpoch, List<TopicPartition> partitions)
    {
        if (leader == NoLeader)
        {
            return partitions.Select(partition => new Undelivered(partition, "it has no leader"));
        }

        if (leader == brokerId)
        {
            var marker = new EndTransactionMarker(end.Commit ? ControlRecordType.Commit : ControlRecordType.Abort, coordinatorEpoch);
            var writes = partitions.Select(partition => own.WriteAsync(partition, new(end.ProducerId, end.Epoch), marker, end.Version));
            return FindUndelivered(leader, partitions, await Task.WhenAll(writes).ConfigureAwait(false));
        }

        try
        {
            var errors = await RequestAsync(leader, end, coordinatorEpoch, partitions).ConfigureAwait(false);
            return FindUndelivered(leader, partitions, errors);
        }
        catch (Exception error)
        {
            return partitions.Select(partition => new Undelivered(partition, $"the request to broker {leader} failed: {error.Message}"));
        }
    }

    private static IEnumerable<Undelivered> FindUndelivered(int leader, List<TopicPartition> partitions, ErrorCode[] errors)
    {
        foreach (var (partition, error) in partitions.Zip(errors))
        {
            if (!IsDone(error))
            {
                yield return new Undelivered(partition, $"the write on broker {leader} ended with {error}");
            }
        }
    }

    /// <returns>The error of each partition, in their order.</returns>
    private async Task<ErrorCode[]> RequestAsync(int leader, WriteMarkers end, int coordinatorEpoch, List<TopicPartition> partitions)
    {
        var parcel = new MarkerBatch(
            new()
            {
                ProducerId = end.ProducerId,
                ProducerEpoch = end.Epoch,
                TransactionResult = end.Commit,
                CoordinatorEpoch = coordinatorEpoch,
                TransactionVersion = (sbyte)end.Version,
                Topics = [.. partitions.GroupBy(partition => partition.Topic).Select(topic => new WriteTxnMarkersRequest.WritableTxnMarkerTopic
                {
                    Name = topic.Key,
                    PartitionIndexes = [.. topic.Select(partition => partition.Partition)]
                })],
            },
            new(TaskCreationOptions.RunContinuationsAsynchronously));
        lock (_gate)
        {
            if (!_routes.TryGetValue(leader, out var route))
            {
                _routes.Add(leader, route = new Route());
            }

            route.Queued.Add(parcel);
            if (route.Requests < MaxRequests)
            {
                route.Requests++;
                _ = Task.Run(() => SendAsync(leader, route));
            }
        }

        var result = await parcel.Result.Task.ConfigureAwait(false);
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

    /// <summary>
    /// Sends what is queued for a broker until there is nothing left. A parcel without a response goes back to its transaction, which looks for the
    /// leaders again.
    /// </summary>
    private async Task SendAsync(int leader, Route route)
    {
        while (TakeQueued(route) is { } parcels)
        {
            WriteTxnMarkersResponse? response;
            try
            {
                var request = new WriteTxnMarkersRequest { Markers = [.. parcels.Select(parcel => parcel.Marker)] };
                response = await others.RequestAsync(leader, request, Timeout, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                parcels.ForEach(parcel => parcel.Result.SetException(error));
                continue;
            }

            foreach (var parcel in parcels)
            {
                parcel.Result.SetResult(response?.Markers.Find(marker => marker.ProducerId == parcel.Marker.ProducerId));
            }
        }
    }

    /// <returns>Null where nothing is queued: the sender ends then.</returns>
    private List<MarkerBatch>? TakeQueued(Route route)
    {
        lock (_gate)
        {
            if (route.Queued.Count == 0)
            {
                route.Requests--;
                return null;
            }

            var queued = route.Queued;
            route.Queued = [];
            return queued;
        }
    }

    /// <summary>A partition that knows a later epoch of the producer has nothing open of this one.</summary>
    private static bool IsDone(ErrorCode error) => error is ErrorCode.None or ErrorCode.InvalidProducerEpoch;

    [LoggerMessage(Message = "The transaction of producer {ProducerId} lacks its marker in {Count} partitions, where read_committed consumers wait."
        + " The coordinator tries again. For {Partition}, {Reason}")]
    private static partial void Retrying(ILogger log, LogLevel level, long producerId, int count, TopicPartition partition, string reason);
}
