using System.IO.Hashing;
using Milena.Model;

namespace Milena.Storage;

public sealed partial class Log
{
    /// <summary>
    /// A value for the <c>entry</c> of <see cref="Append"/>: the caller guarantees that the transaction is open, so it is not checked.
    /// </summary>
    public const long AnyTransaction = -2;

    /// <summary>
    /// A value for the <c>entry</c> of <see cref="Append"/>: the marker ends a transaction with an earlier producer epoch than the
    /// marker's own (KIP-890).
    /// </summary>
    /// <remarks>
    /// If a transaction with the marker's own epoch is open, that is the next transaction. The marker is then a late duplicate, and is refused.
    /// </remarks>
    public const long EarlierEpoch = -3;

    /// <summary>Appends one validated batch as the partition's leader, stamping its base offset and leader epoch in place.</summary>
    /// <remarks>One write and a fixed amount of work, regardless of the number of records; no fsync. The caller must check the CRC.</remarks>
    /// <param name="entry">
    /// The value that <see cref="TransactionOf"/> returned before the batch's transaction was verified to be open. If a marker was written since
    /// then, the batch is refused: it would begin a transaction that never ends.
    /// </param>
    /// <returns><see cref="ErrorCode.None"/>, also for a duplicate batch; otherwise the reason for the refusal.</returns>
    public AppendResult Append(Span<byte> batch, int leaderEpoch, AppendOrigin origin = AppendOrigin.Client, long entry = AnyTransaction)
    {
        ThrowIfUnusable();
        if (RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None || header.SizeInBytes != batch.Length)
        {
            return AppendResult.Refuse(ErrorCode.CorruptMessage, "The bytes are not one batch.", LogStartOffset);
        }
        if (batch.Length > _settings.SegmentBytes)
        {
            var message = $"The batch of {batch.Length} bytes is larger than segment.bytes ({_settings.SegmentBytes}).";
            return AppendResult.Refuse(ErrorCode.RecordListTooLarge, message, LogStartOffset);
        }
        EndTransactionMarker? marker = header.IsControl && EndTransactionMarker.TryRead(batch, out var read) ? read : null;
        if (header.HasProducerId && CheckProducer(batch, header, origin, marker, entry) is { } answer) return answer;

        var baseOffset = _logEndOffset;
        // A log can have a later epoch than its leader by damage, or if its folder was copied. A batch with a descending epoch could not be read.
        leaderEpoch = Math.Max(leaderEpoch, LeaderEpochs.Latest ?? leaderEpoch);
        RecordBatchHeader.SetBaseOffset(batch, baseOffset);
        RecordBatchHeader.SetLeaderEpoch(batch, leaderEpoch);
        header = header with { BaseOffset = baseOffset, LeaderEpoch = leaderEpoch };
        try
        {
            LeaderEpochs.Assign(leaderEpoch, baseOffset);
            RollIfNeeded(header, batch.Length);
            Active.Write(batch);
            Note(header, marker, Active.Size);
            Publish(header.NextOffset, Active.Size + batch.Length);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            CutFailedWrite();
            throw FailWriting(error);
        }
        var appendTime = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : RecordBatchHeader.None;
        return new AppendResult(ErrorCode.None, baseOffset, header.LastOffset, LogStartOffset, appendTime, IsDuplicate: false, null);
    }

    /// <summary>Appends batches as the leader sent them, keeping their offsets and epochs. An incomplete last batch is skipped.</summary>
    /// <remarks>
    /// Offsets must ascend from the log end offset or above it (compaction leaves gaps), and epochs must not descend. If an error is
    /// returned, nothing was appended.
    /// </remarks>
    /// <param name="leaderEpoch">
    /// The epoch of the leader that sent the batches. A batch with a later epoch is skipped, with all that follow it: a leader that was replaced
    /// while it sent its response may already have its successor's records in its files.
    /// </param>
    public AppendResult AppendAsFollower(ReadOnlySpan<byte> batches, int leaderEpoch = int.MaxValue)
    {
        ThrowIfUnusable();
        var whole = CheckFollowerBatches(batches, leaderEpoch, out var error, out var message);
        if (error != ErrorCode.None) return AppendResult.Refuse(error, message, LogStartOffset);
        if (whole == 0) return new AppendResult(ErrorCode.None, -1, -1, LogStartOffset, -1, IsDuplicate: false, null);
        RecordBatchHeader.TryRead(batches, out var first);
        try
        {
            AppendRuns(batches[..whole]);
        }
        catch (Exception failure) when (failure.IsDiskError())
        {
            CutFailedWrite();
            throw FailWriting(failure);
        }
        return new AppendResult(ErrorCode.None, first.BaseOffset, _logEndOffset - 1, LogStartOffset, -1, IsDuplicate: false, null);
    }

