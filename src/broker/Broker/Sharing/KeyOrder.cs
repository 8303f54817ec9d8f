namespace Milena.Broker.Sharing;

/// <summary>Holds records back while an earlier one of the same key is not done with, so that a key's records are processed one after the other (<c>share.ordering=key</c>).</summary>
/// <remarks>Keys are compared by a hash of 64 bits: two that have the same wait for each other without need, and nothing else happens.</remarks>
internal sealed class KeyOrder
{
    private readonly Dictionary<long, ulong> _keys = [];
    private readonly HashSet<ulong> _busy = [];

    /// <summary>Begins to give out records from an offset on.</summary>
    /// <param name="flight">The records in flight: those in consumers' hands, and those that wait, hold back others.</param>
    public void Begin(IEnumerable<InFlight> flight, long startOffset, long from, long nowMs)
    {
        foreach (var done in _keys.Keys.Where(offset => offset < startOffset).ToList())
        {
            _keys.Remove(done);
        }

        _busy.Clear();
        foreach (var range in flight.Where(range => !range.IsDone && (range.First < from || !range.IsFree(nowMs))))
        {
            for (var offset = range.First; offset <= range.Last; offset++)
            {
                if (_keys.TryGetValue(offset, out var key))
                {
                    _busy.Add(key);
                }
            }
        }
    }

    /// <summary>Tells the key of a record, which must be known before <see cref="MayTake"/> is asked. Records without a key are in no order.</summary>
    public void Learn(long offset, ulong key) => _keys[offset] = key;

    /// <summary>Whether a record may be given out. Asked in the order of the offsets, and once of each: the record holds back those behind it, whatever the answer.</summary>
    public bool MayTake(long offset) => !_keys.TryGetValue(offset, out var key) || _busy.Add(key);
}
