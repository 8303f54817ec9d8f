using System.Collections.Concurrent;

namespace Milena.Connect.Runtime;

/// <summary>
/// Caches values that are expensive to create. It is cleared when full, so that input with ever new keys cannot grow
/// it.
/// </summary>
internal sealed class BoundedCache<TKey, TValue>(int max)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, TValue> _values = [];

    public TValue GetOrAdd(TKey key, Func<TKey, TValue> make)
    {
        if (_values.TryGetValue(key, out var value))
        {
            return value;
        }

        value = make(key);
        if (_values.Count >= max)
        {
            _values.Clear();
        }

        _values[key] = value;
        return value;
    }
}
