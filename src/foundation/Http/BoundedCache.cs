using System.Collections.Concurrent;

namespace Milena.Http;

/// <summary>
/// A cache that clears itself completely when it is full. Entries in use are then soon added again. Thread-safe.
/// </summary>
/// <param name="capacity">The limit for the sum of the entries' costs.</param>
public sealed class BoundedCache<TKey, TValue>(long capacity)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, TValue> _entries = new();
    private long _cost;

    public int Count => _entries.Count;

    public bool TryGet(TKey key, out TValue value) => _entries.TryGetValue(key, out value!);

    public void Add(TKey key, TValue value, long cost)
    {
        if (Interlocked.Add(ref _cost, cost) > capacity)
        {
            _entries.Clear();
            Interlocked.Exchange(ref _cost, cost);
        }

        _entries[key] = value;
    }

    public void Forget(TKey key) => _entries.TryRemove(key, out _);
}
