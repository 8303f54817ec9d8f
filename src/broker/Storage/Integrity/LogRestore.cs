using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// Writes replacements for sealed segments, from their intact batches and from batches that the caller gets from
/// another replica.
/// </summary>
/// <remarks>
/// The log is unchanged until <see cref="LogRepair.TryInstall"/>, so a failed repair costs no record. All indexes are
/// computed from the batches. Every method blocks on the disk, and may run concurrently with the log's writer.
/// </remarks>
public sealed class LogRestore : IDisposable
{
    private readonly Log _log;
    private readonly ImmutableArray<SegmentBounds> _oldSegments;
    private readonly bool _keepsIntactBatches;
    private readonly ProducerStates _producers;
    private readonly PooledBytes _writeBuffer = new(1 << 16);
    private readonly List<CleanedSegment> _newSegments = [];
    private readonly List<AbortedTransaction> _abortedTransactions = [];
    private readonly List<EpochStart> _epochs = [];
    private readonly Dictionary<long, byte[]> _snapshots = [];
    private readonly IEnumerator<long> _missingRangeEnds;
    private SegmentBounds _currentOldSegment;
    private CleanedSegment? _target;

    /// <summary>The offset after the last batch written.</summary>
    private long _endOffset;

    /// <param name="old">Consecutive segments that the caller has acquired. This object releases them.</param>
    /// <param name="producers">The producer state at the start of the first segment.</param>
    internal LogRestore(
        Log log, ImmutableArray<SegmentBounds> old, bool keepsIntactBatches, ProducerStates producers, int truncations)
    {
        _log = log;
        _oldSegments = old;
        _keepsIntactBatches = keepsIntactBatches;
        _producers = producers;
        Truncations = truncations;
        _missingRangeEnds = CopyIntactBatches().GetEnumerator();
    }

    /// <summary>The first offset that <see cref="Add"/> has to supply.</summary>
    public long MissingFrom { get; private set; }

    /// <summary>Where the missing records end. Exclusive.</summary>
    public long MissingTo => _missingRangeEnds.Current;

    /// <summary>Whether records came from another replica.</summary>
    public bool HasCopied { get; private set; }

    /// <summary>The ranges that <see cref="SkipMissingRange"/> has left out.</summary>
    public ImmutableArray<DamagedRange> LostRanges { get; private set; } = [];

    internal int Truncations { get; }
    internal Segment[] OldSegments => [.. _oldSegments.Select(bounds => bounds.Segment)];
    internal Segment[] NewSegments => [.. _newSegments.Select(segment => segment.Segment)];
    internal long EndOffset => _oldSegments[^1].EndOffset;
    internal IReadOnlyList<EpochStart> Epochs => _epochs;

    /// <summary>The producers' state at the end of each new segment, as in a snapshot file.</summary>
    internal IReadOnlyDictionary<long, byte[]> Snapshots => _snapshots;

    /// <summary>Copies intact batches up to the next range that is missing.</summary>
    /// <returns>False when the new segments are complete and durable.</returns>
    public bool CopyUntilNextMissingRange() => _missingRangeEnds.MoveNext();

    /// <summary>
    /// Takes another replica's batches from <see cref="MissingFrom"/> on. What lies after the missing range is ignored.
    /// </summary>
    /// <param name="commonEndOffset">The offset below which both logs have the same history.</param>
    /// <returns>False if the bytes hold nothing that continues this log.</returns>
    public bool Add(ReadOnlySpan<byte> batches, long commonEndOffset)
    {
        var previousMissingFrom = MissingFrom;
        while (MissingFrom < MissingTo && RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None
            && header.SizeInBytes <= batches.Length)
        {
            var batch = batches[..header.SizeInBytes];
            if (RecordBatchHeader.ComputeCrc(batch) != header.Crc || header.NextOffset <= MissingFrom)
            {
                break;
            }

            var startsInMissingRange = header.BaseOffset < MissingTo;
            var nextOffset = startsInMissingRange
                ? Math.Min(header.NextOffset, _currentOldSegment.EndOffset)
                : MissingTo;
            if (nextOffset > commonEndOffset)
            {
                break;
            }

            if (startsInMissingRange)
            {
                if (FitsCurrentSegment(header))
                {
                    AppendBatch(header, batch);
                }
                else if (header.RecordCount > 0)
                {
                    break;
                }
            }

            MissingFrom = nextOffset;
            HasCopied = true;
            batches = batches[header.SizeInBytes..];
        }
        return MissingFrom > previousMissingFrom;
    }

