using System.IO.Hashing;
using Milena.Client;
using Milena.Model;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>
/// Finds out whether compaction at the source hides a difference between the logs: a tombstone or marker that was never
/// copied, or lost records.
/// </summary>
/// <remarks>
/// Kafka does not report what its cleaner has removed. But compaction removes a record only if a later one has the same
/// key, so the source must hold each key's local value, or a later record of that key. The check reads both logs, and
/// is the only part of a mirror that decodes all records.
/// </remarks>
internal sealed class DeletedKeyCheck(MirrorSource source, ClusterLink cluster, MirroredPartition partition)
{
    /// <summary>About 100 MB. A log with more keys is checked in several passes.</summary>
    private const int MaxKeys = 1_500_000;

    /// <summary>The number of passes is multiplied by this when a pass has too many keys.</summary>
    private const uint PassGrowthFactor = 4;

    /// <summary>
    /// A result stays valid for this multiple of the check's duration, which limits the share of time spent checking.
    /// </summary>
    private const int ResultLifetimeFactor = 10;

    private const int MaxEmptyResponses = 20;

    public static readonly TimeSpan MinResultLifetime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LongPoll = TimeSpan.FromMilliseconds(500);

    private readonly SourceConnection _connection =
        new(source, cluster, partition.Leader.Broker, ConnectionUse.ExtraFetching);
    private readonly Log _log = partition.Replica.Log;
    private readonly long _localEndOffset = partition.Replica.Log.LogEndOffset;

    /// <summary>
    /// The keys whose local value has not been found at the source yet: key hash to offset and value hash.
    /// </summary>
    private readonly Dictionary<ulong, (long Offset, ulong Value)> _unmatchedKeys = [];

    /// <summary>The transactions that are open in the local log, by producer id.</summary>
    private readonly Dictionary<long, ProducerDescription> _openTransactions =
        partition.Replica.Log.DescribeProducers().Where(producer => producer.TransactionFirstOffset >= 0)
            .ToDictionary(producer => producer.ProducerId);

    /// <summary>
    /// By producer id, whether the source continues or ends the open transaction; absent while unknown.
    /// </summary>
    private readonly Dictionary<long, bool> _isContinuedAtSource = [];

    /// <summary>The source's last batch that begins below the local log end offset.</summary>
    /// <remarks>If the source has lost records and written others at their offsets, this batch shows it.</remarks>
    private byte[]? _lastSourceBatch;
    private long _sourceStartOffset;

    /// <summary>
    /// Runs the check, then returns the partition to its <see cref="MirrorSource"/>, which resumes or stops mirroring.
    /// If this method throws, the caller must return the partition.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var startedAt = source.Time.GetTimestamp();
        try
        {
            await CompareKeysAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            await _connection.CloseAsync().ConfigureAwait(false);
        }

        if (partition.IsEnded)
        {
            return;
        }

        if (FindDivergence() is { } reason)
        {
            source.StopFollowing(partition, reason);
            return;
        }

