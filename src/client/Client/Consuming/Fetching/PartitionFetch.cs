using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;
using Milena.Protocol.Migrations;

namespace Milena.Client;

/// <summary>
/// Sends a consumer's requests to one broker: looks up start offsets, checks positions for log truncation, and fetches
/// records.
/// </summary>
internal sealed partial class PartitionFetch(
    ClusterLink cluster, ConsumerOptions options, int lane, Fetcher fetcher,
    Func<IReadOnlyCollection<TopicPartition>, CancellationToken, Task<OffsetCommitter.Found>>? committed,
    CancellationToken stopping)
{
    /// <summary>
    /// An extra fetch covers partitions that the regular fetch in flight does not include. Its maximum wait is the
    /// regular wait divided by this number, so idle partitions cause at most this many extra fetches per regular fetch.
    /// </summary>
    private const double ExtraFetchesPerWait = 50;

    private readonly System.Collections.Concurrent.ConcurrentDictionary<int, FetchSession> _sessions = new();
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");

    /// <summary>
    /// Fetches the group's committed offsets. Partitions without one start as the offset reset option says.
    /// </summary>
    /// <returns>Whether newer metadata is needed.</returns>
    public async Task<bool> FindCommittedAsync(List<PartitionPosition> positions)
    {
        var needsMetadata = false;
        OffsetCommitter.Found? found = null;
        if (committed is not null)
        {
            found = await committed([.. positions.Select(position => position.Partition)], stopping)
                .ConfigureAwait(false);
        }

        foreach (var position in positions)
        {
            if (found is not null && found.Offsets.TryGetValue(position.Partition, out var offset))
            {
                fetcher.RunLocked(() =>
                {
                    position.StartCommit = offset;
                    position.BindToTopic(found.Topics[position.Partition.Topic]);
                    position.SetOffset(offset.Offset, offset.LeaderEpoch);
                    position.CommittedOffset = found.Moved.Contains(position.Partition) ? -1 : offset.Offset;
                });
            }
            else if (found is not null && !found.Topics.ContainsKey(position.Partition.Topic))
            {
                // The topic seemed deleted, so its offset was not requested. Do not reset: if the topic exists after
                // all, it must resume at the committed offset.
                needsMetadata = true;
            }
            else
            {
                ResetOffset(
                    position, offset: null, endOffset: null, $"No offset is committed for {position.Partition}");
            }
        }

        return needsMetadata;
    }

    /// <param name="isExtra">Whether the broker has a regular fetch for other partitions in flight.</param>
    /// <returns>Whether newer metadata is needed.</returns>
    public async Task<bool> RequestAsync(int broker, bool isExtra, List<PartitionPosition> positions)
    {
        if (!ValidateTopicIds(positions, cluster.View))
        {
            return true;
        }

        var withoutOffset = positions.FindAll(position => position.Stage == PositionStage.Timestamp);
        var needsMetadata = await LookUpOffsetsAsync(broker, withoutOffset).ConfigureAwait(false);
        needsMetadata |= await ValidateLeaderEpochsAsync(broker, positions).ConfigureAwait(false);
        if (needsMetadata)
        {
            return true;
        }

        var fetchable = positions.FindAll(
            position => position is { Stage: PositionStage.Known, IsDropped: false, BackoffUntil: < long.MaxValue });
        if (fetchable.Count == 0)
        {
            return false;
        }

        return await FetchRecordsAsync(broker, isExtra, fetchable).ConfigureAwait(false);
    }

    /// <summary>
    /// Detects topics that were deleted and recreated with the same name. The old offset would skip records of the new
    /// topic, so such a partition is read from its beginning.
    /// </summary>
    /// <returns>False when a position cannot be used with this view.</returns>
    private bool ValidateTopicIds(List<PartitionPosition> positions, ClusterView view)
    {
        var allIdsMatch = true;
        foreach (var position in positions.Where(position => position.Stage == PositionStage.Known))
        {
            var id = view.Topics.GetValueOrDefault(position.Partition.Topic)?.Id ?? Guid.Empty;
            if (id == Guid.Empty || id == position.TopicId)
            {
                continue;
            }

            if (id == position.FormerTopicId)
            {
                // The view is from a broker that does not know the new topic yet.
                allIdsMatch = false;
            }
            else if (position.TopicId == Guid.Empty)
            {
                position.BindToTopic(id);
            }
            else
            {
                allIdsMatch = false;
                ResetForRecreatedTopic(position, id);
            }
        }

        return allIdsMatch;
    }

    private void ResetForRecreatedTopic(PartitionPosition position, Guid id)
    {
        if (options.OffsetReset == OffsetReset.None)
        {
            ResetOffset(
                position, position.FetchOffset, endOffset: null,
                $"The topic of {position.Partition} was deleted and made again");
            return;
        }

        MadeAgain(_logger, position.Partition);
        var replacement = PartitionPosition.CreateReplacement(position, new CommittedOffset(0));
        replacement.TopicId = id;
        replacement.FormerTopicId = position.TopicId;
        fetcher.Replace(position, replacement);
    }

    /// <returns>Whether newer metadata is needed.</returns>
    private async Task<bool> LookUpOffsetsAsync(int broker, List<PartitionPosition> positions)
    {
        var needsMetadata = false;
        var pending = positions.ToDictionary(position => position.Partition, position => position.Timestamp);
        while (pending.Count > 0)
        {
            var view = cluster.View;
            var found = await OffsetQuery.QueryLeaderAsync(cluster, broker, pending, options.ReadCommitted, stopping)
                .ConfigureAwait(false);
            pending = [];
            foreach (var position in positions.Where(position => found.ContainsKey(position.Partition)))
            {
                var response = found[position.Partition];
                if (response.Error != ErrorCode.None)
                {
                    needsMetadata |= HandlePartitionError(position, response.Error);
                }
                else if (response.Offset >= 0)
                {
                    if (position.FetchOffset >= 0 && response.Offset > position.FetchOffset && !position.IsDropped)
                    {
                        options.OnSkipped?.Invoke(position.Partition, position.FetchOffset, response.Offset);
                    }

                    position.BindToTopic(view.Topics.GetValueOrDefault(position.Partition.Topic)?.Id ?? Guid.Empty);

                    // Do not use the reported epoch for truncation checks: it belongs to the record at the offset, not
                    // to the preceding record.
                    fetcher.RunLocked(() => position.SetOffset(response.Offset, epoch: -1));
                }
                else
                {
                    // No record is at or after the timestamp, so start at the end of the log.
                    pending[position.Partition] = OffsetQuery.End;
                }
            }
        }

        return needsMetadata;
    }

    /// <summary>
    /// Detects log truncation (KIP-320). A new leader may lack records that were read from the old leader: its log then
    /// ends below this consumer's offset, or will get different records there.
    /// </summary>
    /// <returns>Whether newer metadata is needed.</returns>
    private async Task<bool> ValidateLeaderEpochsAsync(int broker, List<PartitionPosition> positions)
    {
        var view = cluster.View;
        var epochsToValidate = new Dictionary<TopicPartition, (int Last, int Current)>();
        foreach (var position in positions.Where(
            position => position is { Stage: PositionStage.Known, PreferredReplica: < 0 }))
        {
            var current = view.Topics.GetValueOrDefault(position.Partition.Topic)?.Find(
                position.Partition.Partition)?.LeaderEpoch
                ?? -1;
            if (current > position.CheckedEpoch && position.FetchedEpoch >= 0 && position.FetchedEpoch < current)
            {
                epochsToValidate[position.Partition] = (position.FetchedEpoch, current);
            }
            else
            {
                position.CheckedEpoch = Math.Max(position.CheckedEpoch, current);
            }
        }

        if (epochsToValidate.Count == 0)
        {
            return false;
        }

        var needsMetadata = false;
        var ends = await OffsetQuery.QueryEpochEndOffsetsAsync(cluster, broker, epochsToValidate, stopping)
            .ConfigureAwait(false);
        foreach (var position in positions.Where(position => epochsToValidate.ContainsKey(position.Partition)))
        {
            var end = ends.GetValueOrDefault(
                position.Partition,
                new QueriedOffset(ErrorCode.UnknownTopicOrPartition, Offset: -1, Timestamp: -1, LeaderEpoch: -1));
            if (end.Error != ErrorCode.None)
            {
                needsMetadata |= HandlePartitionError(position, end.Error);
            }
            else if (end.Offset < 0 || end.Offset < position.FetchOffset)
            {
                HandleLogTruncation(position, end);
            }
            else
            {
                position.CheckedEpoch = epochsToValidate[position.Partition].Current;
            }
        }

        return needsMetadata;
    }

    private void HandleLogTruncation(PartitionPosition position, QueriedOffset end)
    {
        Truncated(_logger, position.Partition, position.FetchOffset, end.Offset);
        if (end.Offset < 0 || options.OffsetReset == OffsetReset.None)
        {
            long? endOffset = end.Offset < 0 ? null : end.Offset;
            ResetOffset(position, position.FetchOffset, endOffset,
                $"The log of {position.Partition} was cut before offset {position.FetchOffset}");
            return;
        }

        var resumeAt = new CommittedOffset(end.Offset, LeaderEpoch: end.LeaderEpoch);
        if (position.ReturnedOffset < end.Offset)
        {
            // The application has not reached the truncation point yet, so the records up to it are fetched again.
            resumeAt = new CommittedOffset(position.ReturnedOffset, LeaderEpoch: position.ReturnedEpoch);
        }

        fetcher.Replace(position, PartitionPosition.CreateReplacement(position, resumeAt));
    }

    /// <returns>Whether newer metadata is needed.</returns>
    private async Task<bool> FetchRecordsAsync(int broker, bool isExtra, List<PartitionPosition> positions)
    {
        // The view may have changed while offsets were looked up.
        var view = cluster.View;
        if (!ValidateTopicIds(positions, view))
        {
            return true;
        }

        var session = isExtra ? FetchSession.CreateSessionless() : _sessions.GetOrAdd(broker, _ => new FetchSession());
        var request = CreateFetchRequest(isExtra);
        session.FillRequest(request, positions, view, options.MaxPartitionBytes);
        if (fetcher.Memory is { } memory)
        {
            request.MaxBytes = memory.BeginFetch(broker, options.MaxBytes);
            request.MinBytes = Math.Min(options.MinBytes, request.MaxBytes);
        }

        SharedResponse? response = null;
        try
        {
            var use = isExtra ? ConnectionUse.ExtraFetching : ConnectionUse.Fetching;
            var timeout = cluster.Options.RequestTimeout + options.MaxWait;
            var received = await cluster
                .RequestAsync<FetchResponse>(broker, use, ApiKey.Fetch, request, stopping, timeout, lane)
                .ConfigureAwait(false);
            response = new SharedResponse(received, fetcher.Memory);
        }
        catch
        {
            session.Restart();
            // The broker may be an unreachable follower, so fall back to the leader.
            fetcher.RunLocked(() => positions.ForEach(position => position.PreferredReplica = -1));
            throw;
        }
        finally
        {
            fetcher.Memory?.EndFetch(broker, request.MaxBytes, response?.RecordBytes ?? 0);
        }

        try
        {
            session.OnResponse(response.Message.ErrorCode, response.Message.SessionId);
            if (response.Message.ErrorCode != ErrorCode.None)
            {
                return HandleSessionError(response.Message.ErrorCode, broker);
            }

            return HandleFetchResponse(session, response, positions);
        }
        finally
        {
            response.Release();
        }
    }

    private FetchRequest CreateFetchRequest(bool isExtra)
    {
        var maxWaitMs = options.MaxWait.TotalMilliseconds;
        if (isExtra)
        {
            maxWaitMs = Math.Ceiling(maxWaitMs / ExtraFetchesPerWait);
        }

        return new FetchRequest
        {
            MaxWaitMs = (int)maxWaitMs,
            MinBytes = options.MinBytes,
            MaxBytes = options.MaxBytes,
            IsolationLevel = options.ReadCommitted ? (sbyte)1 : (sbyte)0,
            RackId = options.Rack ?? "",
        };
    }

    /// <summary>
    /// Returns whether a fetch session error requires a metadata refresh. A session that the broker no longer knows
    /// needs none, and is restarted immediately.
    /// </summary>
    private static bool HandleSessionError(ErrorCode code, int broker) => code switch
    {
        ErrorCode.FetchSessionIdNotFound or ErrorCode.InvalidFetchSessionEpoch => false,
        ErrorCode.FetchSessionTopicIdError or ErrorCode.InconsistentTopicId => true,
        _ => throw new ClientException(code, $"Broker {broker} refuses the fetch: {code}."),
    };

    private bool HandleFetchResponse(FetchSession session, SharedResponse response, List<PartitionPosition> positions)
    {
        var needsMetadata = false;
        var requested = positions.ToDictionary(position => position.Partition);
        var hasProgress = false;
        var partialBatches = new List<(PartitionPosition Position, int Bytes)>();
        foreach (var topic in response.Message.Responses)
        {
            var name = session.GetTopicName(topic);
            foreach (var partition in topic.Partitions)
            {
                if (name is null
                    || !requested.TryGetValue(new TopicPartition(name, partition.PartitionIndex), out var position))
                {
                    continue;
                }

                session.SetEndOffset(position.Partition, GetVisibleEndOffset(partition));
                needsMetadata |= ApplyPartitionState(position, partition);
                if (partition.ErrorCode != ErrorCode.None || partition.Records.IsEmpty)
                {
                    continue;
                }

                if (TryQueueRecords(position, partition, response))
                {
                    hasProgress = true;
                }
                else if (IsPartialBatch(partition.Records.Memory.Span))
                {
                    partialBatches.Add((position, partition.Records.Length));
                }
                else
                {
                    FailWithoutBatch(position, partition.Records.Length);
                }
            }
        }

        if (partialBatches.Count > 0)
        {
            // Some brokers truncate a partition's first batch if it does not fit, and then move the partition to the
            // end of the session as if it had been served. Restart the session, so that such partitions are listed
            // first: a broker never truncates the first batch of a response (KIP-74).
            session.Restart();
            if (!hasProgress)
            {
                FailWithoutBatch(partialBatches[0].Position, partialBatches[0].Bytes);
            }
        }

        foreach (var position in positions.Where(position => position.EndOffset < 0))
        {
            position.EndOffset = session.GetEndOffset(position.Partition);
        }

        return needsMetadata;
    }

    /// <returns>-1 if the partition has an error.</returns>
    private long GetVisibleEndOffset(FetchResponse.PartitionData partition)
    {
        if (partition.ErrorCode != ErrorCode.None)
        {
            return -1;
        }

        return options.ReadCommitted ? partition.LastStableOffset : partition.HighWatermark;
    }

    private static bool IsPartialBatch(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < RecordBatchHeader.Size)
        {
            return true;
        }

        return RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None && header.SizeInBytes > bytes.Length;
    }

    private void FailWithoutBatch(PartitionPosition position, int bytes) =>
        fetcher.FailAfterRecords(position, new UnreadableRecordException(
            ErrorCode.CorruptMessage, position.Partition, position.FetchOffset, position.FetchOffset + 1,
            $"the broker sent {bytes} bytes in which there is no whole batch of the current format."));

    /// <returns>Whether newer metadata may help.</returns>
    private bool ApplyPartitionState(PartitionPosition position, FetchResponse.PartitionData partition)
    {
        // A Milena broker reports the end of a corrupt range, so that the application can seek past it.
        Release05Fetch.ReadOldFields(partition);
        if (partition.DamageEndOffset > position.FetchOffset)
        {
            fetcher.FailAfterRecords(position, new UnreadableRecordException(
                ErrorCode.CorruptMessage, position.Partition, position.FetchOffset, partition.DamageEndOffset,
                $"the records up to offset {partition.DamageEndOffset - 1} are damaged on the broker's disk."));
            return false;
        }

        if (partition.ErrorCode != ErrorCode.None)
        {
            return HandlePartitionError(position, partition.ErrorCode);
        }

        position.EndOffset = GetVisibleEndOffset(partition);
        if (partition.PreferredReadReplica >= 0)
        {
            fetcher.RunLocked(() =>
            {
                var time = cluster.Options.Time;
                position.PreferredReplica = partition.PreferredReadReplica;
                position.PreferredReplicaExpiresAt = time.GetTimestamp()
                    + (long)(cluster.Options.MetadataMaxAge.TotalSeconds * time.TimestampFrequency);
            });
        }

        return false;
    }

    /// <returns>False if the bytes hold no whole batch from the fetch offset on.</returns>
    private bool TryQueueRecords(
        PartitionPosition position, FetchResponse.PartitionData partition, SharedResponse response)
    {
        var batches = partition.Records.Memory;
        var (next, epoch) = FindEndOfCompleteBatches(batches.Span, position.FetchOffset);
        if (next == position.FetchOffset)
        {
            return false;
        }

        response.AddReference();
        var aborted = options.ReadCommitted ? partition.AbortedTransactions : null;
        var fetched = new FetchedRecords(
            position, batches, position.FetchOffset, aborted, options.CheckCrcs, response.Release, fetcher.Memory);
        if (!fetcher.TryAdd(fetched, next, epoch))
        {
            response.Release();
        }

        return true;
    }

    /// <returns>Whether newer metadata may help.</returns>
    private bool HandlePartitionError(PartitionPosition position, ErrorCode code)
    {
        var wasFollower = position.PreferredReplica >= 0;
        fetcher.RunLocked(() => position.PreferredReplica = -1);
        switch (code)
        {
            case ErrorCode.OffsetOutOfRange when wasFollower:
                // The follower may just be lagging, so ask the leader before resetting the offset.
                return false;
            case ErrorCode.OffsetOutOfRange:
                ResetOffset(
                    position, position.FetchOffset, endOffset: null,
                    $"{position.Partition} has no offset {position.FetchOffset}");
                return false;
            case ErrorCode.UnknownServerError:
            case not ErrorCode.CorruptMessage when Errors.IsRetriable(code):
                Rejection(_logger, position.Partition, code);
                return true;
            default:
                fetcher.Fail([position], new ClientException(code, $"{position.Partition} cannot be read: {code}."));
                return false;
        }
    }

    private void ResetOffset(PartitionPosition position, long? offset, long? endOffset, string reason)
    {
        var reset = options.OwnTopics.Contains(position.Partition.Topic) ? OffsetReset.Earliest : options.OffsetReset;
        if (reset.GetLookupTimestamp(cluster.Options.Time.GetUtcNow()) is { } timestamp)
        {
            // A consumer without a group never has a committed offset, so its start is no news.
            var isStartWithoutGroup = committed is null && offset is null;
            Resetting(_logger, isStartWithoutGroup ? LogLevel.Debug : LogLevel.Information, reason, reset);
            fetcher.RunLocked(() => position.InvalidateOffset(timestamp));
        }
        else
        {
            var error = new OffsetLostException(
                position.Partition,
                offset,
                endOffset,
                $"{reason}, and {nameof(ConsumerOptions.OffsetReset)} is {OffsetReset.None}.");
            if (endOffset is null)
            {
                fetcher.FailAfterRecords(position, error);
            }
            else
            {
                // Fail at once: the buffered records may be among those that the truncation has removed.
                fetcher.Fail([position], error);
            }
        }
    }

    /// <returns>The offset after the last whole batch, and the epoch of the leader that wrote it.</returns>
    private static (long Offset, int Epoch) FindEndOfCompleteBatches(ReadOnlySpan<byte> batches, long from)
    {
        var epoch = -1;
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None
            && header.SizeInBytes <= batches.Length)
        {
            from = Math.Max(from, header.NextOffset);
            epoch = header.LeaderEpoch;
            batches = batches[header.SizeInBytes..];
        }

        return (from, epoch);
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "{Partition}: records from offset {EndOffset} on were lost with their leader, this consumer had come to {Offset}")]
    private static partial void Truncated(ILogger logger, TopicPartition partition, long offset, long endOffset);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Partition}: the topic was deleted and made again, and is read from its beginning")]
    private static partial void MadeAgain(ILogger logger, TopicPartition partition);

    [LoggerMessage(Message = "{Reason}, so reading begins at {Reset}")]
    private static partial void Resetting(ILogger logger, LogLevel level, string reason, OffsetReset reset);

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Partition} is asked for again: {Code}")]
    private static partial void Rejection(ILogger logger, TopicPartition partition, ErrorCode code);
}