    /// <summary>
    /// Leaves the missing range out, as a gap in the offsets. Only its transaction markers are written again.
    /// </summary>
    public void SkipMissingRange()
    {
        var markers = LostMarkers.Reconstruct(_log, _producers, Math.Max(MissingFrom, _endOffset), MissingTo);
        var openProducerIds = _producers.Producers.Values
            .Where(producer => producer.InTransaction)
            .Select(producer => producer.ProducerId);
        var producerList = string.Join(", ", openProducerIds);
        var reason = $"damage in {Path.GetFileName(_currentOldSegment.Segment.Path)}";
        if (markers is null && producerList.Length > 0)
        {
            reason += $"; the outcome of a transaction may be lost with them, for the producers {producerList}";
        }

        LostRanges = LostRanges.Add(new DamagedRange(MissingFrom, MissingTo, reason));
        foreach (var (offset, (producerId, type)) in markers ?? [])
        {
            AppendTransactionMarker(offset, producerId, type);
        }

        MissingFrom = MissingTo;
    }

    /// <summary>Deletes the new files unless they were installed.</summary>
    public void Dispose()
    {
        _missingRangeEnds.Dispose();
        foreach (var bounds in _oldSegments)
        {
            _log.Segments.Release(bounds.Segment);
        }

        _writeBuffer.Dispose();
        foreach (var segment in _newSegments)
        {
            segment.Dispose();
        }
    }

    private bool FitsCurrentSegment(in RecordBatchHeader header)
    {
        // A log whose start lies inside a batch holds the whole batch.
        var beginsLog = _newSegments.Count == 0 && header.BaseOffset < _log.LogStartOffset;
        var hasValidStart = header.BaseOffset >= _endOffset || beginsLog;
        return hasValidStart && header.NextOffset <= _currentOldSegment.EndOffset;
    }

    private void AppendTransactionMarker(long offset, long producerId, ControlRecordType type)
    {
        var producer = _producers.Producers.GetValueOrDefault(producerId);
        var coordinatorEpoch = Math.Max(0, producer?.CoordinatorEpoch ?? 0);
        var timestamp = producer?.LastTimestamp ?? 0;
        var producerEpoch = producer?.Epoch ?? 0;

        var marker = new EndTransactionMarker(type, coordinatorEpoch);
        var batch = RecordBatchBuilder.BuildMarker(marker, timestamp, producerId, producerEpoch, offset);
        RecordBatchHeader.SetLeaderEpoch(batch, GetLeaderEpochAt(offset));
        AppendBatch(batch);
    }

    /// <summary>Copies the intact batches, and pauses at each missing range.</summary>
    /// <returns>The end offset of each missing range, repeated until the caller has filled or skipped it.</returns>
    private IEnumerable<long> CopyIntactBatches()
    {
        foreach (var bounds in _oldSegments)
        {
            _currentOldSegment = bounds;
            _endOffset = bounds.Segment.BaseOffset;
            MissingFrom = Math.Max(_endOffset, _log.LogStartOffset);
            using var reader = new BatchReader(bounds, _log.LeaderEpochs);
            var isComplete = false;
            while (_keepsIntactBatches)
            {
                var overlaps = CopyUntilFaultOrOverlap(reader);
                isComplete = !overlaps && reader.Fault is null;
                if (reader.Fault is null)
                {
                    break;
                }

                var damageEndOffset = reader.SkipDamage().To;
                while (MissingFrom < damageEndOffset)
                {
                    yield return damageEndOffset;
                }
            }
            while (!isComplete && MissingFrom < bounds.EndOffset)
            {
                yield return bounds.EndOffset;
            }

            if (_endOffset < bounds.EndOffset)
            {
                AppendEmptyBatch(bounds.EndOffset - 1);
            }

            FinishTargetSegment();
        }
    }

