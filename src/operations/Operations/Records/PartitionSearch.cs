using Milena.Platform;

namespace Milena.Operations.Records;

/// <summary>The search state of one partition: its progress, and the matches that were not yet returned.</summary>
/// <param name="low">The first offset to search.</param>
/// <param name="high">The offset after the last one to search.</param>
/// <param name="query">Supplies the direction, and the result limits, which also bound the buffered matches.</param>
/// <param name="memory">Accounts for the memory of all matches, including those already returned.</param>
internal sealed class PartitionSearch(
    int partition, long low, long high, RecordQuery query, MemoryReservation? memory = null)
{
    private const long MaxWindow = 500_000;
    private const int WindowGrowthFactor = 4;
    private const long BytesPerRecord = 300;

    private readonly bool _isBackwards = query.Start == RecordStart.Newest;

    /// <summary>
    /// The buffered matches in offset order. A new range is read only when this is empty, so all come from one range.
    /// </summary>
    private readonly LinkedList<ShownRecord> _found = new();

    private (long From, long To) _window;
    private long _low = low;
    private long _high = high;
    private long _nextSize;
    private long _offsetsReadInWindow;
    private DateTimeOffset? _reachedTime;
    private DateTimeOffset? _oldestTimeRead;
    private long _foundBytes;
    private long _recordsRead;
    private long _bytesRead;

    /// <summary>
    /// The offset after the newest match that a backward search evicted from the buffer. The next range ends there.
    /// </summary>
    private long? _evictedEndOffset;

    public int Partition => partition;

    /// <summary>Whether the whole range was searched. Found records may still wait to be taken.</summary>
    public bool IsSearched => _low >= _high;

    /// <summary>How many offsets are still to be read.</summary>
    public long RemainingOffsets => _high - _low - _offsetsReadInWindow;

    public bool HasMatches => _found.Count > 0;

    /// <summary>The matches that this partition would contribute if the search stopped now.</summary>
    public IEnumerable<ShownRecord> Found
    {
        get
        {
            if (!_isBackwards)
            {
                return _found;
            }

            // An unfinished range lacks its newest records, which would have to come first.
            return _offsetsReadInWindow == 0 ? _found.Reverse() : [];
        }
    }

    /// <summary>
    /// The timestamp of the next match, or else the time that the search has reached; null while unknown. If the
    /// partition is ordered by time, no remaining record precedes this time in search order.
    /// </summary>
    public DateTimeOffset? Time => HasMatches ? NextMatch.Value.Time : _reachedTime;

    /// <summary>The offset at which the search for the next page resumes.</summary>
    public long ResumeOffset
    {
        get
        {
            if (_isBackwards)
            {
                return HasMatches ? NextMatch.Value.Offset + 1 : _high;
            }

            return HasMatches ? NextMatch.Value.Offset : _low;
        }
    }

    private LinkedListNode<ShownRecord> NextMatch => _isBackwards ? _found.Last! : _found.First!;

    /// <summary>
    /// Returns the next offset range to read. Ranges grow, so that a long search takes few steps and a short one reads
    /// few records.
    /// </summary>
    /// <param name="firstSize">The number of offsets in the first range.</param>
    /// <param name="maxBytes">The size limit of a range, estimated from the records read so far.</param>
    public (long From, long To) Advance(long firstSize, long maxBytes)
    {
        _nextSize = _nextSize == 0 ? firstSize : Math.Min(_nextSize * WindowGrowthFactor, MaxWindow);
        if (_recordsRead > 0)
        {
            var recordsThatFit = (long)((double)maxBytes * _recordsRead / Math.Max(1, _bytesRead));
            _nextSize = Math.Clamp(recordsThatFit, 1, _nextSize);
        }

        if (_isBackwards)
        {
            _window = (Math.Max(_low, _high - _nextSize), _high);
        }
        else
        {
            _window = (_low, Math.Min(_high, _low + _nextSize));
        }

        return _window;
    }

    /// <param name="record">The next record of the range, in offset order.</param>
    /// <returns>Whether to read more of the range.</returns>
    public bool Add(ShownRecord record)
    {
        _recordsRead++;
        _bytesRead += record.Bytes;
        if (query.Filter.Accepts(record))
        {
            var match = record.Truncate(query.MaxText);
            memory?.Grow(EstimateMemory(match));
            _found.AddLast(match);
            _foundBytes += record.Bytes;
        }

        if (!_isBackwards)
        {
            // A forward search keeps its progress, even if it ends within the range.
            _low = record.Offset + 1;
            if (_reachedTime is null || record.Time >= _reachedTime)
            {
                _reachedTime = record.Time;
            }

            return !query.IsLimitReached(_found.Count, _foundBytes);
        }

        while (_found.First is { } oldest && query.IsLimitReached(_found.Count - 1, _foundBytes - oldest.Value.Bytes))
        {
            memory?.Shrink(EstimateMemory(oldest.Value));
            _evictedEndOffset = RemoveFound(oldest).Offset + 1;
        }

        _offsetsReadInWindow = record.Offset + 1 - _window.From;
        if (_oldestTimeRead is null || record.Time <= _oldestTimeRead)
        {
            _oldestTimeRead = record.Time;
        }

        return true;
    }

    /// <summary>Called when the range was read to its end, or as far as it was wanted.</summary>
    public void Complete()
    {
        if (_isBackwards)
        {
            _high = _evictedEndOffset ?? _window.From;
            if (_reachedTime is null || _oldestTimeRead <= _reachedTime)
            {
                _reachedTime = _oldestTimeRead;
            }
        }
        else if (!query.IsLimitReached(_found.Count, _foundBytes))
        {
            _low = Math.Max(_low, _window.To);
        }

        _offsetsReadInWindow = 0;
        _evictedEndOffset = null;
    }

    /// <summary>
    /// Called when the search is stopped. A backward search reads an unfinished range again, because its newest part is
    /// missing.
    /// </summary>
    public void Abandon()
    {
        if (_offsetsReadInWindow > 0)
        {
            _found.Clear();
            _foundBytes = 0;
            _offsetsReadInWindow = 0;
            _evictedEndOffset = null;
        }
    }

    public ShownRecord Take() => RemoveFound(NextMatch);

    private static long EstimateMemory(ShownRecord record)
    {
        var headerChars = record.Headers.Sum(header => (long)header.Name.Length + (header.Value?.Length ?? 0));
        var keyChars = (record.Key?.Text.Length ?? 0) + (record.Key?.Hex?.Length ?? 0);
        return BytesPerRecord + (sizeof(char) * (headerChars + keyChars + (record.Value?.Text.Length ?? 0)));
    }

    private ShownRecord RemoveFound(LinkedListNode<ShownRecord> node)
    {
        _found.Remove(node);
        _foundBytes -= node.Value.Bytes;
        return node.Value;
    }
}
