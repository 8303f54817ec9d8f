namespace Milena.Streams;

/// <summary>
/// The earliest timestamp in a range of offsets that grows at its end and shrinks at its start. No I/O.
/// </summary>
internal sealed class EarliestTimes
{
    /// <summary>Offsets are grouped into blocks of this size, with at most one entry each, to limit memory.</summary>
    private const int BlockRecords = 1024;

    /// <summary>
    /// A monotonic queue: offsets and times both ascend. Each entry holds the earliest timestamp of all records after
    /// the previous entry's offset.
    /// </summary>
    private readonly List<(long LastOffset, long TimeMs)> _entries = [];

    public long EndOffset { get; private set; }

    /// <summary>
    /// The earliest timestamp, or <see cref="long.MaxValue"/> if the range has no record. It may be too early, because
    /// records that were removed from the first block can still count.
    /// </summary>
    public long EarliestMs => _entries.Count == 0 ? long.MaxValue : _entries[0].TimeMs;

    public void Add(long offset, long timeMs)
    {
        SkipTo(offset + 1);
        if (timeMs < 0)
        {
            // Tasks drop records with negative timestamps, so these do not count.
            return;
        }

        while (_entries.Count > 0)
        {
            var last = _entries[^1];
            var isSameBlock = last.LastOffset / BlockRecords == offset / BlockRecords;
            if (last.TimeMs < timeMs && !isSameBlock)
            {
                break;
            }

            timeMs = Math.Min(timeMs, last.TimeMs);
            _entries.RemoveAt(_entries.Count - 1);
        }

        _entries.Add((offset, timeMs));
    }

    /// <summary>Extends the range by offsets that have no records.</summary>
    public void SkipTo(long offset) => EndOffset = Math.Max(EndOffset, offset);

    public void RemoveBelow(long offset)
    {
        SkipTo(offset);
        _entries.RemoveAll(entry => entry.LastOffset < offset);
    }
}