    /// <summary>Appends batches of another cluster as the partition's leader: stamps the leader epoch in place, and keeps all else.</summary>
    /// <remarks>As <see cref="AppendAsFollower"/>. The topic's limits and its producers' sequences are not checked.</remarks>
    public AppendResult AppendMirrored(Span<byte> batches, int leaderEpoch)
    {
        for (var rest = batches; RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length;)
        {
            RecordBatchHeader.SetLeaderEpoch(rest, leaderEpoch);
            rest = rest[header.SizeInBytes..];
        }
        return AppendAsFollower(batches, leaderEpoch);
    }

    /// <summary>Seals the active segment, full or not, and starts a new one at the log end offset. Nothing happens when it is empty.</summary>
    public void Roll()
    {
        if (Active.Size > 0) Guarded(() => RollAt(_logEndOffset));
    }

    private AppendResult? CheckProducer(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, AppendOrigin origin, in EndTransactionMarker? marker, long entry)
    {
        var error = _producers.Check(header, origin, marker, entry, out var duplicate, out var message);
        return error switch
        {
            ErrorCode.None => null,
            ErrorCode.DuplicateSequenceNumber when _settings.OwnFromEpoch > 0 && HasOtherRecords(duplicate, batch) => AppendResult.Refuse(
                ErrorCode.OutOfOrderSequenceNumber,
                $"Producer {header.ProducerId} has sent other records with sequence {header.BaseSequence} before. Another producer may have got "
                    + "the same id from the source of a mirror. Restart this producer, so that it gets a new id.",
                LogStartOffset),
            ErrorCode.DuplicateSequenceNumber => new AppendResult(
                ErrorCode.None, duplicate.FirstOffset, duplicate.LastOffset, LogStartOffset, duplicate.Timestamp, IsDuplicate: true, null),
            _ => AppendResult.Refuse(error, message, LogStartOffset),
        };
    }

