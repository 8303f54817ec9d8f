using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The result of reading a whole segment, and of comparing its indexes with its batches.</summary>
/// <param name="IndexFault">
/// Why the segment's files must be written again from its batches; null if they need not.
/// </param>
internal sealed record SegmentCheck(ImmutableArray<DamagedRange> Damage, string? IndexFault)
{
    /// <param name="isSealed">False if the indexes may grow beyond the bounds meanwhile.</param>
    public static SegmentCheck Run(SegmentBounds bounds, bool isSealed, LeaderEpochs epochs, CleanerThrottle throttle)
    {
        var segment = bounds.Segment;
        // Check explicitly: a deleted file stays readable while it is open, but would be missing after a restart.
        var isFilePresent = segment.IsFilePresent;
        var damage = ImmutableArray.CreateBuilder<DamagedRange>();
        using var reader = new BatchReader(bounds, epochs, throttle: throttle);
        var offsetCursor = new IndexCursor<(long Offset, int Position)>(segment.Offsets.Entries());
        var timeCursor = new IndexCursor<(long Timestamp, long Offset)>(segment.Times.Entries());
        long largestTimestamp = RecordBatchHeader.None;
        while (true)
        {
            while (reader.MoveNext())
            {
                var header = reader.Header;
                largestTimestamp = Math.Max(largestTimestamp, header.MaxTimestamp);
                if (offsetCursor.Current == (header.LastOffset, reader.Position))
                {
                    offsetCursor.MoveNext();
                }

                if (timeCursor.Current is { } entry && MatchesBatch(entry, header))
                {
                    timeCursor.MoveNext();
                }
            }
            if (reader.Fault is null)
            {
                break;
            }

            damage.Add(reader.SkipDamage());
        }
        if (damage.Count > 0)
        {
            return new SegmentCheck(damage.ToImmutable(), IndexFault: null);
        }

        if (!isFilePresent)
        {
            return new SegmentCheck([], "its file is deleted");
        }

        if (!segment.Transactions.Verify())
        {
            return new SegmentCheck([], "its transaction index is damaged");
        }

        if (offsetCursor.Current is { } offsetEntry && ShouldHaveMatched(offsetEntry.Offset))
        {
            return new SegmentCheck([], "its offset index is damaged");
        }

        var hasUnmatchedTimeEntry = timeCursor.Current is { } timeEntry && ShouldHaveMatched(timeEntry.Offset);
        if (hasUnmatchedTimeEntry || segment.LargestTimestamp < largestTimestamp)
        {
            return new SegmentCheck([], "its time index is damaged");
        }

        return new SegmentCheck([], IndexFault: null);

        // An active segment's indexes may have entries for batches that were appended during the check.
        bool ShouldHaveMatched(long entryOffset) => isSealed || entryOffset < reader.NextOffset;
    }

    private static bool MatchesBatch((long Timestamp, long Offset) timeEntry, in RecordBatchHeader header) =>
        timeEntry.Timestamp == header.MaxTimestamp
        && timeEntry.Offset >= header.BaseOffset
        && timeEntry.Offset <= header.LastOffset;

    /// <summary>The first entry of an index that no batch has matched yet; null when all have matched.</summary>
    private sealed class IndexCursor<T>
        where T : struct
    {
        private readonly IEnumerator<T> _entries;

        public IndexCursor(IEnumerable<T> entries)
        {
            _entries = entries.GetEnumerator();
            MoveNext();
        }

        public T? Current { get; private set; }

        public void MoveNext() => Current = _entries.MoveNext() ? _entries.Current : null;
    }
}
