using System.Runtime.InteropServices;
using Akka.Actor;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>Copies the partitions that one broker of the source leads, in a loop over one connection.</summary>
/// <remarks>The next fetch leaves when all batches of the last one are in their logs. A partition that fails goes back to the source alone.</remarks>
internal sealed class SourceFetcher : IAsyncDisposable
{
    /// <summary>A new leader at the source may need a moment until it serves all of its log.</summary>
    private const int ShortResponsesBeforeStop = 5;

    /// <summary>The source responds as soon as it has a record. This only delays a partition that is added, and a move of the log start.</summary>
    private static readonly TimeSpan LongPoll = TimeSpan.FromMilliseconds(400);

    /// <summary>How soon partitions that wait for their followers are looked at again.</summary>
    private static readonly TimeSpan ShortPoll = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan SlowFollowers = TimeSpan.FromSeconds(10);

    private readonly MirrorSource _source;
    private readonly ClusterLink _cluster;
    private readonly SourceConnection _connection;
    private readonly int _broker;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ChangeSignal _added = new();
    private readonly HashSet<MirroredPartition> _partitions = [];
    private readonly Task _running;

    public SourceFetcher(MirrorSource source, ClusterLink cluster, int broker)
    {
        _source = source;
        _cluster = cluster;
        _broker = broker;
        _connection = new SourceConnection(source, cluster, broker, ConnectionUse.Fetching);
        _running = SupervisedLoop.Restarts((error, _) => MirroringEvents.LoopFailed(source.Logger, error)).Start(RunAsync, _stopping.Token);
    }

    /// <summary>One partition's part of a fetch.</summary>
    /// <param name="End">The log end offset here.</param>
    /// <param name="Offset">Below <paramref name="End"/> to get the last batch once more, above it if the source starts later.</param>
    private sealed record PartitionRequest(MirroredPartition Partition, long End, long Offset);

    public void Add(MirroredPartition partition)
    {
        lock (_partitions)
        {
            _partitions.Add(partition);
        }

        _added.Notify();
    }

