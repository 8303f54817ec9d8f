using System.Runtime.InteropServices;
using Akka.Actor;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>Copies the partitions that one broker of the source leads, in a loop over one connection.</summary>
/// <remarks>
/// The next fetch is sent when all batches of the last one are in their logs. A partition that fails is handed back to
/// the <see cref="MirrorSource"/>, and the others continue.
/// </remarks>
internal sealed class SourceFetcher : IAsyncDisposable
{
    /// <summary>
    /// Mirroring stops after this many consecutive responses in which the source's log is shorter than the local log.
    /// A few are tolerated, because a new source leader may not serve its whole log at once.
    /// </summary>
    private const int MaxSourceBehindResponses = 5;

    /// <summary>
    /// The maximum wait of a fetch. The source responds as soon as it has a record, so this wait delays only newly
    /// added partitions and changes of the log start offset.
    /// </summary>
    private static readonly TimeSpan LongPoll = TimeSpan.FromMilliseconds(400);

    /// <summary>How soon partitions that wait for their followers are looked at again.</summary>
    private static readonly TimeSpan ShortPoll = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan SlowFollowersThreshold = TimeSpan.FromSeconds(10);

    private readonly MirrorSource _source;
    private readonly ClusterLink _cluster;
    private readonly SourceConnection _connection;
    private readonly int _broker;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ChangeSignal _partitionAdded = new();
    private readonly HashSet<MirroredPartition> _partitions = [];
    private readonly Task _running;

    public SourceFetcher(MirrorSource source, ClusterLink cluster, int broker)
    {
        _source = source;
        _cluster = cluster;
        _broker = broker;
        _connection = new SourceConnection(source, cluster, broker, ConnectionUse.Fetching);
        _running = SupervisedLoop.Restarts((error, _) => MirroringEvents.LoopFailed(source.Logger, error))
            .Start(RunFetchLoopAsync, _stopping.Token);
    }

    /// <summary>One partition's part of a fetch.</summary>
    /// <param name="End">The local log end offset.</param>
    /// <param name="Offset">
    /// The fetch offset. It is below <paramref name="End"/> to fetch the last batch again for verification, and above
    /// it if the source's log starts later.
    /// </param>
    private sealed record PartitionRequest(MirroredPartition Partition, long End, long Offset);

    public void Add(MirroredPartition partition)
    {
        lock (_partitions)
        {
            _partitions.Add(partition);
        }

        _partitionAdded.Notify();
    }

