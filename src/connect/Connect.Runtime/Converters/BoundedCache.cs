using System.Collections.Concurrent;

namespace Milena.Connect.Runtime;

/// <summary>
/// Caches values that are expensive to create. The cache is cleared when full, so that a stream of distinct keys cannot
/// make it grow without limit.
/// </summary>
internal sealed class BoundedCache<TKey, TValue>(int max)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, TValue> _values = [];

    public TValue GetOrAdd(TKey key, Func<TKey, TValue> createValue)
    {
        if (_values.TryGetValue(key, out var value))
        {
            return value;
        }

        value = createValue(key);
        if (_values.Count >= max)
        {
            _values.Clear();
        }

        _values[key] = value;
        return value;
    }
}
