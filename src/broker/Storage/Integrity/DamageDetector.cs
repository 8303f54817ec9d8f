namespace Milena.Storage;

/// <summary>
/// Finds the damaged ranges of a log. A reader only marks a segment as suspect; a check reads the whole segment.
/// Thread-safe.
/// </summary>
/// <param name="reported">The log to pass to the error sink when damage is found.</param>
internal sealed class DamageDetector(LogFolder folder, LogSegments segments, LeaderEpochs epochs, Log reported)
{
    /// <summary>Notes that a reader has met a fault.</summary>
    public void MarkSuspect(Segment segment)
    {
        if (segment.IsSuspect)
        {
            return;
        }

        segment.IsSuspect = true;
        folder.Environment.Errors.DamageFound(reported);
    }

    /// <summary>Marks the segment as suspect, unless the reader has stopped at damage that is known.</summary>
    public void MarkSuspectIfDamageIsNew(Segment segment, BatchReader reader)
    {
        var isKnownDamage = segment.Damage.Any(
            range => range.Position <= reader.NextPosition && reader.NextPosition <= range.ResumePosition);
        if (!isKnownDamage)
        {
            MarkSuspect(segment);
        }
    }

    public void CheckSuspects(CancellationToken cancellationToken)
    {
        var unlimitedThrottle = new CleanerThrottle(folder.Environment.Clock, () => double.MaxValue, cancellationToken);
        foreach (var segment in segments.All.Where(segment => segment.IsSuspect))
        {
            CheckSegment(segment, unlimitedThrottle);
        }
    }

    /// <summary>Checks all segments. A disk error fails the log, and is not thrown.</summary>
    public void Scrub(CleanerThrottle throttle)
    {
        try
        {
            foreach (var segment in segments.All)
            {
                var wasClosed = segment.File.IsClosed;
                var sizeBeforeCheck = segment.Size;
                var isDamaged = CheckSegment(segment, throttle);
                if (wasClosed && segment.Size == sizeBeforeCheck)
                {
                    segment.File.TryClose();
                }

                if (isDamaged)
                {
                    folder.Environment.Errors.DamageFound(reported);
                }
            }
        }
        catch (Exception error) when (error is LogIOException or ObjectDisposedException)
        {
            // A failed log has reported to the error sink, and a closed log needs no check.
        }
    }

    /// <returns>Whether the segment is damaged.</returns>
    private bool CheckSegment(Segment segment, CleanerThrottle throttle) => folder.Guard(() =>
    {
        int truncations;
        SegmentBounds bounds;
        bool isSealed;
        lock (segments.Lock)
        {
            if (segments.GetBounds(segment) is not { } found || !segment.TryAcquire())
            {
                return false;
            }

            bounds = found;
            truncations = segments.Truncations;
            isSealed = segment != segments.Active;
        }
        try
        {
            var check = SegmentCheck.Run(bounds, isSealed, epochs, throttle);

            // Leave the page cache to consumers. Eviction also makes the next check read the disk.
            var allSegments = segments.All;
            var isIntact = check is { Damage: [], IndexFault: null };
            if (isSealed && isIntact)
            {
                var newestSealed = allSegments[^Math.Min(2, allSegments.Length)];
                if (segment != newestSealed)
                {
                    segment.Evict(0, bounds.Size);
                }
            }

            return RecordCheckResult(segment, check, truncations);
        }
        finally
        {
            segments.Release(segment);
        }
    });

    /// <returns>Whether the segment is damaged. False if it has changed during the check.</returns>
    private bool RecordCheckResult(Segment segment, SegmentCheck check, int truncations)
    {
        lock (segments.Lock)
        {
            if (folder.IsClosed || truncations != segments.Truncations || segment.IsMarkedForDeletion)
            {
                return false;
            }

            var logger = folder.Environment.Logger;
            var newDamage = check.Damage.Where(range => !segment.Damage.Any(known => known.From == range.From));
            foreach (var range in newDamage)
            {
                StorageEvents.Damaged(logger, folder.TopicPartition, range.From, range.To - 1, range.Reason);
            }
            if (check.IndexFault is { } fault && !segment.IsDamaged)
            {
                StorageEvents.Rewrites(logger, segment.Path, fault);
            }

            segment.Damage = check.Damage;
            segment.NeedsRewrite |= check.IndexFault is not null;
            segment.IsSuspect = false;
            return segment.IsDamaged;
        }
    }
}
