using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The segments of a log in the order of their offsets, and the removed ones that wait for <c>file.delete.delay.ms</c>.</summary>
/// <remarks>Readers take <see cref="All"/> without a lock. Every change replaces that array, and needs <see cref="Lock"/>.</remarks>
/// <param name="gapsBelow"><inheritdoc cref="LogSummary.GapsBelow"/></param>
internal sealed class LogSegments(LogFolder folder, LogOffsets offsets, Segment[] loaded, long gapsBelow)
{
    private readonly List<(Segment Segment, long DueMs)> _markedForDeletion = [];

    /// <summary>Segments without holders whose files a shortage has kept from being deleted.</summary>
    private ImmutableStack<Segment> _undeleted = [];
    private volatile Segment[] _all = loaded;
    private int _truncations;

    public LogFolder Folder => folder;

    /// <summary>Held while segments are replaced, truncated or deleted. Never held during a sync, because a roll waits for this lock.</summary>
    public Lock Lock { get; } = new();

    public Segment[] All { get => _all; set => _all = value; }
    public Segment Active => _all[^1];
    public long GapsBelow => gapsBelow;
    public bool NeedsRepair => Array.Exists(_all, segment => segment.IsSuspect || segment.IsDamaged);
    public IEnumerable<DamagedRange> Damage => _all.SelectMany(segment => segment.Damage).Where(range => range.To > offsets.Start);

    /// <summary>The number of truncations since the log was opened. What was read under an earlier number may have been replaced.</summary>
    public int Truncations => Volatile.Read(ref _truncations);

    public long SizeInBytes
    {
        get
        {
            long size = 0;
            foreach (var segment in _all) size += segment.Size;
            return size;
        }
    }

