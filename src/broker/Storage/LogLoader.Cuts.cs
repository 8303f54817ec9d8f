namespace Milena.Storage;

// Ends the log at a bad batch, and keeps what may be the last copy of later records.
internal sealed partial class LogLoader
{
    private bool MayBeCommitted(long offset)
    {
        if (!recovery.IsReplica)
        {
            return false;
        }

        // The checkpoints lag by seconds. If every record is synced, later records may have been acknowledged as
        // durable too.
        var syncsEveryRecord = settings.FlushMessages == 1;
        return syncsEveryRecord || offset < Math.Max(recovery.HighWatermark, recovery.RecoveryPoint);
    }

    /// <summary>
    /// Notes and saves intact batches after the reader's fault. They may have been acknowledged, and be the last copy.
    /// </summary>
    private void KeepBatchesAfterTornWrite(Segment segment, BatchReader reader)
    {
        if (!IsRestartedReplica)
        {
            return;
        }

        var unusedStart = UnusedSpace.FindStart(segment, reader.NextPosition, settings);
        var damage = reader.SkipDamage(searchEnd: unusedStart);
        if (damage.ResumePosition == segment.Size)
        {
            return;
        }

        _report = _report with { HasCutLaterBatches = true };
        var end = unusedStart < segment.Size ? FindEndOfBatches(reader, segment, unusedStart) : segment.Size;
        if (!DamagedFiles.TrySaveTornTail(_disk, segment, damage.Position, end, damage.From))
        {
            StorageEvents.CutBatchesNotKept(environment.Logger, segment.Path);
        }
    }

    /// <summary>The last batch can end in zeros, and so reach into what looks like unused space.</summary>
    private static int FindEndOfBatches(BatchReader reader, Segment segment, int unusedStart)
    {
        while (reader.NextPosition < unusedStart)
        {
            if (reader.MoveNext())
            {
                continue;
            }

            if (reader.Fault is null || reader.SkipDamage(searchEnd: unusedStart).ResumePosition == segment.Size)
            {
                return unusedStart;
            }
        }

        return reader.NextPosition;
    }

    /// <summary>
    /// Saves durable or intact committed batches before they are cut off: they may be the last copy. Trims the
    /// segment's unused space first.
    /// </summary>
    private void CopyTailToDamagedFile(Segment segment, int position, long offset)
    {
        UnusedSpace.Trim(segment, minSize: position, settings);
        DamagedFiles.SaveCopyOfTail(_disk, segment, position, offset);
        _expectedEndOffset = recovery.HighWatermark;
    }

    private void TruncateSegment(Segment segment, int validBytes, long endOffset, string reason)
    {
        _report = _report with
        {
            BytesCut = _report.BytesCut + segment.Size - validBytes,
            CutAtOffset = endOffset,
            CutReason = $"{reason} at position {validBytes} of {Path.GetFileName(segment.Path)}",
        };
        segment.Publish(validBytes);
        segment.CutToSize();
        segment.Transactions.TruncateTo(endOffset);
        segment.File.Sync();
    }

    /// <summary>Removes the padding after the last batch. That is no repair, and is not reported.</summary>
    private static void CutPadding(Segment segment, int position)
    {
        segment.Publish(position);
        segment.CutToSize();
    }

    /// <summary>Deletes the segments after one that was cut, and keeps the files that may be the last copy.</summary>
    private void DeleteSegmentsAfterCut(int index, long logEndOffset)
    {
        var laterSegments = _segments[(index + 1)..].FindAll(segment => segment.Size > 0);
        var mayBeCommitted = MayBeCommitted(logEndOffset);
        if (laterSegments.Count == 0 || !(mayBeCommitted || IsRestartedReplica))
        {
            DeleteSegmentsAfter(index, keptSegments: []);
            return;
        }

        var segmentsWithBatches = laterSegments.FindAll(HasIntactBatch);
        if (segmentsWithBatches.Count > 0)
        {
            _report = _report with { HasCutLaterBatches = true };
        }

        if (mayBeCommitted)
        {
            _expectedEndOffset = recovery.HighWatermark;
            DeleteSegmentsAfter(index, keptSegments: [.. laterSegments]);
        }
        else
        {
            // Unused space would count toward the limit for kept files.
            segmentsWithBatches.ForEach(segment => UnusedSpace.Trim(segment, minSize: 0, settings));
            DeleteSegmentsAfter(index, SelectSegmentsThatFit(segmentsWithBatches));
        }
    }

    private bool HasIntactBatch(Segment segment)
    {
        using var reader = new BatchReader(
            new SegmentBounds(segment, segment.Size, long.MaxValue, MayEndEarly: true), epochs: null);
        if (reader.MoveNext())
        {
            return true;
        }

        var unusedStart = UnusedSpace.FindStart(segment, position: 0, settings);
        return reader.SkipDamage(searchEnd: unusedStart).ResumePosition < segment.Size;
    }

    private HashSet<Segment> SelectSegmentsThatFit(List<Segment> candidates)
    {
        var selected = new HashSet<Segment>();
        var bytesLeft = DamagedFiles.GetSpaceForTornWrites(_disk, folder);
        foreach (var segment in candidates)
        {
            if (segment.Size > bytesLeft)
            {
                StorageEvents.CutBatchesNotKept(environment.Logger, segment.Path);
                continue;
            }

            selected.Add(segment);
            bytesLeft -= segment.Size;
        }

        return selected;
    }

    /// <param name="keptSegments">The segments whose files remain as <c>*.log.damaged</c>.</param>
    private void DeleteSegmentsAfter(int index, HashSet<Segment> keptSegments)
    {
        // Delete the last segment first: after a crash, the next recovery then finds the same damage, and never a log
        // with a hole.
        foreach (var segment in Enumerable.Reverse(_segments[(index + 1)..]))
        {
            _report = _report with
            {
                BytesCut = _report.BytesCut + segment.Size,
                SegmentsDeleted = _report.SegmentsDeleted + 1,
            };
            if (keptSegments.Contains(segment))
            {
                DamagedFiles.SetSegmentAside(_disk, segment);
            }
            segment.MarkForDeletion();
            segment.Release();
        }
        _segments.RemoveRange(index + 1, _segments.Count - index - 1);
    }
}
