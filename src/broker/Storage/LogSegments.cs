using System.Collections.Immutable;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// The segments of a log in the order of their offsets, and the removed ones that wait for <c>file.delete.delay.ms</c>.
/// </summary>
/// <remarks>
/// Readers take <see cref="All"/> without a lock. Every change replaces that array, and needs <see cref="Lock"/>.
/// </remarks>
/// <param name="gapsBelow"><inheritdoc cref="LogSummary.GapsBelow"/></param>
internal sealed class LogSegments(LogFolder folder, LogOffsets offsets, Segment[] loaded, long gapsBelow)
{
    private readonly List<(Segment Segment, long DueMs)> _markedForDeletion = [];

    /// <summary>Released segments whose files could not be deleted because of a resource shortage.</summary>
    private ImmutableStack<Segment> _postponedDeletions = [];
    private volatile Segment[] _segments = LoadArrivals(loaded, folder.Environment.NowMs);
    private int _truncations;

    public LogFolder Folder => folder;

    /// <summary>
    /// Held while segments are replaced, truncated or deleted. Never held during a sync, because a roll waits for this
    /// lock.
    /// </summary>
    public Lock Lock { get; } = new();

    public Segment[] All { get => _segments; set => _segments = value; }
    public Segment Active => _segments[^1];
    public long GapsBelow => gapsBelow;
    public bool NeedsRepair => Array.Exists(_segments, segment => segment.IsSuspect || segment.IsDamaged);
    public IEnumerable<DamagedRange> Damage =>
        _segments.SelectMany(segment => segment.Damage).Where(range => range.To > offsets.Start);

    /// <summary>
    /// The number of truncations since the log was opened. If it changes, data read before may have been replaced.
    /// </summary>
    public int Truncations => Volatile.Read(ref _truncations);

    public long SizeInBytes
    {
        get
        {
            long size = 0;
            foreach (var segment in _segments)
            {
                size += segment.Size;
            }

            return size;
        }
    }

    /// <summary>The index of the last segment that begins at or below the offset; 0 if there is none.</summary>
    public static int FindFloorIndex(Segment[] segments, long offset)
    {
        int low = 0, high = segments.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (segments[middle].BaseOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }
        return Math.Max(high, 0);
    }

    public long? NextBaseOffset(long offset)
    {
        foreach (var segment in _segments)
        {
            if (segment.BaseOffset > offset)
            {
                return segment.BaseOffset;
            }
        }
        return null;
    }

    /// <summary>The sealed segments that begin below an offset.</summary>
    public Segment[] SealedBelow(long offset) =>
        [.. _segments.SkipLast(1).TakeWhile(segment => segment.BaseOffset < offset)];

    /// <summary>Null if the segment is no longer a part of the log.</summary>
    public SegmentBounds? GetBounds(Segment segment)
    {
        var segments = _segments;
        var index = Array.IndexOf(segments, segment);
        return index >= 0 ? BoundsOf(segments, index) : null;
    }

    public SegmentBounds BoundsOf(Segment[] segments, int index)
    {
        var segment = segments[index];

        // The size is read before the end offset; see Publish.
        var size = segment.Size;
        var isActive = index == segments.Length - 1;
        if (isActive)
        {
            return new SegmentBounds(segment, size, offsets.End, MayEndEarly: true);
        }

        var endOffset = segments[index + 1].BaseOffset;
        return new SegmentBounds(segment, size, endOffset, MayEndEarly: endOffset <= gapsBelow);
    }

    /// <summary>Shows readers what was written to the active segment.</summary>
    /// <remarks>
    /// The end offset is published before the size. A reader reads them in the opposite order, and so knows that every
    /// byte within the size it saw lies below the end offset it saw.
    /// </remarks>
    public void Publish(long logEndOffset, int size)
    {
        Active.TrackArrival(folder.Environment.NowMs);
        offsets.End = logEndOffset;
        Active.Publish(size);
    }

    public void CountTruncation() => Interlocked.Increment(ref _truncations);

    /// <summary>
    /// Whether the truncation count differs from the given one. Waits for a truncation in progress to end.
    /// </summary>
    public bool WasTruncatedSince(int truncations)
    {
        lock (Lock)
        {
            return truncations != _truncations;
        }
    }

    /// <summary>
    /// Runs an action that changes the list or a segment's content, under the lock that excludes the cleaner.
    /// </summary>
    public void Change(Action action) => folder.GuardWrite(() =>
    {
        lock (Lock)
        {
            action();
        }
    });

    /// <summary>Creates the files of an empty segment. The caller adds it to the list.</summary>
    public Segment Create(long baseOffset)
    {
        var segment = new Segment(folder.Disk, folder.FullPath, baseOffset, folder.Environment.NowMs);
        // Empty any existing files with this segment's name: they are no longer part of the log.
        segment.ResetIndexes();
        segment.Transactions.File.MakeEmptyAndWritable();
        segment.File.SetLength(0);
        if (folder.Settings.Preallocate)
        {
            segment.Preallocate(folder.Settings.SegmentBytes);
        }

        return segment;
    }

    /// <summary>Whether these are consecutive sealed segments of the log.</summary>
    public bool ContainsSealedSegments(ReadOnlySpan<Segment> run)
    {
        var index = Array.IndexOf(_segments, run[0]);
        return index >= 0
            && index + run.Length < _segments.Length
            && run.SequenceEqual(_segments.AsSpan(index, run.Length));
    }