    /// <summary>The index of the last segment that begins at or below the offset; 0 if there is none.</summary>
    public static int Floor(Segment[] segments, long offset)
    {
        int low = 0, high = segments.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (segments[middle].BaseOffset <= offset) low = middle + 1;
            else high = middle - 1;
        }
        return Math.Max(high, 0);
    }

    public long? NextBaseOffset(long offset)
    {
        foreach (var segment in _all)
        {
            if (segment.BaseOffset > offset) return segment.BaseOffset;
        }
        return null;
    }

    /// <summary>The sealed segments that begin below an offset.</summary>
    public Segment[] SealedBelow(long offset) => [.. _all.SkipLast(1).TakeWhile(segment => segment.BaseOffset < offset)];

    /// <summary>Null if the segment is no longer a part of the log.</summary>
    public SegmentBounds? BoundsOf(Segment segment)
    {
        var segments = _all;
        var index = Array.IndexOf(segments, segment);
        return index >= 0 ? BoundsOf(segments, index) : null;
    }

    // The size is read before the end offset; see Publish.
    public SegmentBounds BoundsOf(Segment[] segments, int index) => index < segments.Length - 1
        ? new SegmentBounds(segments[index], segments[index].Size, segments[index + 1].BaseOffset, segments[index + 1].BaseOffset <= gapsBelow)
        : new SegmentBounds(segments[index], segments[index].Size, offsets.End, MayEndEarly: true);

    /// <summary>Shows readers what was written to the active segment.</summary>
    /// <remarks>
    /// The end offset is published before the size. A reader reads them in the opposite order, and so knows that every byte within the size it saw
    /// lies below the end offset it saw.
    /// </remarks>
    public void Publish(long logEndOffset, int size)
    {
        offsets.End = logEndOffset;
        Active.Publish(size);
    }

    public void CountTruncation() => Interlocked.Increment(ref _truncations);

    /// <summary>Whether the truncation count differs from the given one. Waits for a truncation in progress to end.</summary>
    public bool WasTruncatedSince(int truncations)
    {
        lock (Lock) return truncations != _truncations;
    }

    /// <summary>Runs an action that changes the list or a segment's content, under the lock that excludes the cleaner.</summary>
    public void Change(Action action) => folder.GuardWrite(() =>
    {
        lock (Lock) action();
    });

    /// <summary>Creates the files of an empty segment. The caller adds it to the list.</summary>
    public Segment Create(long baseOffset)
    {
        var segment = new Segment(folder.Disk, folder.FullPath, baseOffset, folder.Environment.NowMs);
        // Empty any existing files with this segment's name: they are no longer part of the log.
        segment.ResetIndexes();
        segment.Transactions.File.MakeEmptyAndWritable();
        segment.File.SetLength(0);
        if (folder.Settings.Preallocate) segment.Preallocate(folder.Settings.SegmentBytes);
        return segment;
    }

    /// <summary>Whether these are consecutive sealed segments of the log.</summary>
    public bool HasSealed(ReadOnlySpan<Segment> run)
    {
        var at = Array.IndexOf(_all, run[0]);
        return at >= 0 && at + run.Length < _all.Length && run.SequenceEqual(_all.AsSpan(at, run.Length));
    }

    /// <summary>Replaces consecutive sealed segments with synced ones that were made from them.</summary>
    /// <remarks>
    /// A crash leaves either the old segments or the new ones: the new files are named <c>.swap</c> while the old ones are removed, and opening the
    /// log completes the swap. This relies on file systems persisting renames in order. The old files stay readable for
    /// <c>file.delete.delay.ms</c>, and as long as a reader holds them.
    /// </remarks>
    public void Swap(ReadOnlySpan<Segment> old, Segment[] replacements)
    {
        var at = Array.IndexOf(_all, old[0]);
        try
        {
            // The last one first: a replacement at an old base offset makes recovery delete the old segment, which later replacements continue.
            foreach (var segment in Enumerable.Reverse(replacements)) segment.File.Rename(segment.PathOf(LogFiles.LogSuffix) + LogFiles.SwapSuffix);
            _all = [.. _all[..at], .. replacements, .. _all[(at + old.Length)..]];
            foreach (var segment in old) MarkForDeletion(segment);
            foreach (var segment in replacements)
            {
                segment.RenameIndexes(mark: "");
                segment.File.Rename(segment.PathOf(LogFiles.LogSuffix));
            }
            // Delete the producer snapshots at the base offsets of the segments that no longer exist.
            foreach (var baseOffset in old.ToArray().Select(segment => segment.BaseOffset).Except(replacements.Select(segment => segment.BaseOffset)))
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

    /// <summary>Marks a segment for deletion after <c>file.delete.delay.ms</c>. The caller takes it out of the list.</summary>
    public void MarkForDeletion(Segment segment)
    {
        segment.MarkForDeletion();
        var now = folder.Environment.MonotonicMs;
        var delay = folder.Settings.FileDeleteDelayMs;
        _markedForDeletion.Add((segment, delay > long.MaxValue - now ? long.MaxValue : now + delay));
    }

    public void DeleteFilesDue()
    {
        var nowMs = folder.Environment.MonotonicMs;
        foreach (var undeleted in Interlocked.Exchange(ref _undeleted, [])) folder.Environment.RunInBackground(() => End(undeleted));
        for (var i = _markedForDeletion.Count - 1; i >= 0; i--)
        {
            if (_markedForDeletion[i].DueMs > nowMs) continue;
            var segment = _markedForDeletion[i].Segment;
            _markedForDeletion.RemoveAt(i);
            Release(segment);
        }
    }

    /// <summary>Like <see cref="DeleteFilesDue"/>, for the cleaner: takes the lock, and does not throw for a closed or failed log.</summary>
    public void TryDeleteFilesDue()
    {
        lock (Lock)
        {
            if (_markedForDeletion.Count == 0 || !folder.IsUsable) return;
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
        if (!segment.DropHold()) return;
        // Delete in the background, so that neither a reader nor the writer waits for the deletion of a large file.
        if (segment.IsMarkedForDeletion) folder.Environment.RunInBackground(() => End(segment));
        else End(segment);
    }

    /// <summary>Releases the log's own holds. A running flush or read can open no file afterwards. Throws no disk error.</summary>
    public void Close()
    {
        // Skip the deletion delay, which exists only for readers in this process. The last reader deletes a segment that is still held.
        // Not in the background: at a stop, those threads have ended by now.
        // A failed truncation leaves segments in both lists.
        foreach (var segment in _all.Union(_markedForDeletion.Select(marked => marked.Segment)))
        {
            segment.PreventReopen();
            if (segment.DropHold()) End(segment);
        }
        _markedForDeletion.Clear();
    }

    private void End(Segment segment)
    {
        try
        {
            segment.End();
        }
        catch (Exception error) when (error.IsShortage())
        {
            ImmutableInterlocked.Push(ref _undeleted, segment);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // Fail the log, but do not throw: the caller's own operation has succeeded.
            folder.Fail(error);
        }
    }
}
