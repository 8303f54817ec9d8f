namespace Milena.Broker.Sharing;

/// <summary>
/// Holds a record back while an earlier record of the same key is incomplete, so that each key is processed in order
/// (<c>share.ordering=key</c>).
/// </summary>
/// <remarks>
/// Keys are compared by a 64-bit hash. A collision only makes two keys wait for each other needlessly.
/// </remarks>
internal sealed class KeyOrder
{
    private readonly Dictionary<long, ulong> _keyHashByOffset = [];
    private readonly HashSet<ulong> _blockedKeys = [];

    /// <summary>Recomputes the blocked keys for an acquisition that starts at <paramref name="from"/>.</summary>
    /// <param name="flight">
    /// The records in flight. Acquired and waiting records hold back later records of their keys.
    /// </param>
    public void Begin(IEnumerable<InFlight> flight, long startOffset, long from, long nowMs)
    {
        foreach (var completedOffset in _keyHashByOffset.Keys.Where(offset => offset < startOffset).ToList())
        {
            _keyHashByOffset.Remove(completedOffset);
        }

        _blockedKeys.Clear();
        foreach (var range in flight.Where(range => !range.IsDone))
        {
            var lastBlocking = range.IsFree(nowMs) ? Math.Min(range.Last, from - 1) : range.Last;
            for (var offset = range.First; offset <= lastBlocking; offset++)
            {
                if (_keyHashByOffset.TryGetValue(offset, out var key))
                {
                    _blockedKeys.Add(key);
                }
            }
        }
    }

    /// <summary>
    /// Stores the key of a record, which must be known before <see cref="TryClaimKey"/> is called. Records without a
    /// key are not ordered.
    /// </summary>
    public void SetKeyHash(long offset, ulong key) => _keyHashByOffset[offset] = key;

    /// <summary>The first offset of a range that is not known to wait for its key; null if all of them wait.</summary>
    public long? FindUnblockedOffset(long first, long last)
    {
        for (var offset = first; offset <= last; offset++)
        {
            if (!_keyHashByOffset.TryGetValue(offset, out var key) || !_blockedKeys.Contains(key))
            {
                return offset;
            }
        }

        return null;
    }

    /// <summary>
    /// Whether a record may be delivered. Call it once per record, in order of offset: the record holds back later
    /// records of its key, whatever the result.
    /// </summary>
    public bool TryClaimKey(long offset)
    {
        if (!_keyHashByOffset.TryGetValue(offset, out var key))
        {
            return true;
        }

        return _blockedKeys.Add(key);
    }
}
