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

        // The checkpoints lag by seconds, so later records may have been acknowledged as durable too.
        return settings.SyncsEveryRecord || offset < Math.Max(recovery.HighWatermark, recovery.RecoveryPoint);
    }

    /// <summary>Whether the bad batch was written whole, and has changed. It may have been acknowledged.</summary>
    private bool IsChangedBatch(Segment segment, BatchReader reader, DamagedRange damage)
    {
        if (!IsRestartedReplica || damage.Position >= reader.PaddingStart)
        {
            return false;
        }

        var hasLaterBatches = damage.ResumePosition < segment.Size;
        return !TornWrites.IsAt(segment, damage.Position, hasLaterBatches, settings)
            || (hasLaterBatches && settings.SyncsEveryRecord && AcknowledgedBatches.ExistAfter(segment, damage));
    }

    /// <summary>Saves and notes what a cut at a bad batch takes of records that may be committed.</summary>
    /// <returns>False if intact batches must stay behind the damage, because there is no space for a copy.</returns>
    private bool TryPrepareCut(Segment segment, BatchReader reader, DamagedRange damage)
    {
        var hasLaterBatches = damage.ResumePosition < segment.Size;
        var isChanged = IsChangedBatch(segment, reader, damage);
        var cutsDurableBytes = damage.From < DurableOffset && damage.Position < segment.Size;
        var mayBeLastCopy = isChanged || cutsDurableBytes || (hasLaterBatches && damage.From < recovery.HighWatermark);
        if (mayBeLastCopy || hasLaterBatches)
        {
            UnusedSpace.Trim(segment, minSize: damage.Position, settings);
            if (!DamagedFiles.TrySaveTail(_disk, segment, damage.Position, segment.Size, damage.From))
            {
                if (mayBeLastCopy && hasLaterBatches)
                {
                    return false;
                }

                StorageEvents.CutBatchesNotKept(environment.Logger, segment.Path);
            }
        }

        if (mayBeLastCopy)
        {
            _expectedEndOffset = recovery.HighWatermark;
        }

        if (isChanged)
        {
            NoteSuspectCut(damage.From, damage.Reason);
        }

        if (hasLaterBatches)
        {
            NoteLaterBatches(damage.From, damage.Reason);
        }

        return true;
    }

    /// <summary>
    /// Notes intact batches after an unfinished write. They were acknowledged only if that does not wait for the disk.
    /// </summary>
    private void NoteLaterBatches(long offset, string reason)
    {
        _report = _report with { HasCutLaterBatches = true };
        if (IsRestartedReplica && !settings.SyncsEveryRecord)
        {
            NoteSuspectCut(offset, reason);
        }
    }

    /// <summary>Call it before the cut, which leaves no trace for the next start.</summary>
    private void NoteSuspectCut(long offset, string reason)
    {
        if (_report.SuspectCut?.Offset <= offset)
        {
            return;
        }

        var cut = new SuspectCut(offset, reason);
        _report = _report with { SuspectCut = cut };
        if (!cut.TryWrite(_disk, folder))
        {
            StorageEvents.SuspectCutNotStored(environment.Logger, folder, offset);
        }
    }

    /// <summary>
    /// Notes and saves a changed batch at the reader's fault, and intact ones after it. They may be the last copy.
    /// </summary>
    private void KeepBatchesFromFault(Segment segment, BatchReader reader)
    {
        if (!IsRestartedReplica)
        {
            return;
        }

        var unusedStart = UnusedSpace.FindStart(segment, reader.NextPosition, settings);
        var damage = reader.SkipDamage(searchEnd: unusedStart);
        var hasLaterBatches = damage.ResumePosition < segment.Size;
        var isChanged = IsChangedBatch(segment, reader, damage);
        if (isChanged)
        {
            NoteSuspectCut(damage.From, damage.Reason);
        }

        if (hasLaterBatches)
        {
            NoteLaterBatches(damage.From, damage.Reason);
        }
        else if (!isChanged)
        {
            return;
        }

        var end = unusedStart;
        if (hasLaterBatches && unusedStart < segment.Size)
        {
            end = FindEndOfBatches(reader, segment, unusedStart);
        }

        SaveTailIfSpaceAllows(segment, damage.Position, end, damage.From);
    }

    /// <summary>A full disk must not stop the start.</summary>
    private void SaveTailIfSpaceAllows(Segment segment, int position, int end, long offset)
    {
        if (!DamagedFiles.TrySaveTail(_disk, segment, position, end, offset))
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

    /// <summary>Saves a durable last batch with a wrong offset or epoch before it is cut off.</summary>
    private void SaveLastBatch(Segment segment, int position, long offset)
    {
        UnusedSpace.Trim(segment, minSize: position, settings);
        SaveTailIfSpaceAllows(segment, position, segment.Size, offset);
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
            NoteLaterBatches(logEndOffset, _report.CutReason ?? "a gap between segments");
        }

        // Above the checkpoints, a file without an intact batch is what a power cut leaves of unsynced writes.
        if (mayBeCommitted && logEndOffset < Math.Max(recovery.HighWatermark, recovery.RecoveryPoint))
        {
            _expectedEndOffset = recovery.HighWatermark;
            DeleteSegmentsAfter(index, keptSegments: [.. laterSegments]);
        }
        else
        {
            // Unused space would fill the disk.
            segmentsWithBatches.ForEach(segment => UnusedSpace.Trim(segment, minSize: 0, settings));
            DeleteSegmentsAfter(index, keptSegments: [.. segmentsWithBatches]);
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