    // A running producer cannot be made to take a new id. One that got its id here before the first mirror may share it with one of the source, so
    // equal sequences do not prove a duplicate. Timestamps are left out, because some clients set them anew when they retry.
    private bool HasOtherRecords(in ProducerBatch stored, ReadOnlySpan<byte> batch)
    {
        using var slice = Read(stored.FirstOffset, stored.LastOffset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
        if (slice is null) return false;
        var sent = new Dictionary<long, (ulong Key, ulong Value)>();
        var firstOffset = stored.FirstOffset;
        LogReplay.Run(batch, from: long.MinValue, (in _, in record) =>
            sent[firstOffset + record.OffsetDelta] = (XxHash3.HashToUInt64(record.Key), XxHash3.HashToUInt64(record.Value)));
        var differs = false;
        LogReplay.Run(slice.ToArray(), firstOffset, (in header, in record) =>
            differs |= sent.TryGetValue(header.BaseOffset + record.OffsetDelta, out var hashes)
                && hashes != (XxHash3.HashToUInt64(record.Key), XxHash3.HashToUInt64(record.Value)));
        return differs;
    }

    // Shrinking a file works even on a full disk. If it fails anyway, the next recovery finds the torn batch and removes it.
    private void CutFailedWrite()
    {
        try
        {
            Active.CutToSize();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            StorageEvents.Failed(_environment.Logger, TopicPartition, Folder, error);
        }
    }

    private void Note(in RecordBatchHeader header, in EndTransactionMarker? marker, int position)
    {
        Active.Index(header, position, _settings.IndexIntervalBytes);
        if (!header.HasProducerId)
        {
            _producers.EndOffset = header.NextOffset;
            return;
        }
        var completed = _producers.Apply(header, marker);
        if (completed is { Aborted: true } aborted)
        {
            Active.Transactions.Append(
                new AbortedTransaction(aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, _producers.LastStableOffset(aborted)));
        }
        if (header.IsTransactional) PublishFirstUnstableOffset();
    }

    // Publish the end offset before the size. A reader reads them in the opposite order, and so knows that every byte within the size it saw lies
    // below the end offset it saw.
    private void Publish(long logEndOffset, int size)
    {
        Volatile.Write(ref _logEndOffset, logEndOffset);
        Active.Publish(size);
    }

    private static int CheckedSize(long logEndOffset, in RecordBatchHeader header, ReadOnlySpan<byte> batch, out string? fault)
    {
        fault = null;
        if (header.LastOffsetDelta < 0 || header.BaseOffset < logEndOffset)
        {
            fault = $"The batch at offset {header.BaseOffset} does not follow the log end offset {logEndOffset}.";
        }
        else if (RecordBatchHeader.ComputeCrc(batch) != header.Crc)
        {
            fault = $"The batch at offset {header.BaseOffset} is corrupt: its CRC does not match.";
        }
        return header.SizeInBytes;
    }

    private int CheckFollowerBatches(ReadOnlySpan<byte> batches, int leaderEpoch, out ErrorCode error, out string? message)
    {
        error = ErrorCode.None;
        message = null;
        var at = 0;
        var next = _logEndOffset;
        var epoch = LeaderEpochs.Latest ?? int.MinValue;
        while (batches.Length - at >= RecordBatchHeader.Size)
        {
            if (RecordBatchHeader.TryRead(batches[at..], out var header) != ErrorCode.None)
            {
                error = ErrorCode.CorruptMessage;
                message = $"There is no batch at byte {at}.";
                return 0;
            }
            if (header.SizeInBytes > batches.Length - at) break;
            if (header.LeaderEpoch > leaderEpoch)
            {
                if (at > 0) break;
                error = ErrorCode.UnknownLeaderEpoch;
                message = $"The batch at offset {header.BaseOffset} has epoch {header.LeaderEpoch}, and came from the leader of epoch {leaderEpoch}.";
                return 0;
            }
            var size = CheckedSize(next, header, batches.Slice(at, header.SizeInBytes), out message);
            if (message is null && header.LeaderEpoch < epoch)
            {
                message = $"The batch at offset {header.BaseOffset} has epoch {header.LeaderEpoch}, after epoch {epoch}.";
            }
            at += size;
            if (message is not null)
            {
                error = ErrorCode.CorruptMessage;
                return 0;
            }
            next = header.NextOffset;
            epoch = header.LeaderEpoch;
        }
        return at;
    }

    // Writes the batches in as few writes as segment boundaries allow.
    private void AppendRuns(ReadOnlySpan<byte> batches)
    {
        int runStart = 0, at = 0;
        while (at < batches.Length)
        {
            RecordBatchHeader.TryRead(batches[at..], out var header);
            if (ShouldRoll(header, header.SizeInBytes, pendingBytes: at - runStart))
            {
                AppendRun(batches[runStart..at]);
                runStart = at;
                // Roll at the log end offset, so that a gap left by compaction falls inside the new segment. Recovery would mistake a gap between two
                // segments for records lost in a crash.
                RollAt(header.LastOffset - _logEndOffset <= int.MaxValue ? _logEndOffset : header.BaseOffset);
            }
            at += header.SizeInBytes;
        }
        AppendRun(batches[runStart..]);
    }

    private void AppendRun(ReadOnlySpan<byte> run)
    {
        if (run.IsEmpty) return;
        Active.Write(run);
        var start = Active.Size;
        for (var at = 0; at < run.Length;)
        {
            RecordBatchHeader.TryRead(run[at..], out var header);
            var batch = run.Slice(at, header.SizeInBytes);
            EndTransactionMarker? marker = header.IsControl && EndTransactionMarker.TryRead(batch, out var read) ? read : null;
            LeaderEpochs.Assign(header.LeaderEpoch, header.BaseOffset);
            Note(header, marker, start + at);
            at += header.SizeInBytes;
            if (at == run.Length) Publish(header.NextOffset, start + run.Length);
        }
    }

    private void RollIfNeeded(in RecordBatchHeader header, int bytes)
    {
        if (ShouldRoll(header, bytes, pendingBytes: 0)) RollAt(header.BaseOffset);
    }

    private bool ShouldRoll(in RecordBatchHeader header, int bytes, int pendingBytes)
    {
        var active = Active;
        if (!active.CanHold(header.LastOffset)) return true;
        var size = (long)active.Size + pendingBytes;
        if (size == 0) return false;
        if (size + bytes > _settings.SegmentBytes) return true;
        if (active.Offsets.Count >= _settings.SegmentIndexBytes / OffsetIndex.EntryBytes) return true;
        // Keep room for the entry that is added when the segment is sealed.
        if (active.Times.Count >= (_settings.SegmentIndexBytes / TimeIndex.EntryBytes) - 1) return true;
        var waited = active.FirstTimestamp is { } first && header.MaxTimestamp >= 0
            ? header.MaxTimestamp - first
            : _environment.NowMs - active.CreatedMs;
        // Only sealed segments are compacted, so max.compaction.lag.ms also limits the age of the active segment.
        var longest = _settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact)
            ? Math.Min(_settings.SegmentMs, _settings.MaxCompactionLagMs)
            : _settings.SegmentMs;
        return waited > longest - _rollJitterMs;
    }

    private void RollAt(long baseOffset)
    {
        var previous = Active;
        if (previous.Size == 0 && previous.BaseOffset == baseOffset) return;
        previous.Seal(trim: _settings.Preallocate);
        _producers.EndOffset = baseOffset;
        WriteProducerSnapshot(sync: false);
        var segment = NewSegment(baseOffset);
        // An empty segment that cannot hold the next offset is replaced rather than kept.
        lock (_segmentsLock)
        {
            Segment[] kept = previous.Size == 0 ? _segments[..^1] : _segments;
            Volatile.Write(ref _segments, [.. kept, segment]);
            if (previous.Size == 0) Condemn(previous);
        }
        _rollJitterMs = NextRollJitter();
        StorageEvents.Rolled(_environment.Logger, TopicPartition, baseOffset);
    }

    private Segment NewSegment(long baseOffset)
    {
        var segment = new Segment(_environment.Disk, Folder, baseOffset, _environment.NowMs);
        // Empty any existing files with this segment's name: they are no longer part of the log.
        segment.ResetIndexes();
        segment.Transactions.File.MakeEmptyAndWritable();
        segment.File.SetLength(0);
        if (_settings.Preallocate) segment.Preallocate(_settings.SegmentBytes);
        return segment;
    }
}