    /// <summary>Stops fetching and returns all partitions to the <see cref="MirrorSource"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        foreach (var partition in GetActivePartitions())
        {
            _source.ScheduleLeaderLookup(ReleasePartition(partition), TimeSpan.Zero);
        }
    }

    private async Task RunFetchLoopAsync()
    {
        while (true)
        {
            await _connection.WaitForQuotaAsync(_stopping.Token).ConfigureAwait(false);
            var added = _partitionAdded.Next();
            var partitions = GetActivePartitions();
            if (partitions.Count == 0)
            {
                await _connection.CloseAsync().ConfigureAwait(false);
                await added.WaitAsync(_stopping.Token).ConfigureAwait(false);
                continue;
            }

            var requests = partitions
                .Where(partition => !CheckWaitingForFollowers(partition))
                .OrderBy(partition => partition.ServedAt)
                .Select(CreatePartitionRequest)
                .ToList();
            try
            {
                if (requests.Count == 0)
                {
                    await Task.Delay(ShortPoll, _source.Time, _stopping.Token).ConfigureAwait(false);
                }
                else
                {
                    var maxWait = requests.Count < partitions.Count ? ShortPoll : LongPoll;
                    await FetchAndAppendAsync(requests, maxWait).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                _cluster.MarkUnresponsive(_broker);
                await _connection.CloseAsync().ConfigureAwait(false);
                foreach (var partition in GetActivePartitions())
                {
                    _source.RetryLater(
                        ReleasePartition(partition), $"Broker {_broker} of the source cannot be read: {e.Message}");
                }

                if (!Errors.IsLostConnection(e) && e is not NotSupportedException)
                {
                    throw;
                }
            }
        }
    }

    private bool CheckWaitingForFollowers(MirroredPartition partition)
    {
        var isWaiting = partition.IsWaitingForFollowers();
        if (isWaiting
            && partition.GetProgress() is { Error: null } progress
            && progress.HeardAgo > SlowFollowersThreshold)
        {
            _source.ReportBlocked(partition, "The partition's followers here do not confirm its records.");
        }

        return isWaiting;
    }

    private List<MirroredPartition> GetActivePartitions()
    {
        lock (_partitions)
        {
            _partitions.RemoveWhere(partition => partition.IsEnded);
            return [.. _partitions];
        }
    }

    private MirroredPartition ReleasePartition(MirroredPartition partition)
    {
        lock (_partitions)
        {
            _partitions.Remove(partition);
        }

        return partition;
    }

    private static PartitionRequest CreatePartitionRequest(MirroredPartition partition)
    {
        var end = partition.Replica.Log.LogEndOffset;
        if (end == 0 || partition.SourceStart > end)
        {
            return new PartitionRequest(partition, end, partition.SourceStart);
        }

        // Until the log end is verified, the last batch is fetched again for comparison with the local one.
        var fetchOffset = partition.VerifiedEnd == end ? end : end - 1;
        return new PartitionRequest(partition, end, fetchOffset);
    }

    /// <summary>Needed because newer Fetch versions identify topics by id, while older ones use names.</summary>
    private static Dictionary<Guid, string> MapTopicIdsToNames(List<PartitionRequest> requests)
    {
        var names = new Dictionary<Guid, string>();
        foreach (var topic in requests.GroupBy(fetch => fetch.Partition.Replica.TopicPartition.Topic))
        {
            var topicId = topic.First().Partition.Leader.TopicId;
            if (topicId != Guid.Empty)
            {
                names.TryAdd(topicId, topic.Key);
            }
        }

        return names;
    }

    private async Task FetchAndAppendAsync(List<PartitionRequest> requests, TimeSpan maxWait)
    {
        var topicNames = MapTopicIdsToNames(requests);
        var unanswered = requests.DistinctBy(fetch => fetch.Partition.Replica.TopicPartition)
            .ToDictionary(fetch => fetch.Partition.Replica.TopicPartition);
        var served = new List<(PartitionRequest Request, FetchResponse.PartitionData Data)>();
        var outOfRange = new List<PartitionRequest>();
        var fetchOffsets = requests.Select(fetch => (fetch.Partition, fetch.Offset));
        using (var response =
            await _connection.FetchAsync(fetchOffsets, maxWait, _stopping.Token).ConfigureAwait(false))
        {
            var receivedAt = _source.Time.GetTimestamp();
            foreach (var topic in response.Message.Responses)
            {
                foreach (var data in topic.Partitions)
                {
                    var topicName = topicNames.GetValueOrDefault(topic.TopicId, topic.Topic);
                    if (!unanswered.Remove(new TopicPartition(topicName, data.PartitionIndex), out var request))
                    {
                        continue;
                    }

                    if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
                    {
                        outOfRange.Add(request);
                    }
                    else if (data.ErrorCode != ErrorCode.None)
                    {
                        _source.RetryAfterSourceError(ReleasePartition(request.Partition), data.ErrorCode);
                    }
                    else
                    {
                        served.Add((request, data));
                    }
                }
            }

            var servedPartitions = served.Select(fetch => fetch.Request.Partition);
            await _source.Forks.MarkCopiedForksAsync(_connection, servedPartitions, _stopping.Token)
                .ConfigureAwait(false);
            var appends = served.ConvertAll(fetch => AppendOrRetryLaterAsync(fetch.Request, fetch.Data, receivedAt));

            // Not cancelled: the replicas read the response's buffer until they have replied.
            await Task.WhenAll(appends).ConfigureAwait(false);
        }

        if (outOfRange.Count > 0)
        {
            var starts = await _connection.ListStartOffsetsAsync(
                outOfRange.Select(fetch => fetch.Partition), _stopping.Token)
                .ConfigureAwait(false);
            foreach (var request in outOfRange)
            {
                HandleOffsetOutOfRange(request, starts[request.Partition.Replica.TopicPartition].FirstOrDefault());
            }
        }
    }

    private void HandleOffsetOutOfRange(
        PartitionRequest request, ListOffsetsResponse.ListOffsetsPartitionResponse? start)
    {
        var partition = request.Partition;
        var end = request.End;
        if (start is not { ErrorCode: ErrorCode.None })
        {
            _source.RetryAfterSourceError(
                ReleasePartition(partition), start?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition);
            return;
        }

        if (start.Offset >= 0 && MustFetchFromSourceStart(request, start.Offset))
        {
            partition.SourceStart = start.Offset;
            return;
        }

        if (start.Offset == end && request.Offset < end)
        {
            // The source's log starts exactly where the local log ends, so no batch is left to compare.
            partition.VerifiedEnd = end;
            return;
        }

        partition.SourceBehindCount++;
        if (partition.SourceBehindCount < MaxSourceBehindResponses || end == 0)
        {
            _source.RetryAfterSourceError(ReleasePartition(partition), ErrorCode.OffsetOutOfRange);
        }
        else
        {
            _source.StopFollowing(
                ReleasePartition(partition),
                $"The source has lost records that are here: its log ends before offset {end}.");
        }
    }

    private static bool MustFetchFromSourceStart(PartitionRequest request, long sourceStart)
    {
        if (request.End == 0)
        {
            return sourceStart != request.Offset;
        }

        return sourceStart > Math.Max(request.End, request.Offset);
    }

    private async Task AppendOrRetryLaterAsync(
        PartitionRequest request, FetchResponse.PartitionData data, long receivedAt)
    {
        if (!request.Partition.HasSourceForks)
        {
            _source.RetryLater(
                ReleasePartition(request.Partition), $"Its records wait for the source's new {TopicForks.Setting}.");
            return;
        }

        try
        {
            await VerifyAndAppendBatchesAsync(request, data, receivedAt).ConfigureAwait(false);
        }
        catch (Exception e) when (e is LogIOException or InvalidDataException or ObjectDisposedException)
        {
            _source.RetryLater(ReleasePartition(request.Partition), e.Message);
        }
    }

    private async Task VerifyAndAppendBatchesAsync(
        PartitionRequest request, FetchResponse.PartitionData data, long receivedAt)
    {
        var partition = request.Partition;
        var end = request.End;
        var log = request.Partition.Replica.Log;
        // The response's buffer is this fetcher's own, so leader epochs may be stamped in place.
        var bytes = MemoryMarshal.AsMemory(data.Records.Memory);
        var batches = FetchedBatches.ScanHeaders(bytes.Span, Math.Max(end, request.Offset));
        if (batches is { First: null, Fault: { } fault })
        {
            _source.RetryLater(ReleasePartition(partition), fault, isLasting: true);
            return;
        }

        var refetchesLastBatch = request.Offset < end;
        var skipsToExistingRecords = request.Offset > end && data.HighWatermark > request.Offset;
        if (batches.First is null && (refetchesLastBatch || skipsToExistingRecords))
        {
            HandleMissingFirstBatch(request, data.HighWatermark);
            return;
        }

        // If the source's log start offset is inside a batch, the source still sends the whole batch. There is then no
        // gap as long as that batch continues the local log.
        var start = Math.Min(request.Offset, batches.First?.BaseOffset ?? long.MaxValue);
        if (start > end)
        {
            if (!await TryRestartLogAtAsync(partition, end, start).ConfigureAwait(false))
            {
                return;
            }

            end = start;
        }

        if (request.End == 0 || request.End != end)
        {
            // The local log is empty, so it has no value whose tombstone could be missed.
            partition.TombstoneSafetyWindow = (receivedAt,
                partition.DeleteRetention + DeletedKeyCheck.MinResultLifetime);
        }

        if (batches.First is { } first && first.BaseOffset < end)
        {
            if (first.NextOffset != end || !Histories.Agree(log, bytes.Span[..first.SizeInBytes], partition.FirstEpoch))
            {
                _source.StopFollowing(
                    ReleasePartition(partition),
                    $"The source has lost records that are here: it has others up to offset {end - 1}.");
                return;
            }

            bytes = bytes[first.SizeInBytes..];
            batches = batches with { Bytes = batches.Bytes - first.SizeInBytes };
        }

        if (NeedsKeyCheck(request, batches, log, end))
        {
            _source.ScheduleKeyCheck(ReleasePartition(partition), _cluster);
            return;
        }

        if (batches.HasGaps)
        {
            partition.RecordCompaction(data.HighWatermark);
        }

        if (batches.Bytes != 0 || data.LogStartOffset > log.LogStartOffset)
        {
            var isAppended = await TrySendToReplicaAsync(partition, CreateAppend).ConfigureAwait(false);
            if (!isAppended)
            {
                return;
            }
        }

        partition.RecordFetch(batches.Bytes, data.HighWatermark, receivedAt);

        ReplicaActor.AppendMirrored CreateAppend(TaskCompletionSource<AppendOutcome> reply) =>
            new(partition.LeaderEpoch, end, bytes[..batches.Bytes], data.LogStartOffset, reply);
    }

    /// <summary>Whether compaction at the source may hide a difference between the logs.</summary>
    private static bool NeedsKeyCheck(PartitionRequest request, FetchedBatches batches, Log log, long end)
    {
        var partition = request.Partition;
        var startsAfterLocalLog = batches.First is { } first && first.BaseOffset >= end;
        var lacksLastBatch = request.Offset < end && startsAfterLocalLog && partition.KeyCheckEndOffset != end;
        // An offset gap proves compaction even if the local cleanup.policy differs: configs are mirrored after records.
        // A tiered log is never compacted.
        var mayLackTombstones = batches.HasGaps
            && !log.Settings.RemoteStorageEnable
            && partition.MayHaveMissedTombstones;
        var hasLocalRecords = log.LogStartOffset < end;
        return hasLocalRecords && (lacksLastBatch || mayLackTombstones);
    }

    /// <summary>
    /// Restarts the local log at the source's log start offset. This drops only records that the source has deleted
    /// too. A tiered log has its own retention, so it keeps its records and continues after a gap.
    /// </summary>
    /// <returns>False if the partition was returned to the <see cref="MirrorSource"/>.</returns>
    private async Task<bool> TryRestartLogAtAsync(MirroredPartition partition, long end, long start)
    {
        if (end > 0 && partition.Replica.Log.Settings.RemoteStorageEnable && HasOpenTransaction(partition))
        {
            // The transaction's records stay, and its marker may be among the deleted offsets.
            _source.StopFollowing(
                ReleasePartition(partition),
                $"The source has deleted the offsets {end} to {start - 1} before they were copied. "
                + "They may have ended an open transaction.");
            return false;
        }

        if (end > 0)
        {
            await _source.ReportSkippedAsync(partition, end, start).ConfigureAwait(false);
        }

        return await TrySendToReplicaAsync(
            partition, reply => new ReplicaActor.BeginMirrored(partition.LeaderEpoch, start, reply) { EndOffset = end })
            .ConfigureAwait(false);
    }

    private static bool HasOpenTransaction(MirroredPartition partition) =>
        partition.Replica.Log.DescribeProducers().Any(producer => producer.TransactionFirstOffset >= 0);

    /// <summary>
    /// Handles a response that lacks the batch needed to compare the two logs. Either other partitions used up the
    /// response's size limit, or the source's high watermark is below the local log end offset. Both cases are retried:
    /// a new source leader soon raises its high watermark, and a lost batch is detected at the source's next record.
    /// </summary>
    private void HandleMissingFirstBatch(PartitionRequest request, long sourceEnd)
    {
        if (sourceEnd < request.End)
        {
            _source.RetryLater(
                ReleasePartition(request.Partition),
                $"The source ends at offset {sourceEnd}, before the records here do, at {request.End}.");
        }
    }

    /// <returns>False if the replica rejected the message; the partition is then scheduled for a retry.</returns>
    private async Task<bool> TrySendToReplicaAsync(
        MirroredPartition partition, Func<TaskCompletionSource<AppendOutcome>, object> createMessage)
    {
        var reply = new TaskCompletionSource<AppendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        partition.Replica.Actor.Tell(createMessage(reply), ActorRefs.NoSender);
        await Task.WhenAny(reply.Task, partition.Replica.Ended).ConfigureAwait(false);
        var outcome = AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower);
        if (reply.Task.IsCompleted)
        {
            outcome = await reply.Task.ConfigureAwait(false);
        }

        if (outcome.Error != ErrorCode.None)
        {
            _source.RetryLater(
                ReleasePartition(partition), outcome.Message ?? $"The replica here responds with {outcome.Error}.");
        }

        return outcome.Error == ErrorCode.None;
    }
}