    /// <returns>True if it stopped at a batch that overlaps those of the other replica.</returns>
    private bool CopyUntilFaultOrOverlap(BatchReader reader)
    {
        while (reader.MoveNext())
        {
            if (reader.Header.BaseOffset < _endOffset)
            {
                return true;
            }

            AppendBatch(reader.Header, reader.Batch);
            MissingFrom = Math.Max(MissingFrom, _endOffset);
        }
        return false;
    }

    /// <summary>Pads a segment, because one that does not end where the next begins counts as damaged.</summary>
    private void AppendEmptyBatch(long offset) =>
        AppendBatch(EmptyBatch.Create(offset, offsets: 1, GetLeaderEpochAt(offset)));

    private int GetLeaderEpochAt(long offset)
    {
        var epochInLog = _log.LeaderEpochs.EpochOf(offset) ?? 0;
        var lastWrittenEpoch = _epochs.Count > 0 ? _epochs[^1].Epoch : 0;
        return Math.Max(epochInLog, lastWrittenEpoch);
    }

    private void AppendBatch(byte[] batch)
    {
        _ = RecordBatchHeader.TryRead(batch, out var header);
        AppendBatch(header, batch);
    }

    private void AppendBatch(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        var settings = _log.Settings;
        // The missing range may be several deleted segments.
        var maxBytes = Math.Max(settings.SegmentBytes, _currentOldSegment.Size);
        if (_target is not null)
        {
            var isFull = (long)_target.Size + batch.Length > maxBytes;
            if (isFull || !_target.Segment.CanHold(header.LastOffset))
            {
                FinishTargetSegment();
            }
        }

        if (_target is null)
        {
            var fitsRelativeOffset = header.LastOffset - _endOffset <= int.MaxValue;
            var baseOffset = fitsRelativeOffset ? Math.Min(_endOffset, header.BaseOffset) : header.BaseOffset;
            _target = new CleanedSegment(
                _log.Environment,
                _currentOldSegment.Segment,
                settings.IndexIntervalBytes,
                _writeBuffer,
                throttle: null,
                baseOffset);
            _newSegments.Add(_target);
        }
        _target.Append(batch);
        _endOffset = header.NextOffset;
        if (_epochs.Count == 0 || header.LeaderEpoch > _epochs[^1].Epoch)
        {
            _epochs.Add(new EpochStart(header.LeaderEpoch, header.BaseOffset));
        }

        UpdateProducerState(header, batch);
    }

    private void UpdateProducerState(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        EndTransactionMarker? marker = null;
        if (header.IsControl && EndTransactionMarker.TryRead(batch, out var parsedMarker))
        {
            marker = parsedMarker;
        }

        var completedTransaction = _producers.Apply(header, marker);
        if (completedTransaction is { Aborted: true } aborted)
        {
            var lastStableOffset = _producers.LastStableOffset(aborted);
            _abortedTransactions.Add(
                new AbortedTransaction(aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, lastStableOffset));
        }
    }

    private void FinishTargetSegment()
    {
        var target = _target!;

        // If batches were left out, an intact old index lists the aborted transactions more reliably than a replay.
        IEnumerable<AbortedTransaction> aborted = _abortedTransactions;
        if (!LostRanges.IsEmpty && _currentOldSegment.Segment.Transactions.Verify())
        {
            aborted = _currentOldSegment.Segment.Transactions.Entries();
        }

        foreach (var transaction in aborted.Where(
            entry => entry.LastOffset >= target.Segment.BaseOffset && entry.LastOffset < _endOffset))
        {
            target.Append(transaction);
        }
        _abortedTransactions.Clear();
        target.Finish();
        _target = null;
        if (LostRanges.IsEmpty)
        {
            _snapshots[_endOffset] = ProducerSnapshot.Write(_producers.Producers.Values);
        }
    }
}
