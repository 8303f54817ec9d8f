using Milena.Model;

namespace Milena.Storage;

/// <summary>Consecutive whole batches of a segment that are known to be intact. The default is empty.</summary>
/// <param name="EndOffset">The offset after the last batch.</param>
internal readonly record struct IntactRange(int Position, int EndPosition, long EndOffset)
{
    public bool Contains(int position, int bytes) => position >= Position && bytes <= EndPosition - position;

    public bool Touches(in IntactRange other) => Position <= other.EndPosition && other.Position <= EndPosition;

    public IntactRange MergeWith(in IntactRange other) => new(
        Math.Min(Position, other.Position),
        Math.Max(EndPosition, other.EndPosition),
        Math.Max(EndOffset, other.EndOffset));
}

/// <summary>
/// The ranges of a segment that fetches have checked, or that were appended, in one short period. Further fetches send
/// them without a check. Thread-safe.
/// </summary>
/// <remarks>
/// A check says something about the copy in the page cache, and nothing about the disk. So the period ends as soon as
/// that copy may have been replaced: the file's <see cref="FileStamp"/> changes other than by an append, or a range is
/// no longer cached. <see cref="MaxAge"/> limits what neither shows: a page that is evicted, and loaded again by
/// read-ahead or by another process.
/// <para>
/// Only a large fetch begins a period. Other segments have no instance, and their appends no extra system calls.
/// </para>
/// </remarks>
internal sealed class RecentChecks
{
    /// <summary>Fewer bytes are cheaper to check than to confirm, because they are read anyway to be sent.</summary>
    public const int MinBytes = 64 << 10;

    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(5);

    /// <summary>A consumer extends one range, and consumers that are close to each other share it.</summary>
    private const int MaxRanges = 16;

    private readonly Lock _gate = new();
    private readonly LazyFile _file;
    private readonly TimeProvider _clock;
    private readonly long _startedAt;

    /// <summary>No two of them touch. The one that was extended last is at the end.</summary>
    private readonly List<IntactRange> _ranges = [];
    private FileStamp? _stamp;
    private bool _isAppending;
    private volatile bool _hasEnded;

    private RecentChecks(LazyFile file, FileStamp stamp, TimeProvider clock)
    {
        _file = file;
        _stamp = stamp;
        _clock = clock;
        _startedAt = clock.GetTimestamp();
    }

    /// <returns>Null if the segment has no running period.</returns>
    public static RecentChecks? Of(Segment segment)
    {
        if (segment.RecentChecks is not { } checks)
        {
            return null;
        }

        var isExpired = checks._clock.GetElapsedTime(checks._startedAt) >= MaxAge;
        if (isExpired || checks._hasEnded || segment.IsSuspect || segment.IsDamaged)
        {
            Forget(segment);
            return null;
        }

        return checks;
    }

    /// <summary>Begins a period without ranges, if the system shows what is in its page cache.</summary>
    /// <param name="position">Of a byte that was just read.</param>
    public static void Begin(Segment segment, int position, TimeProvider clock)
    {
        if (segment.File.IsCached(position, length: 1) && segment.File.ReadStamp() is { } stamp)
        {
            segment.RecentChecks = new RecentChecks(segment.File, stamp, clock);
        }
    }

    public static void Forget(Segment segment)
    {
        if (segment.RecentChecks is { } checks)
        {
            checks._hasEnded = true;
            segment.RecentChecks = null;
        }
    }

    /// <summary>Writes validated batches at the segment's end. They count as checked if a period is running.</summary>
    public static void WriteBatches(Segment segment, ReadOnlySpan<byte> batches)
    {
        if (Of(segment) is not { } checks || !checks.TryBeginAppend())
        {
            segment.Write(batches);
            return;
        }

        try
        {
            segment.Write(batches);
            checks.EndAppend(new IntactRange(segment.Size, segment.Size + batches.Length, FindEndOffset(batches)));
        }
        catch
        {
            checks._hasEnded = true;
            throw;
        }
    }

    /// <summary>Finds the range that has at least <see cref="MinBytes"/> from a position on.</summary>
    /// <returns>An empty range if there is none. Any other needs <see cref="TryConfirm"/> after its use.</returns>
    public IntactRange FindRange(int position)
    {
        lock (_gate)
        {
            foreach (var range in _ranges)
            {
                if (range.Contains(position, MinBytes))
                {
                    return range;
                }
            }

            return default;
        }
    }

    /// <summary>Adds the range of a read that began within this period, unless the period has to end.</summary>
    /// <param name="trustedBytes">How many bytes from the range's start on the read has not checked itself.</param>
    /// <returns>False if those bytes must be checked after all.</returns>
    public bool TryConfirm(in IntactRange range, int trustedBytes)
    {
        if (trustedBytes > 0 && !_file.IsCached(range.Position, trustedBytes))
        {
            _hasEnded = true;
        }

        lock (_gate)
        {
            EndIfFileHasChanged();
            AddRange(range);
            return !_hasEnded;
        }
    }

    private static long FindEndOffset(ReadOnlySpan<byte> batches)
    {
        RecordBatchHeader header = default;
        for (var position = 0; position < batches.Length; position += header.SizeInBytes)
        {
            RecordBatchHeader.TryRead(batches[position..], out header);
        }

        return header.NextOffset;
    }

    private bool TryBeginAppend()
    {
        lock (_gate)
        {
            EndIfFileHasChanged();
            _isAppending = !_hasEnded;
            return _isAppending;
        }
    }

    private void EndAppend(in IntactRange range)
    {
        lock (_gate)
        {
            var stamp = _file.ReadStamp();
            if (stamp?.CacheLosses != _stamp?.CacheLosses)
            {
                _hasEnded = true;
            }

            _stamp = stamp;
            _isAppending = false;
            AddRange(range);
        }
    }

    private void EndIfFileHasChanged()
    {
        var stamp = _file.ReadStamp();
        var isWrittenByOthers = !_isAppending && stamp?.WrittenAt != _stamp?.WrittenAt;
        if (isWrittenByOthers || stamp?.CacheLosses != _stamp?.CacheLosses)
        {
            _hasEnded = true;
        }
    }

    private void AddRange(IntactRange range)
    {
        for (var i = _ranges.Count - 1; i >= 0; i--)
        {
            if (_ranges[i].Touches(range))
            {
                range = range.MergeWith(_ranges[i]);
                _ranges.RemoveAt(i);
            }
        }

        if (_ranges.Count == MaxRanges)
        {
            _ranges.RemoveAt(0);
        }

        _ranges.Add(range);
    }
}
