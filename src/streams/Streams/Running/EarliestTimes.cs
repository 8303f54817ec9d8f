namespace Milena.Streams;

/// <summary>
/// The earliest timestamp in a range of offsets that grows at its end and shrinks at its start. No I/O.
/// </summary>
internal sealed class EarliestTimes
{
    /// <summary>Records of one block share an entry, which bounds the memory.</summary>
    private const int BlockRecords = 1024;

    /// <summary>
    /// Both members ascend. An entry's time is the earliest from the previous entry's offset to the end of the range.
    /// </summary>
    private readonly List<(long LastOffset, long TimeMs)> _entries = [];

    public long EndOffset { get; private set; }

    /// <summary>
    /// May be that of a removed record in the block of the first offset. <see cref="long.MaxValue"/> if the range has
    /// no record.
    /// </summary>
    public long EarliestMs => _entries.Count == 0 ? long.MaxValue : _entries[0].TimeMs;

    public void Add(long offset, long timeMs)
    {
        SkipTo(offset + 1);
        if (timeMs < 0)
        {
            // A task drops such a record.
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
