namespace Milena.Broker.Sharing;

/// <summary>
/// Holds a record back while an earlier record of the same key is incomplete, so that each key is processed in order (<c>share.ordering=key</c>).
/// </summary>
/// <remarks>Keys are compared by a 64-bit hash. A collision only makes two keys wait for each other needlessly.</remarks>
internal sealed class KeyOrder
{
    private readonly Dictionary<long, ulong> _keys = [];
    private readonly HashSet<ulong> _busy = [];

    /// <summary>Begins to give out records from an offset on.</summary>
    /// <param name="flight">The records in flight. Acquired and waiting records hold back later records of their keys.</param>
    public void Begin(IEnumerable<InFlight> flight, long startOffset, long from, long nowMs)
    {
        foreach (var completedOffset in _keys.Keys.Where(offset => offset < startOffset).ToList())
        {
            _keys.Remove(completedOffset);
        }

        _busy.Clear();
        foreach (var range in flight.Where(range => !range.IsDone))
        {
            var canBeAcquiredNow = range.First >= from && range.IsFree(nowMs);
            if (canBeAcquiredNow)
            {
                continue;
            }

            for (var offset = range.First; offset <= range.Last; offset++)
            {
                if (_keys.TryGetValue(offset, out var key))
                {
                    _busy.Add(key);
                }
            }
        }
    }

    /// <summary>
    /// Stores the key of a record, which must be known before <see cref="MayTake"/> is called. Records without a key are not ordered.
    /// </summary>
    public void Learn(long offset, ulong key) => _keys[offset] = key;

    /// <summary>
    /// Whether a record may be delivered. Call it once per record, in order of offset: the record holds back later records of its key, whatever the
    /// result.
    /// </summary>
    public bool MayTake(long offset)
    {
        if (!_keys.TryGetValue(offset, out var key))
        {
            return true;
        }

        return _busy.Add(key);
    }
}
