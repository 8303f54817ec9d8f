namespace Milena.Operations.Records;

/// <summary>How far one partition is searched, and what was found there and not yet returned.</summary>
/// <param name="low">The first offset to search.</param>
/// <param name="high">The offset after the last one to search.</param>
/// <param name="isBackwards">Whether the search begins at the end.</param>
/// <param name="maxFound">The most records to keep, since the whole search returns no more.</param>
internal sealed class PartitionSearch(int partition, long low, long high, bool isBackwards, int maxFound)
{
    private const long MaxWindow = 100_000;

    private readonly LinkedList<ShownRecord> _found = new();
    private readonly LinkedList<ShownRecord> _reading = new();
    private (long From, long To) _window;
    private long _low = low;
    private long _high = high;
    private long _nextSize;
    private DateTimeOffset? _reached;
    private DateTimeOffset? _reachedInWindow;
    private long? _returned;
    private bool _hasLeftOut;
    private long _read;
    private long _bytes;

    public int Partition => partition;

    /// <summary>Whether the whole range was searched. Found records may still wait to be taken.</summary>
    public bool IsSearched => _low >= _high;

    public bool HasFound => _found.Count > 0;

    /// <summary>
    /// A bound for the timestamps of the records still to come, in the direction of the search, if the partition is ordered by
    /// time. Null while unknown.
    /// </summary>
    public DateTimeOffset? Time => HasFound ? First.Time : _reached;

    private ShownRecord First => isBackwards ? _found.Last!.Value : _found.First!.Value;

    /// <summary>Where a further search begins in this partition.</summary>
    public long Next =>
        HasFound ? (isBackwards ? First.Offset + 1 : First.Offset)
        : _hasLeftOut && _returned is { } returned ? (isBackwards ? returned : returned + 1)
        : isBackwards ? _high : _low;

    /// <summary>
    /// Returns the next offset range to read. Ranges double, so that a long search takes few steps and a short one reads few records.
    /// </summary>
    /// <param name="firstSize">The number of offsets in the first range.</param>
    /// <param name="maxBytes">The size limit of a range, estimated from the records read so far.</param>
    public (long From, long To) Advance(long firstSize, long maxBytes)
    {
        _nextSize = _nextSize == 0 ? firstSize : Math.Min(_nextSize * 2, MaxWindow);
        if (_read > 0)
        {
            _nextSize = Math.Clamp(maxBytes * _read / Math.Max(1, _bytes), 1, _nextSize);
        }

        return _window = isBackwards ? (Math.Max(_low, _high - _nextSize), _high) : (_low, Math.Min(_high, _low + _nextSize));
    }

    /// <param name="record">The next record of the range, in offset order.</param>
    /// <param name="isWanted">Whether the filter accepts it.</param>
    /// <returns>Whether to read more of the range.</returns>
    public bool Add(ShownRecord record, bool isWanted)
    {
        _read++;
        _bytes += record.Bytes;
        if (isWanted)
        {
            _reading.AddLast(record);
            if (isBackwards && _reading.Count > maxFound)
            {
                _reading.RemoveFirst();
                _hasLeftOut = true;
            }
        }

        if (!isBackwards)
        {
            // A forward search keeps its progress, even if it ends within the range.
            _low = record.Offset + 1;
            _reached = _reached > record.Time ? _reached : record.Time;
            Keep();
            return _found.Count < maxFound;
        }

        _reachedInWindow = _reachedInWindow < record.Time ? _reachedInWindow : record.Time;
        return true;
    }

    /// <summary>Called when the range was read to its end.</summary>
    public void Complete()
    {
        if (isBackwards)
        {
            Keep();
            _high = _window.From;
            _reached = _reached < _reachedInWindow ? _reached : _reachedInWindow ?? _reached;
        }
        else if (_found.Count < maxFound)
        {
            _low = Math.Max(_low, _window.To);
        }
    }

    /// <summary>Called when the search ends within a range.</summary>
    public void Abandon()
    {
        if (isBackwards)
        {
            _reading.Clear();
        }
    }

    public ShownRecord Take()
    {
        var first = First;
        if (isBackwards)
        {
            _found.RemoveLast();
        }
        else
        {
            _found.RemoveFirst();
        }

        _returned = first.Offset;
        return first;
    }

    private void Keep()
    {
        while (_reading.First is { } node)
        {
            _reading.RemoveFirst();
            _found.AddLast(node);
        }
    }
}
