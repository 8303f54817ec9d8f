using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// The last batches that a mirror copied before a cutover. Their producers may have got no response from the source,
/// and then send them again here.
/// </summary>
/// <remarks>
/// The log keeps no state of the source's producers, because a local one may have the same id. So a batch counts as
/// resent only if it has the same CRC, which covers its timestamps and records. The batches are read on first use.
/// </remarks>
internal sealed class CutoverBatches(
    LogFolder folder, LogSegments segments, LogOffsets offsets, LeaderEpochs epochs, ProducerStates producers)
{
    /// <summary>Enough for five batches of the default maximum size.</summary>
    private const int TailBytes = 5 << 20;

    /// <summary>This long after the last mirrored batch, a reopened log reads no tail.</summary>
    private const long RetryWindowMs = 24 * 60 * 60 * 1000;

    private Dictionary<long, RecordBatchHeader[]> _batchesByProducer = [];
    private (int OwnFromEpoch, int Truncations) _loadedFor;

    /// <summary>Whether a batch can be appended without <see cref="FindOriginal"/>. Reads no file.</summary>
    public bool IsSurelyNew(in RecordBatchHeader header) =>
        producers.OwnFromEpoch == 0 || (IsLoaded && FindMirroredBatches(header.ProducerId).Length == 0);

    /// <returns>Null unless the log has this very batch from the source.</returns>
    /// <exception cref="LogIOException">The log cannot be read.</exception>
    public RecordBatchHeader? FindOriginal(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (!IsLoaded)
        {
            LoadBatches();
        }

        foreach (var mirrored in FindMirroredBatches(header.ProducerId))
        {
            if (mirrored.BaseSequence == header.BaseSequence && HasSameCrc(mirrored, header, batch))
            {
                return mirrored;
            }
        }

        return null;
    }

    private bool IsLoaded => _loadedFor == (producers.OwnFromEpoch, segments.Truncations);

    private static bool HasSameCrc(in RecordBatchHeader mirrored, in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (mirrored.TimestampType != TimestampType.LogAppendTime)
        {
            return mirrored.Crc == header.Crc;
        }

        // Each leader puts its own time into the batch, so compare with the time of the source's leader.
        var restamped = batch.ToArray();
        RecordBatchHeader.StampLogAppendTime(restamped, mirrored.MaxTimestamp);
        return mirrored.Crc == RecordBatchHeader.ComputeCrc(restamped);
    }

    private RecordBatchHeader[] FindMirroredBatches(long producerId)
    {
        if (!_batchesByProducer.TryGetValue(producerId, out var batches))
        {
            return [];
        }

        // Once the producer has written here, its sequences decide.
        if (producers.Producers.ContainsKey(producerId))
        {
            _batchesByProducer.Remove(producerId);
            return [];
        }

        return batches;
    }

    private void LoadBatches()
    {
        var ownStarts = epochs.Starts.Where(start => start.Epoch >= producers.OwnFromEpoch);
        var cutoverOffset = ownStarts.Select(start => start.StartOffset).FirstOrDefault(offsets.End);
        var headers = MayBeResent(cutoverOffset) ? ReadHeadersBelow(cutoverOffset, TailBytes) : [];
        _batchesByProducer = headers.Where(batch => batch is { HasProducerId: true, IsTransactional: false })
            .GroupBy(batch => batch.ProducerId)
            .ToDictionary(group => group.Key, group => group.TakeLast(ProducerState.RememberedBatches).ToArray());
        _loadedFor = (producers.OwnFromEpoch, segments.Truncations);
    }

    private bool MayBeResent(long cutoverOffset)
    {
        // Producers can give new records old timestamps, so the time of their file counts too.
        var oldestMs = folder.Environment.NowMs - RetryWindowMs;
        return ReadHeadersBelow(cutoverOffset, tailBytes: 1).Exists(batch => batch.MaxTimestamp > oldestMs)
            || IsTailWrittenAfter(cutoverOffset, DateTimeOffset.FromUnixTimeMilliseconds(oldestMs));
    }

    private bool IsTailWrittenAfter(long cutoverOffset, DateTimeOffset time)
    {
        try
        {
            lock (segments.Lock)
            {
                var tail = segments.All.LastOrDefault(segment => segment.BaseOffset < cutoverOffset);

                // A file that was closed meanwhile has no stamp, and may be recent.
                return tail?.File.ReadStamp() is not { } stamp || stamp.WrittenAt > time.UtcTicks;
            }
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw folder.Fail(error);
        }
    }

    private List<RecordBatchHeader> ReadHeadersBelow(long offset, int tailBytes)
    {
        var headers = new List<RecordBatchHeader>();
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        try
        {
            // The lock keeps a cleaner from replacing the segments.
            lock (segments.Lock)
            {
                foreach (var (segment, position) in EarlierBatches.FindTailSegments(segments.All, offset, tailBytes))
                {
                    var scanner = new BatchScanner(segment.File, position, segment.Size, buffer);
                    while (scanner.MoveNext() && scanner.Header.BaseOffset < offset)
                    {
                        headers.Add(scanner.Header);
                    }
                }
            }
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw folder.Fail(error);
        }

        return headers;
    }
}