        var finishedAt = source.Time.GetTimestamp();
        var resultLifetime = MinResultLifetime + (ResultLifetimeFactor * source.Time.GetElapsedTime(startedAt));
        partition.TombstoneSafetyWindow = (finishedAt, resultLifetime);
        partition.KeyCheckEndOffset = _localEndOffset;
        source.ScheduleLeaderLookup(partition, TimeSpan.Zero);
    }

    /// <summary>
    /// Compares one share of the keys in each pass, and stops after a pass that leaves keys unmatched.
    /// </summary>
    private async Task CompareKeysAsync(CancellationToken cancellation)
    {
        var passes = 1u;
        for (var pass = 0u; pass < passes && _unmatchedKeys.Count == 0 && !partition.IsEnded; pass++)
        {
            while (!TryReadLocalKeys(pass, passes, cancellation))
            {
                pass = 0;
                passes *= PassGrowthFactor;
            }

            await MatchAgainstSourceAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <returns>How the logs differ, in words for the operator; null if they agree.</returns>
    private string? FindDivergence()
    {
        const string WhileBehind = "while the mirror was behind for longer than delete.retention.ms";
        if (RecordBatchHeader.TryRead(_lastSourceBatch, out var lastHeader) == ErrorCode.None)
        {
            if (lastHeader.NextOffset > _localEndOffset
                || !Histories.Agree(_log, _lastSourceBatch, partition.FirstEpoch))
            {
                return $"The source has lost records that are here: it has others at offset {lastHeader.BaseOffset}.";
            }
        }

        if (_unmatchedKeys.Count > 0)
        {
            var firstUnmatchedOffset = _unmatchedKeys.Values.Min(key => key.Offset);
            return $"The source lacks keys that have a value here, such as that of offset {firstUnmatchedOffset}. "
                + $"It has lost them, or removed their tombstones {WhileBehind}.";
        }

        foreach (var producer in _openTransactions.Values)
        {
            if (MayHaveLostMarker(producer))
            {
                return $"The source has removed the transaction that begins at offset {producer.TransactionFirstOffset}, "
                    + $"and perhaps its marker, {WhileBehind}.";
            }
        }

        return null;
    }

    private bool MayHaveLostMarker(ProducerDescription producer) =>
        !_isContinuedAtSource.GetValueOrDefault(producer.ProducerId)
        && source.Time.GetUtcNow().ToUnixTimeMilliseconds() - producer.LastTimestamp >= _log.Settings.DeleteRetentionMs;

    /// <summary>Collects this pass's share of the keys whose last committed local record is not a tombstone.</summary>
    /// <returns>False if the share exceeds <see cref="MaxKeys"/>.</returns>
    private bool TryReadLocalKeys(uint pass, uint passes, CancellationToken cancellation)
    {
        var start = _log.LogStartOffset;
        var aborted = _log.AbortedTransactions(start, _localEndOffset)
            .ToLookup(
                transaction => transaction.ProducerId,
                transaction => (transaction.FirstOffset, transaction.LastOffset));
        var isTooLarge = false;
        var batchOffset = -1L;
        var isCommitted = false;
        _unmatchedKeys.Clear();
        LogReplay.Run(_log, start, _localEndOffset, (in header, in record) =>
        {
            if (header.BaseOffset != batchOffset)
            {
                cancellation.ThrowIfCancellationRequested();
                batchOffset = header.BaseOffset;
                isCommitted = !header.IsTransactional || IsInCommittedTransaction(header.ProducerId);
            }

            if (!isCommitted || !record.HasKey || isTooLarge)
            {
                return;
            }

            var keyHash = XxHash3.HashToUInt64(record.Key);
            if (keyHash % passes != pass)
            {
                return;
            }

            if (record.HasValue)
            {
                _unmatchedKeys[keyHash] = (batchOffset + record.OffsetDelta, XxHash3.HashToUInt64(record.Value));
            }
            else
            {
                _unmatchedKeys.Remove(keyHash);
            }

            isTooLarge = _unmatchedKeys.Count > MaxKeys;
        });
        return !isTooLarge;

        bool IsInCommittedTransaction(long producerId)
        {
            if (_openTransactions.TryGetValue(producerId, out var producer)
                && producer.TransactionFirstOffset <= batchOffset)
            {
                return false;
            }

            return !aborted[producerId].Any(
                range => range.FirstOffset <= batchOffset && batchOffset < range.LastOffset);
        }
    }

    /// <summary>
    /// Matches the collected keys against the source's log. Reads up to the high watermark of the latest response,
    /// because the source's cleaner may meanwhile remove a record in favor of a newer one.
    /// </summary>
    private async Task MatchAgainstSourceAsync(CancellationToken cancellation)
    {
        var offset = _log.LogStartOffset;
        var emptyResponses = 0;
        while (HasMoreToMatch(offset) && !partition.IsEnded)
        {
            await _connection.WaitForQuotaAsync(cancellation).ConfigureAwait(false);
            using var response =
                await _connection.FetchAsync([(partition, offset)], LongPoll, cancellation).ConfigureAwait(false);
            var data = response.Message.Responses.SelectMany(topic => topic.Partitions).FirstOrDefault();
            if (data?.ErrorCode == ErrorCode.OffsetOutOfRange)
            {
                var starts = await _connection.ListStartOffsetsAsync([partition], cancellation).ConfigureAwait(false);
                var start = starts.SelectMany(results => results).FirstOrDefault();
                if (start is { ErrorCode: ErrorCode.None } && start.Offset > offset)
                {
                    _sourceStartOffset = start.Offset;
                    offset = start.Offset;
                    continue;
                }
            }

            if (data is { ErrorCode: not ErrorCode.None })
            {
                throw new IOException($"The source responds with {data.ErrorCode}.");
            }

            var nextOffset = data is null ? offset : MatchBatches(data.Records.Memory.Span, offset);
            emptyResponses = nextOffset == offset ? emptyResponses + 1 : 0;
            offset = nextOffset;
            _sourceStartOffset = Math.Max(_sourceStartOffset, data?.LogStartOffset ?? 0);
            if (data is not null && offset >= data.HighWatermark && offset >= _localEndOffset)
            {
                break;
            }

            if (emptyResponses > MaxEmptyResponses)
            {
                throw new IOException($"The source sends nothing for offset {offset}.");
            }
        }

        // Ignore records that the source's retention has deleted: the local log drops them too when mirroring resumes.
        foreach (var (key, _) in _unmatchedKeys.Where(key => key.Value.Offset < _sourceStartOffset).ToList())
        {
            _unmatchedKeys.Remove(key);
        }
    }

    private bool HasMoreToMatch(long offset) =>
        offset < _localEndOffset || _unmatchedKeys.Count > 0 || _isContinuedAtSource.Count < _openTransactions.Count;

    /// <returns>The offset to fetch next.</returns>
    private long MatchBatches(ReadOnlySpan<byte> batches, long from)
    {
        RememberLastSourceBatch(batches);
        return LogReplay.Run(
            batches, from, MatchRecord, (in header, in _) => TrackTransaction(header, isContinued: true));
    }

    private void RememberLastSourceBatch(ReadOnlySpan<byte> batches)
    {
        var lastBatch = ReadOnlySpan<byte>.Empty;
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.SizeInBytes > batches.Length || header.BaseOffset >= _localEndOffset)
            {
                break;
            }

            lastBatch = batches[..header.SizeInBytes];
            batches = batches[header.SizeInBytes..];
        }

        if (!lastBatch.IsEmpty)
        {
            _lastSourceBatch = lastBatch.ToArray();
        }
    }

    private void MatchRecord(in RecordBatchHeader header, in RecordView record)
    {
        var key = XxHash3.HashToUInt64(record.Key);
        var offset = header.BaseOffset + record.OffsetDelta;
        if (_unmatchedKeys.TryGetValue(key, out var local))
        {
            var isSameRecord = offset == local.Offset && XxHash3.HashToUInt64(record.Value) == local.Value;
            if (isSameRecord || offset > local.Offset)
            {
                _unmatchedKeys.Remove(key);
            }
        }

        // Compaction keeps a transaction's marker while any record of the transaction remains. A record beyond the
        // local log end proves nothing, because it may belong to the producer's next transaction.
        TrackTransaction(header, isContinued: header.BaseOffset < _localEndOffset);
    }

    private void TrackTransaction(in RecordBatchHeader header, bool isContinued)
    {
        if (header.IsTransactional
            && _openTransactions.TryGetValue(header.ProducerId, out var open)
            && header.BaseOffset >= open.TransactionFirstOffset)
        {
            _isContinuedAtSource.TryAdd(header.ProducerId, isContinued);
        }
    }
}