    /// <summary>Replaces consecutive sealed segments with synced ones that were made from them.</summary>
    /// <remarks>
    /// A crash leaves either the old segments or the new ones: the new files are named <c>.swap</c> while the old ones
    /// are removed, and opening the log completes the swap. This relies on file systems persisting renames in order.
    /// The old files stay readable for <c>file.delete.delay.ms</c>, and as long as a reader holds them.
    /// </remarks>
    public void Swap(ReadOnlySpan<Segment> old, Segment[] replacements)
    {
        var index = Array.IndexOf(_segments, old[0]);
        try
        {
            InheritArrival(old.ToArray(), replacements);

            // Rename the last replacement first. A .swap file at an old base offset makes recovery delete the old
            // segment, so the later replacements with the rest of its records must exist by then.
            foreach (var segment in Enumerable.Reverse(replacements))
            {
                segment.File.Rename(segment.GetFilePath(LogFiles.LogSuffix) + LogFiles.SwapSuffix);
            }

            _segments = [.. _segments[..index], .. replacements, .. _segments[(index + old.Length)..]];
            foreach (var segment in old)
            {
                MarkForDeletion(segment);
            }

            foreach (var segment in replacements)
            {
                segment.RenameIndexes(mark: "");
                segment.File.Rename(segment.GetFilePath(LogFiles.LogSuffix));
            }
            // Delete the producer snapshots at the base offsets of the segments that no longer exist.
            var oldBaseOffsets = old.ToArray().Select(segment => segment.BaseOffset);
            var newBaseOffsets = replacements.Select(segment => segment.BaseOffset);
            foreach (var baseOffset in oldBaseOffsets.Except(newBaseOffsets))
            {
                folder.Disk.DeleteFile(folder.SnapshotPath(baseOffset));
            }
        }
        catch (Exception error)
        {
            // Any error fails the log, because only reopening it can complete a half-done swap.
            throw folder.FailWrite(error);
        }
    }

    /// <summary>
    /// Marks a segment for deletion after <c>file.delete.delay.ms</c>. The caller takes it out of the list.
    /// </summary>
    public void MarkForDeletion(Segment segment)
    {
        segment.MarkForDeletion();
        var now = folder.Environment.MonotonicMs;
        var delay = folder.Settings.FileDeleteDelayMs;
        var wouldOverflow = delay > long.MaxValue - now;
        var dueMs = wouldOverflow ? long.MaxValue : now + delay;
        _markedForDeletion.Add((segment, dueMs));
    }

    public void DeleteFilesDue()
    {
        var nowMs = folder.Environment.MonotonicMs;
        var postponedSegments = Interlocked.Exchange(ref _postponedDeletions, []);
        foreach (var postponedSegment in postponedSegments)
        {
            folder.Environment.RunInBackground(() => CloseOrDeleteFiles(postponedSegment));
        }

        for (var i = _markedForDeletion.Count - 1; i >= 0; i--)
        {
            if (_markedForDeletion[i].DueMs > nowMs)
            {
                continue;
            }

            var segment = _markedForDeletion[i].Segment;
            _markedForDeletion.RemoveAt(i);
            Release(segment);
        }
    }

    /// <summary>
    /// Like <see cref="DeleteFilesDue"/>, for the cleaner: takes the lock, and does not throw for a closed or failed
    /// log.
    /// </summary>
    public void TryDeleteFilesDue()
    {
        lock (Lock)
        {
            if (_markedForDeletion.Count == 0 || !folder.IsUsable)
            {
                return;
            }

            try
            {
                DeleteFilesDue();
            }
            catch (Exception error) when (error.IsDiskError())
            {
                folder.Fail(error);
            }
        }
    }

    /// <summary>Ends a hold that <see cref="Segment.TryAcquire"/> gave. Needs no lock.</summary>
    public void Release(Segment segment)
    {
        var wasLastHold = segment.DropHold();
        if (!wasLastHold)
        {
            return;
        }

        // Delete in the background, so that neither a reader nor the writer waits for the deletion of a large file.
        if (segment.IsMarkedForDeletion)
        {
            folder.Environment.RunInBackground(() => CloseOrDeleteFiles(segment));
        }
        else
        {
            CloseOrDeleteFiles(segment);
        }
    }

    /// <summary>
    /// Releases the log's own holds. A running flush or read can open no file afterwards. Throws no disk error.
    /// </summary>
    public void Close()
    {
        // Skip the deletion delay, which exists only for readers in this process. The last reader deletes a segment
        // that is still held. Delete on this thread, because at shutdown the background threads have already ended.
        // Union removes duplicates: a failed truncation leaves segments in both lists.
        foreach (var segment in _segments.Union(_markedForDeletion.Select(marked => marked.Segment)))
        {
            segment.PreventReopen();
            var wasLastHold = segment.DropHold();
            if (wasLastHold)
            {
                CloseOrDeleteFiles(segment);
            }
        }
        _markedForDeletion.Clear();
    }

    private static Segment[] LoadArrivals(Segment[] segments, long nowMs)
    {
        foreach (var segment in segments)
        {
            segment.LoadArrival(nowMs);
        }

        return segments;
    }

    private void InheritArrival(Segment[] old, Segment[] replacements)
    {
        // A repair can bring back the records of a lost file, whose arrival is unknown.
        var mayGainRecords = Array.Exists(old, segment => segment.IsDamaged);
        var arrivalMs = mayGainRecords ? folder.Environment.NowMs : old.Max(segment => segment.ArrivalMs);
        foreach (var segment in replacements)
        {
            segment.SetArrival(arrivalMs);
        }
    }

    private void CloseOrDeleteFiles(Segment segment)
    {
        try
        {
            segment.CloseAndDeleteIfMarked();
        }
        catch (Exception error) when (error.IsShortage())
        {
            ImmutableInterlocked.Push(ref _postponedDeletions, segment);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // Fail the log, but do not throw: the caller's own operation has succeeded.
            folder.Fail(error);
        }
    }
}
