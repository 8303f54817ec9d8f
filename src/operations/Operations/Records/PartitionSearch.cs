namespace Milena.Operations.Records;

/// <summary>How far one partition is searched, and what was found there and not yet returned.</summary>
/// <param name="low">The first offset to search.</param>
/// <param name="high">The one behind the last.</param>
/// <param name="isBackwards">Whether the search begins at the end.</param>
/// <param name="maxFound">More than this are not kept: the whole search returns no more.</param>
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

    /// <summary>Whether nothing is left to search; something may still be found.</summary>
    public bool IsSearched => _low >= _high;

    public bool HasFound => _found.Count > 0;

    /// <summary>No record that comes out of this partition later lies on the wrong side of this time, as far as records lie in the order of time. Null while nothing is known.</summary>
    public DateTimeOffset? Time => HasFound ? First.Time : _reached;

    private ShownRecord First => isBackwards ? _found.Last!.Value : _found.First!.Value;

    /// <summary>Where a further search begins in this partition.</summary>
    public long Next =>
        HasFound ? (isBackwards ? First.Offset + 1 : First.Offset)
        : _hasLeftOut && _returned is { } returned ? (isBackwards ? returned : returned + 1)
        : isBackwards ? _high : _low;

    /// <summary>What to read next. Stretches double, so that a search among many records takes few steps, and one for few records reads few.</summary>
    /// <param name="firstSize">Of the first stretch.</param>
    /// <param name="maxBytes">Of a stretch, as far as can be told from the records before.</param>
    public (long From, long To) Advance(long firstSize, long maxBytes)
    {
        _nextSize = _nextSize == 0 ? firstSize : Math.Min(_nextSize * 2, MaxWindow);
        if (_read > 0)
        {
            _nextSize = Math.Clamp(maxBytes * _read / Math.Max(1, _bytes), 1, _nextSize);
        }

        return _window = isBackwards ? (Math.Max(_low, _high - _nextSize), _high) : (_low, Math.Min(_high, _low + _nextSize));
    }

    /// <param name="record">Of the stretch, in the order of offsets.</param>
    /// <param name="isWanted">Whether the filter accepts it.</param>
    /// <returns>Whether more of the stretch are to be read.</returns>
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
            // What was read of a stretch counts, even when the search ends within it.
            _low = record.Offset + 1;
            _reached = _reached > record.Time ? _reached : record.Time;
            Keep();
            return _found.Count < maxFound;
        }

        _reachedInWindow = _reachedInWindow < record.Time ? _reachedInWindow : record.Time;
        return true;
    }

    /// <summary>The stretch was read to its end.</summary>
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

    /// <summary>The search ends within a stretch.</summary>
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
