using System.IO.Hashing;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Appends batches to a log's active segment: validate, roll if needed, write, index, publish.</summary>
internal sealed class LogAppender(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogProducers producers,
    LogReader reader,
    FlushPolicy flushPolicy)
{
    /// <summary>
    /// The disk space for a roll: one or two blocks for each index and each small file that it writes.
    /// </summary>
    private const int BytesNeededForRoll = 32 << 10;

    private readonly CutoverBatches _cutoverBatches = new(folder, segments, offsets, epochs, producers.States);
    private readonly FailbackBatches _failbackBatches = new(segments, producers.States, reader);
    private long _rollJitterMs = ChooseRollJitterMs(folder);

    /// <inheritdoc cref="Log.Append"/>
    public AppendResult AppendAsLeader(
        Span<byte> batch, int leaderEpoch, AppendOrigin origin, long entry, uint originalCrc)
    {
        folder.ThrowIfUnusable();
        if (RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None || header.SizeInBytes != batch.Length)
        {
            return Reject(ErrorCode.CorruptMessage, "The bytes are not one batch.");
        }
        var maxBytes = folder.Settings.SegmentBytes;
        if (batch.Length > maxBytes)
        {
            return Reject(
                ErrorCode.RecordListTooLarge,
                $"The batch of {batch.Length} bytes is larger than segment.bytes ({maxBytes}).");
        }
        var marker = TryReadMarker(header, batch);
        if (header.HasProducerId)
        {
            // This comes first, because the log may know the producer with a sequence from before the cutover.
            if (_failbackBatches.FindReplayOffset(header, batch) is { } replayOffset)
            {
                return CreateResult(header with { BaseOffset = replayOffset }) with { IsDuplicate = true };
            }

            var error = producers.States.ValidateBatch(
                header, origin, marker, entry, out var original, out var message);
            if (error == ErrorCode.DuplicateSequenceNumber)
            {
                return HandleDuplicate(batch, header, original);
            }

            if (error == ErrorCode.OutOfOrderSequenceNumber && _failbackBatches.FollowsResend(header))
            {
                // This origin has all checks but that of the sequence.
                error = producers.States.ValidateBatch(
                    header, AppendOrigin.Coordinator, marker, entry, out _, out message);
            }

            if (error != ErrorCode.None)
            {
                return Reject(error, message);
            }

            if (!_cutoverBatches.IsSurelyNew(header) && _cutoverBatches.FindOriginal(header, batch) is { } mirrored)
            {
                return CreateResult(mirrored) with { IsDuplicate = true };
            }
        }

        header = Stamp(batch, header, leaderEpoch, pendingRecords: 0);
        try
        {
            epochs.Assign(header.LeaderEpoch, header.BaseOffset);
            if (ShouldRoll(header, pendingBytes: 0))
            {
                RollAt(header.BaseOffset);
            }

            var active = segments.Active;
            WriteRecords(active, batch);
            IndexBatch(active, header, marker, active.Size);
            segments.Publish(header.NextOffset, active.Size + batch.Length);
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw FailAppend(error);
        }

        _failbackBatches.TrackAppend(header, originalCrc);
        return CreateResult(header);
    }

    /// <summary>Gives a batch its offsets and its leader epoch.</summary>
    /// <param name="pendingRecords">Records that go before this batch, and are not written yet.</param>
    public RecordBatchHeader Stamp(Span<byte> batch, in RecordBatchHeader header, int leaderEpoch, long pendingRecords)
    {
        // The log's epoch can exceed the leader's after corruption, or if the folder was copied. Use the higher one,
        // because readers reject a batch whose epoch is below that of its predecessor.
        var epoch = Math.Max(leaderEpoch, epochs.Latest ?? leaderEpoch);
        var stamped = header with { BaseOffset = offsets.End + pendingRecords, LeaderEpoch = epoch };
        RecordBatchHeader.SetBaseOffset(batch, stamped.BaseOffset);
        RecordBatchHeader.SetLeaderEpoch(batch, stamped.LeaderEpoch);
        return stamped;
    }

    /// <remarks>False for a failback's replay, because only <see cref="AppendAsLeader"/> remembers it.</remarks>
    public bool IsNextInProducerSequence(in RecordBatchHeader header) =>
        producers.States.ValidateBatch(header, AppendOrigin.Client, marker: null, Log.AnyTransaction, out _, out _)
            == ErrorCode.None
        && _cutoverBatches.IsSurelyNew(header)
        && !FailbackReplay.HasReplayProducer(header)
        && _failbackBatches.IsSurelyNew(header);

    /// <summary>Whether a stamped batch begins neither a segment nor a leader epoch.</summary>
    public bool ContinuesActiveSegment(in RecordBatchHeader header, int pendingBytes) =>
        segments.Active.Size > 0 && header.LeaderEpoch == epochs.Latest && !ShouldRoll(header, pendingBytes);

    /// <inheritdoc cref="AppendRun.Write"/>
    public void AppendStamped(ReadOnlySpan<byte> batches)
    {
        folder.ThrowIfUnusable();
        try
        {
            WriteRun(batches);
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage())
        {
            throw FailAppend(error);
        }
    }

    public AppendResult CreateResult(in RecordBatchHeader header)
    {
        var hasAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        var appendTime = hasAppendTime ? header.MaxTimestamp : RecordBatchHeader.None;
        return new AppendResult(
            ErrorCode.None, header.BaseOffset, header.LastOffset, offsets.Start, appendTime, IsDuplicate: false,
            Message: null);
    }

    /// <inheritdoc cref="Log.AppendAsFollower"/>
    public AppendResult AppendAsFollower(ReadOnlySpan<byte> batches, int leaderEpoch)
    {
        folder.ThrowIfUnusable();
        var error = ValidateFetchedBatches(batches, leaderEpoch, out var validBytes, out var message);
        if (error != ErrorCode.None)
        {
            return Reject(error, message);
        }

        if (validBytes == 0)
        {
            return CreateResultWithoutOffsets(ErrorCode.None, message: null);
        }

        RecordBatchHeader.TryRead(batches, out var first);
        try
        {
            AppendRuns(batches[..validBytes]);
        }
        catch (Exception failure) when (failure.IsDiskErrorOrShortage())
        {
            throw FailAppend(failure);
        }

        return new AppendResult(
            ErrorCode.None,
            first.BaseOffset,
            LastOffset: offsets.End - 1,
            LogStartOffset: offsets.Start,
            LogAppendTimeMs: -1,
            IsDuplicate: false,
            Message: null);
    }

    public void RollAt(long baseOffset)
    {
        var previous = segments.Active;
        if (previous.Size == 0 && previous.BaseOffset == baseOffset)
        {
            return;
        }

        folder.CheckResources(BytesNeededForRoll + (producers.States.Count * ProducerSnapshot.EntryBytes));
        previous.Seal(trim: folder.Settings.Preallocate);
        producers.States.EndOffset = baseOffset;
        producers.WriteSnapshot(sync: false);
        var segment = segments.Create(baseOffset);
        // An empty segment that cannot hold the next offset is replaced rather than kept.
        lock (segments.Lock)
        {
            var keptSegments = previous.Size == 0 ? segments.All[..^1] : segments.All;
            segments.All = [.. keptSegments, segment];
            if (previous.Size == 0)
            {
                segments.MarkForDeletion(previous);
            }
        }
        RenewRollJitter();
        StorageEvents.Rolled(folder.Environment.Logger, folder.TopicPartition, baseOffset);
    }

    public void RenewRollJitter() => _rollJitterMs = ChooseRollJitterMs(folder);

    private static long ChooseRollJitterMs(LogFolder folder)
    {
        if (folder.Settings.SegmentJitterMs <= 0)
        {
            return 0;
        }

        var maxJitterMs = Math.Min(folder.Settings.SegmentJitterMs, folder.Settings.SegmentMs);
        return folder.Environment.NextRandom() % Math.Max(1, maxJitterMs);
    }

    private static EndTransactionMarker? TryReadMarker(in RecordBatchHeader header, ReadOnlySpan<byte> batch) =>
        header.IsControl && EndTransactionMarker.TryRead(batch, out var marker) ? marker : null;

    private AppendResult Reject(ErrorCode error, string? message) => CreateResultWithoutOffsets(error, message);

    private AppendResult CreateResultWithoutOffsets(ErrorCode error, string? message) =>
        new(error, BaseOffset: -1, LastOffset: -1, offsets.Start, LogAppendTimeMs: -1, IsDuplicate: false, message);

    private AppendResult HandleDuplicate(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, in ProducerBatch original)
    {
        var mayShareProducerIds = folder.Settings is { MayShareProducerIds: true } or { OwnFromEpoch: > 0 };
        if (mayShareProducerIds && HasDifferentRecords(original, batch))
        {
            return Reject(
                ErrorCode.OutOfOrderSequenceNumber,
                $"Producer {header.ProducerId} has sent other records with sequence {header.BaseSequence} before. Another producer may have got "
                    + "the same id from the source of a mirror. Restart this producer, so that it gets a new id.");
        }
        return new(
            ErrorCode.None, original.FirstOffset, original.LastOffset, offsets.Start, original.Timestamp,
            IsDuplicate: true, Message: null);
    }

    // A running producer cannot be made to take a new id. If it got its id here before mirroring began, a producer of
    // the source cluster may have the same id, so equal sequences do not prove a duplicate. Timestamps are not
    // compared, because some clients set them again when they retry.
    private bool HasDifferentRecords(in ProducerBatch stored, ReadOnlySpan<byte> batch)
    {
        using var slice = reader.Read(
            stored.FirstOffset, stored.LastOffset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
        if (slice is null)
        {
            return false;
        }

        var sentHashes = new Dictionary<long, (ulong Key, ulong Value)>();
        var firstOffset = stored.FirstOffset;
        LogReplay.Run(batch, from: long.MinValue, (in _, in record) =>
        {
            sentHashes[firstOffset + record.OffsetDelta] = HashRecord(record);
        });

        var differs = false;
        LogReplay.Run(slice.ToArray(), firstOffset, (in header, in record) =>
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (sentHashes.TryGetValue(offset, out var hashes) && hashes != HashRecord(record))
            {
                differs = true;
            }
        });
        return differs;
    }

    private static (ulong Key, ulong Value) HashRecord(in RecordView record) =>
        (XxHash3.HashToUInt64(record.Key), XxHash3.HashToUInt64(record.Value));

    /// <param name="validBytes">Without an error, the length of the batches that are to be appended.</param>
    private ErrorCode ValidateFetchedBatches(
        ReadOnlySpan<byte> batches, int leaderEpoch, out int validBytes, out string? message)
    {
        validBytes = 0;
        message = null;
        var endOffset = offsets.End;
        var lastEpoch = epochs.Latest ?? int.MinValue;
        while (batches.Length - validBytes >= RecordBatchHeader.Size)
        {
            var rest = batches[validBytes..];
            if (RecordBatchHeader.TryRead(rest, out var header) != ErrorCode.None)
            {
                message = $"There is no batch at byte {validBytes}.";
                return ErrorCode.CorruptMessage;
            }
            if (header.SizeInBytes > rest.Length)
            {
                break;
            }

            if (header.LeaderEpoch > leaderEpoch)
            {
                if (validBytes > 0)
                {
                    break;
                }

                message = $"The batch at offset {header.BaseOffset} has epoch {header.LeaderEpoch}, and came from the leader of epoch {leaderEpoch}.";
                return ErrorCode.UnknownLeaderEpoch;
            }
            message = FindBatchFault(header, rest[..header.SizeInBytes], endOffset, lastEpoch);
            if (message is not null)
            {
                return ErrorCode.CorruptMessage;
            }

            validBytes += header.SizeInBytes;
            endOffset = header.NextOffset;
            lastEpoch = header.LeaderEpoch;
        }
        return ErrorCode.None;
    }

    /// <returns>Null if the batch is intact and continues a log with this end offset and last epoch.</returns>
    private static string? FindBatchFault(
        in RecordBatchHeader header, ReadOnlySpan<byte> batch, long endOffset, int lastEpoch)
    {
        var offset = header.BaseOffset;
        if (header.LastOffsetDelta < 0 || offset < endOffset)
        {
            return $"The batch at offset {offset} does not follow the log end offset {endOffset}.";
        }

        if (RecordBatchHeader.ComputeCrc(batch) != header.Crc)
        {
            return $"The batch at offset {offset} is corrupt: its CRC does not match.";
        }

        if (header.LeaderEpoch < lastEpoch)
        {
            return $"The batch at offset {offset} has epoch {header.LeaderEpoch}, after epoch {lastEpoch}.";
        }

        return null;
    }

    // Writes the batches in as few writes as segment boundaries allow.
    private void AppendRuns(ReadOnlySpan<byte> batches)
    {
        var runStart = 0;
        var position = 0;
        while (position < batches.Length)
        {
            RecordBatchHeader.TryRead(batches[position..], out var header);
            if (ShouldRoll(header, pendingBytes: position - runStart))
            {
                WriteRun(batches[runStart..position]);
                runStart = position;
                // Roll at the log end offset, so that a gap left by compaction falls inside the new segment. Recovery
                // would mistake a gap between two segments for records lost in a crash.
                var fitsRelativeOffset = header.LastOffset - offsets.End <= int.MaxValue;
                var baseOffset = fitsRelativeOffset ? offsets.End : header.BaseOffset;
                RollAt(baseOffset);
            }
            position += header.SizeInBytes;
        }
        WriteRun(batches[runStart..]);
    }

    private void WriteRun(ReadOnlySpan<byte> run)
    {
        if (run.IsEmpty)
        {
            return;
        }

        var active = segments.Active;
        WriteRecords(active, run);
        var start = active.Size;
        RecordBatchHeader header = default;
        for (var position = 0; position < run.Length; position += header.SizeInBytes)
        {
            RecordBatchHeader.TryRead(run[position..], out header);
            epochs.Assign(header.LeaderEpoch, header.BaseOffset);
            var marker = TryReadMarker(header, run.Slice(position, header.SizeInBytes));
            IndexBatch(active, header, marker, start + position);
        }
        segments.Publish(header.NextOffset, start + run.Length);
    }

    /// <summary>
    /// Writes batches to the segment file. No in-memory state refers to them yet, so the log stays usable if a resource
    /// shortage fails the write.
    /// </summary>
    private void WriteRecords(Segment active, ReadOnlySpan<byte> batches)
    {
        try
        {
            flushPolicy.OnAppending();
            RecentChecks.WriteBatches(active, batches);
        }
        catch (Exception error) when (error.IsShortage())
        {
            var mayBeTorn = Shortages.Classify(error) is Shortage.Space or Shortage.Memory;
            if (mayBeTorn)
            {
                active.CutToSize();
            }

            throw folder.RejectWrite(error);
        }
    }

    /// <summary>Adds a written batch to the segment's indexes and to the producer state.</summary>
    private void IndexBatch(Segment active, in RecordBatchHeader header, in EndTransactionMarker? marker, int position)
    {
        if (Invariant.Enabled)
        {
            Invariant.Check(header.BaseOffset >= producers.States.EndOffset && active.CanHold(header.LastOffset));
        }

        active.IndexBatch(header, position, folder.Settings.IndexIntervalBytes);
        var states = producers.States;
        if (!header.HasProducerId)
        {
            states.EndOffset = header.NextOffset;
            return;
        }
        var completed = states.Apply(header, marker, folder.Environment.MonotonicNow);
        if (completed is { Aborted: true } aborted)
        {
            active.Transactions.Append(
                new AbortedTransaction(
                    aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, states.LastStableOffset(aborted)));
        }
        if (header.IsTransactional)
        {
            flushPolicy.RequireFlushUpTo(header.NextOffset);
            producers.PublishFirstUnstableOffset();
        }
    }

    /// <param name="pendingBytes">
    /// Bytes that go into the active segment before this batch, and are not written yet.
    /// </param>
    private bool ShouldRoll(in RecordBatchHeader header, int pendingBytes)
    {
        var active = segments.Active;
        var settings = folder.Settings;
        if (!active.CanHold(header.LastOffset))
        {
            return true;
        }

        var size = (long)active.Size + pendingBytes;
        if (size == 0)
        {
            return false;
        }

        if (size + header.SizeInBytes > settings.SegmentBytes)
        {
            return true;
        }

        if (active.Offsets.Count >= settings.SegmentIndexBytes / OffsetIndex.EntryBytes)
        {
            return true;
        }

        // Keep space for the entry that is added when the segment is sealed.
        if (active.Times.Count >= (settings.SegmentIndexBytes / TimeIndex.EntryBytes) - 1)
        {
            return true;
        }

        // A segment whose first records are still pending is never too old.
        if (active.Size == 0)
        {
            return false;
        }

        return GetSegmentAgeMs(active, header) > GetMaxSegmentAgeMs(settings) - _rollJitterMs;
    }

    /// <summary>Measured by record timestamps if there are any, and otherwise by the clock.</summary>
    private long GetSegmentAgeMs(Segment segment, in RecordBatchHeader nextBatch)
    {
        if (segment.FirstTimestamp is { } firstTimestamp && nextBatch.MaxTimestamp >= 0)
        {
            return nextBatch.MaxTimestamp - firstTimestamp;
        }

        return folder.Environment.NowMs - segment.CreatedMs;
    }

    private static long GetMaxSegmentAgeMs(LogSettings settings)
    {
        // Only sealed segments are compacted, so max.compaction.lag.ms also limits the age of the active segment.
        if (settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
        {
            return Math.Min(settings.SegmentMs, settings.MaxCompactionLagMs);
        }

        return settings.SegmentMs;
    }

    /// <returns>The exception to throw, after the bytes of the failed write are removed.</returns>
    private LogIOException FailAppend(Exception error)
    {
        if (error is LogIOException { LeavesLogIntact: true } rejection)
        {
            return rejection;
        }

        try
        {
            // Shrinking a file works even on a full disk. If it fails anyway, the next recovery finds the torn batch
            // and removes it.
            segments.Active.CutToSize();
        }
        catch (Exception cutError) when (cutError.IsDiskErrorOrShortage())
        {
            StorageEvents.Failed(folder.Environment.Logger, folder.TopicPartition, folder.FullPath, cutError);
        }
        return folder.FailWrite(error);
    }
}
