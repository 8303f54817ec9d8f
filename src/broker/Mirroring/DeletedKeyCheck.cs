using System.IO.Hashing;
using Milena.Client;
using Milena.Model;
using Milena.Storage;

namespace Milena.Mirroring;

/// <summary>
/// Finds out whether compaction at the source hides a difference between the logs: a tombstone or marker that was never copied, or lost records.
/// </summary>
/// <remarks>
/// Kafka does not tell what its cleaner has removed. But a record goes only for a later one, so each key's value here must be there too, or a
/// later record of that key. The check reads both logs, and is the only part of a mirror that decodes all records.
/// </remarks>
internal sealed class DeletedKeyCheck(MirrorSource source, ClusterLink cluster, MirroredPartition partition)
{
    /// <summary>About 100 MB. A log with more keys is checked in several passes.</summary>
    private const int MaxKeys = 1_500_000;

    /// <summary>A result holds this many times as long as the check took, so that checks take a small part of the time.</summary>
    private const int TrustPerCheck = 10;

    private const int MaxEmptyResponses = 20;

    public static readonly TimeSpan ShortestTrust = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LongPoll = TimeSpan.FromMilliseconds(500);

    private readonly SourceConnection _connection = new(source, cluster, partition.Leader.Broker, ConnectionUse.ExtraFetching);
    private readonly Log _log = partition.Replica.Log;
    private readonly long _end = partition.Replica.Log.LogEndOffset;

    /// <summary>The hashes of the keys whose value here was not seen at the source yet, with offset and hash of that value.</summary>
    private readonly Dictionary<ulong, (long Offset, ulong Value)> _keys = [];

    /// <summary>The transactions that are open here, by producer id.</summary>
    private readonly Dictionary<long, ProducerDescription> _open =
        partition.Replica.Log.DescribeProducers().Where(producer => producer.TransactionFirstOffset >= 0)
            .ToDictionary(producer => producer.ProducerId);

    /// <summary>The producers whose open transaction the source is known to continue or end; false for those that it is known not to.</summary>
    private readonly Dictionary<long, bool> _isContinued = [];

    /// <summary>The source's last batch that begins below the end here. If the source has lost records and has others, this is one of them.</summary>
    private byte[]? _lastBatch;
    private long _sourceStart;