    /// <summary>Gives all partitions back.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        foreach (var partition in Current())
        {
            _source.Locate(Release(partition), TimeSpan.Zero);
        }
    }

    private async Task RunAsync()
    {
        while (true)
        {
            await _connection.WaitForQuotaAsync(_stopping.Token).ConfigureAwait(false);
            var added = _added.Next();
            var all = Current();
            if (all.Count == 0)
            {
                await _connection.CloseAsync().ConfigureAwait(false);
                await added.WaitAsync(_stopping.Token).ConfigureAwait(false);
                continue;
            }

            List<PartitionRequest> requests =
                [.. all.Where(partition => !WaitsForFollowers(partition)).OrderBy(partition => partition.ServedAt).Select(RequestOf)];
            try
            {
                await (requests.Count == 0
                    ? Task.Delay(ShortPoll, _source.Time, _stopping.Token)
                    : FetchAsync(requests, requests.Count < all.Count ? ShortPoll : LongPoll)).ConfigureAwait(false);
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                _cluster.MarkUnresponsive(_broker);
                await _connection.CloseAsync().ConfigureAwait(false);
                Current().ForEach(partition => _source.Defer(Release(partition), $"Broker {_broker} of the source cannot be read: {e.Message}"));
                if (!Errors.IsLostConnection(e) && e is not NotSupportedException)
                {
                    throw;
                }
            }
        }
    }

    private bool WaitsForFollowers(MirroredPartition partition)
    {
        var waits = partition.WaitsForFollowers();
        if (waits && partition.Progress() is { Error: null } progress && progress.HeardAgo > SlowFollowers)
        {
            _source.Report(partition, "The partition's followers here do not confirm its records.");
        }

        return waits;
    }

    private List<MirroredPartition> Current()
    {
        lock (_partitions)
        {
            _partitions.RemoveWhere(partition => partition.IsEnded);
            return [.. _partitions];
        }
    }

    private MirroredPartition Release(MirroredPartition partition)
    {
        lock (_partitions)
        {
            _partitions.Remove(partition);
        }

        return partition;
    }

    private static PartitionRequest RequestOf(MirroredPartition partition)
    {
        var end = partition.Replica.Log.LogEndOffset;
        return new PartitionRequest(
            partition, end, end == 0 || partition.SourceStart > end ? partition.SourceStart : partition.VerifiedEnd == end ? end : end - 1);
    }

    private async Task FetchAsync(List<PartitionRequest> requests, TimeSpan maxWait)
    {
        // Old sources name topics, and new ones give their ids.
        var asked = requests.ToLookup(fetch => fetch.Partition.Replica.TopicPartition.Topic);
        var names = asked.Select(topic => (topic.First().Partition.Leader.TopicId, topic.Key)).Where(topic => topic.TopicId != Guid.Empty)
            .DistinctBy(topic => topic.TopicId).ToDictionary();
        var open = requests.DistinctBy(fetch => fetch.Partition.Replica.TopicPartition)
            .ToDictionary(fetch => fetch.Partition.Replica.TopicPartition);
        var steps = new List<Task>();
        var outOfRange = new List<PartitionRequest>();
        using (var response = await _connection.FetchAsync(requests.Select(fetch => (fetch.Partition, fetch.Offset)), maxWait,
            _stopping.Token)
            .ConfigureAwait(false))
        {
            var at = _source.Time.GetTimestamp();
            foreach (var topic in response.Message.Responses)
            {
                foreach (var data in topic.Partitions)
                {
                    if (!open.Remove(new TopicPartition(names.GetValueOrDefault(topic.TopicId, topic.Topic), data.PartitionIndex), out var request))
                    {
                        continue;
                    }

                    if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
                    {
                        outOfRange.Add(request);
                    }
                    else if (data.ErrorCode != ErrorCode.None)
                    {
                        _source.Rejected(Release(request.Partition), data.ErrorCode);
                    }
                    else
                    {
                        steps.Add(TakeAsync(request, data, at));
                    }
                }
            }

            // Not cancelled: the replicas read the response's buffer until they have replied.
            await Task.WhenAll(steps).ConfigureAwait(false);
        }

        if (outOfRange.Count > 0)
        {
            var starts = await _connection.StartsAsync(outOfRange.Select(fetch => fetch.Partition), _stopping.Token)
                .ConfigureAwait(false);
            outOfRange.ForEach(request => TakeStart(request, starts[request.Partition.Replica.TopicPartition].FirstOrDefault()));
        }
    }

    private void TakeStart(PartitionRequest request, ListOffsetsResponse.ListOffsetsPartitionResponse? start)
    {
        var partition = request.Partition;
        var end = request.End;
        if (start is not { ErrorCode: ErrorCode.None })
        {
            _source.Rejected(Release(partition), start?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition);
        }
        else if (start.Offset >= 0 && (end == 0 ? start.Offset != request.Offset : start.Offset > Math.Max(end, request.Offset)))
        {
            partition.SourceStart = start.Offset;
        }
        else if (start.Offset == end && request.Offset < end)
        {
            // The source has deleted exactly what is copied, so nothing is left to compare.
            partition.VerifiedEnd = end;
        }
        else if (++partition.ShortResponses < ShortResponsesBeforeStop || end == 0)
        {
            _source.Rejected(Release(partition), ErrorCode.OffsetOutOfRange);
        }
        else
        {
            _source.Stop(Release(partition), $"The source has lost records that are here: its log ends before offset {end}.");
        }
    }

    private async Task TakeAsync(PartitionRequest request, FetchResponse.PartitionData data, long at)
    {
        try
        {
            await TakeBatchesAsync(request, data, at).ConfigureAwait(false);
        }
        catch (Exception e) when (e is LogIOException or InvalidDataException or ObjectDisposedException)
        {
            _source.Defer(Release(request.Partition), e.Message);
        }
    }

    private async Task TakeBatchesAsync(PartitionRequest request, FetchResponse.PartitionData data, long at)
    {
        var partition = request.Partition;
        var end = request.End;
        var log = request.Partition.Replica.Log;
        // The response's buffer is this fetcher's own, so leader epochs may be stamped in place.
        var bytes = MemoryMarshal.AsMemory(data.Records.Memory);
        var batches = FetchedBatches.Of(bytes.Span, Math.Max(end, request.Offset));
        if (batches is { First: null, Fault: { } fault })
        {
            _source.Defer(Release(partition), fault, isLasting: true);
            return;
        }

        if (batches.First is null && request.Offset != end && (request.Offset < end || data.HighWatermark > request.Offset))
        {
            WaitForFirstBatch(request, data.HighWatermark);
            return;
        }

        // A source that starts within a batch sends all of it, so nothing is missing if that batch is the next one.
        var start = Math.Min(request.Offset, batches.First?.BaseOffset ?? long.MaxValue);
        if (start > end)
        {
            if (!await BeginAtAsync(partition, end, start).ConfigureAwait(false))
            {
                return;
            }

            end = start;
        }

        if (request.End == 0 || request.End != end)
        {
            // No earlier value of a key is here, so no tombstone can be missed.
            partition.KeysAreSafe = (at, partition.DeleteRetention + DeletedKeyCheck.ShortestTrust);
        }

        if (batches.First is { } first && first.BaseOffset < end)
        {
            if (first.NextOffset != end || !Histories.Agree(log, bytes.Span[..first.SizeInBytes], partition.FirstEpoch))
            {
                _source.Stop(Release(partition), $"The source has lost records that are here: it has others up to offset {end - 1}.");
                return;
            }

            (bytes, batches) = (bytes[first.SizeInBytes..], batches with { Bytes = batches.Bytes - first.SizeInBytes });
        }

        var lacksLastBatch = request.Offset < end && batches.First?.BaseOffset >= end && partition.CheckedEnd != end;
        // The gap shows compaction, whatever cleanup.policy says here: settings arrive later than records. A tiered log is never compacted.
        var mayLackTombstones = batches.HasGaps && !log.Settings.RemoteStorageEnable && partition.MayHaveMissedTombstones;
        if (log.LogStartOffset < end && (lacksLastBatch || mayLackTombstones))
        {
            _source.CheckKeys(Release(partition), _cluster);
            return;
        }

        if (batches.HasGaps)
        {
            partition.RecordCompaction(data.HighWatermark);
        }

        if ((batches.Bytes == 0 && data.LogStartOffset <= log.LogStartOffset)
            || await RequestAsync(partition, reply => new ReplicaActor.AppendMirrored(
                partition.LeaderEpoch, end, bytes[..batches.Bytes], data.LogStartOffset, reply)).ConfigureAwait(false))
        {
            partition.RecordFetch(batches.Bytes, data.HighWatermark, at);
        }
    }

    /// <summary>Lets the log begin at the source's start. It drops only records that the source has deleted too.</summary>
    /// <returns>False if the partition is given back.</returns>
    private async Task<bool> BeginAtAsync(MirroredPartition partition, long end, long start)
    {
        var notice = $"The source has deleted the offsets {end} to {start - 1} before they were copied.";
        if (end > 0 && partition.Replica.Log.Settings.RemoteStorageEnable)
        {
            // A tiered log keeps its own retention, so its records must stay, and its readers would not notice the gap.
            _source.Stop(Release(partition), notice);
            return false;
        }

        var hasBegun = await RequestAsync(partition, reply => new ReplicaActor.BeginMirrored(partition.LeaderEpoch, start, reply) { EndOffset = end })
            .ConfigureAwait(false);
        if (hasBegun && end > 0)
        {
            _source.Notice(partition, notice);
        }

        return hasBegun;
    }

    /// <summary>
    /// The response lacks the batch that shows how the source's log joins this one. Either other partitions have filled it, or the source's high
    /// watermark is below the end here: a new leader there raises it soon, and one that has lost the batch shows that with its next record.
    /// </summary>
    private void WaitForFirstBatch(PartitionRequest request, long sourceEnd)
    {
        if (sourceEnd < request.End)
        {
            _source.Defer(Release(request.Partition), $"The source ends at offset {sourceEnd}, before the records here do, at {request.End}.");
        }
    }

    /// <returns>False if the replica has refused. The partition is given back then.</returns>
    private async Task<bool> RequestAsync(MirroredPartition partition, Func<TaskCompletionSource<AppendOutcome>, object> message)
    {
        var reply = new TaskCompletionSource<AppendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Replica.Actor.Tell(message(reply), ActorRefs.NoSender);
        await Task.WhenAny(reply.Task, partition.Replica.Ended).ConfigureAwait(false);
        var outcome = reply.Task.IsCompleted ? await reply.Task.ConfigureAwait(false) : AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower);
        if (outcome.Error != ErrorCode.None)
        {
            _source.Defer(Release(partition), outcome.Message ?? $"The replica here responds with {outcome.Error}.");
        }

        return outcome.Error == ErrorCode.None;
    }
}