    /// <summary>Gives the partition back to its source, to be followed or stopped. After an exception the caller must do that.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var began = source.Time.GetTimestamp();
        try
        {
            for (var (pass, passes) = (0u, 1u); pass < passes && _keys.Count == 0 && !partition.IsEnded; pass++)
            {
                while (!TryReadKeys(pass, passes, cancellation))
                {
                    pass = 0;
                    passes = passes * 4;
                }

                await CrossOutAsync(cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            await _connection.CloseAsync().ConfigureAwait(false);
        }

        if (partition.IsEnded)
        {
            return;
        }

        const string Away = "while the mirror was behind for longer than delete.retention.ms";
        if (RecordBatchHeader.TryRead(_lastBatch, out var last) == ErrorCode.None
            && (last.NextOffset > _end || !Histories.Agree(_log, _lastBatch, partition.FirstEpoch)))
        {
            source.Stop(partition, $"The source has lost records that are here: it has others at offset {last.BaseOffset}.");
        }
        else if (_keys.Count > 0)
        {
            source.Stop(
                partition,
                $"The source lacks keys that have a value here, such as that of offset {_keys.Values.Min(key => key.Offset)}. "
                + $"It has lost them, or removed their tombstones {Away}.");
        }
        else if (_open.Values.Where(MayHaveLostMarker).Select(producer => producer.TransactionFirstOffset).ToList() is [var first, ..])
        {
            source.Stop(partition, $"The source has removed the transaction that begins at offset {first}, and perhaps its marker, {Away}.");
        }
        else
        {
            partition.KeysAreSafe = (source.Time.GetTimestamp(), ShortestTrust + (TrustPerCheck * source.Time.GetElapsedTime(began)));
            partition.CheckedEnd = _end;
            source.Locate(partition, TimeSpan.Zero);
        }
    }

    private bool MayHaveLostMarker(ProducerDescription open) =>
        !_isContinued.GetValueOrDefault(open.ProducerId)
        && source.Time.GetUtcNow().ToUnixTimeMilliseconds() - open.LastTimestamp >= _log.Settings.DeleteRetentionMs;

    /// <summary>Reads one share of the keys whose last committed record here has a value.</summary>
    /// <returns>False if the share is too large.</returns>
    private bool TryReadKeys(uint pass, uint passes, CancellationToken cancellation)
    {
        var start = _log.LogStartOffset;
        var aborted = _log.AbortedTransactions(start, _end)
            .ToLookup(transaction => transaction.ProducerId, transaction => (transaction.FirstOffset, transaction.LastOffset));
        var isTooLarge = false;
        var batch = -1L;
        var isCommitted = false;
        _keys.Clear();
        LogReplay.Run(_log, start, _end, (in header, in record) =>
        {
            if (header.BaseOffset != batch)
            {
                cancellation.ThrowIfCancellationRequested();
                batch = header.BaseOffset;
                isCommitted = !header.IsTransactional
                    || !((_open.TryGetValue(header.ProducerId, out var open) && open.TransactionFirstOffset <= batch)
                        || aborted[header.ProducerId].Any(entry => entry.FirstOffset <= batch && batch < entry.LastOffset));
            }

            if (isCommitted && record.HasKey && !isTooLarge && XxHash3.HashToUInt64(record.Key) is var key && key % passes == pass)
            {
                if (record.HasValue)
                {
                    _keys[key] = (batch + record.OffsetDelta, XxHash3.HashToUInt64(record.Value));
                }
                else
                {
                    _keys.Remove(key);
                }

                isTooLarge = _keys.Count > MaxKeys;
            }
        });
        return !isTooLarge;
    }

    /// <summary>Reads the source up to its end at the last response, because its cleaner may meanwhile replace a record by a later one.</summary>
    private async Task CrossOutAsync(CancellationToken cancellation)
    {
        var offset = _log.LogStartOffset;
        var emptyResponses = 0;
        while ((offset < _end || _keys.Count > 0 || _isContinued.Count < _open.Count) && !partition.IsEnded)
        {
            await _connection.WaitForQuotaAsync(cancellation).ConfigureAwait(false);
            using var response = await _connection.FetchAsync([(partition, offset)], LongPoll, cancellation).ConfigureAwait(false);
            var data = response.Message.Responses.SelectMany(topic => topic.Partitions).FirstOrDefault();
            if (data?.ErrorCode == ErrorCode.OffsetOutOfRange
                && (await _connection.StartsAsync([partition], cancellation).ConfigureAwait(false)).SelectMany(found => found).FirstOrDefault()
                    is { ErrorCode: ErrorCode.None } start && start.Offset > offset)
            {
                offset = _sourceStart = start.Offset;
                continue;
            }

            if (data is { ErrorCode: not ErrorCode.None })
            {
                throw new IOException($"The source responds with {data.ErrorCode}.");
            }

            var next = data is null ? offset : CrossOut(data.Records.Memory.Span, offset);
            emptyResponses = next == offset ? emptyResponses + 1 : 0;
            offset = next;
            _sourceStart = Math.Max(_sourceStart, data?.LogStartOffset ?? 0);
            if (offset >= data?.HighWatermark && offset >= _end)
            {
                break;
            }

            if (emptyResponses > MaxEmptyResponses)
            {
                throw new IOException($"The source sends nothing for offset {offset}.");
            }
        }

        // The log here drops what the source's retention has deleted, as soon as it follows again.
        foreach (var (key, _) in _keys.Where(key => key.Value.Offset < _sourceStart).ToList())
        {
            _keys.Remove(key);
        }
    }

    private long CrossOut(ReadOnlySpan<byte> batches, long from)
    {
        var last = ReadOnlySpan<byte>.Empty;
        for (var rest = batches;
            RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length && header.BaseOffset < _end;
            rest = rest[header.SizeInBytes..])
        {
            last = rest[..header.SizeInBytes];
        }

        _lastBatch = last.IsEmpty ? _lastBatch : last.ToArray();
        return LogReplay.Run(batches, from, CrossOut, (in header, in _) => TrackTransaction(header, isContinued: true));
    }

    private void CrossOut(in RecordBatchHeader header, in RecordView record)
    {
        var key = XxHash3.HashToUInt64(record.Key);
        var offset = header.BaseOffset + record.OffsetDelta;
        if (_keys.TryGetValue(key, out var ours)
            && (offset > ours.Offset || (offset == ours.Offset && XxHash3.HashToUInt64(record.Value) == ours.Value)))
        {
            _keys.Remove(key);
        }

        // A marker stays as long as a record of its transaction. A record beyond the end here may belong to the producer's next one.
        TrackTransaction(header, isContinued: header.BaseOffset < _end);
    }

    private void TrackTransaction(in RecordBatchHeader header, bool isContinued)
    {
        if (header.IsTransactional && _open.TryGetValue(header.ProducerId, out var open) && header.BaseOffset >= open.TransactionFirstOffset)
        {
            _isContinued.TryAdd(header.ProducerId, isContinued);
        }
    }
}
