using System.Collections.Concurrent;

namespace Milena.Sql.Functions;

/// <summary>Caches what is built from strings that repeat in every row, such as patterns.</summary>
internal sealed class Cache<T>(Func<string, T> make)
{
    private const int Capacity = 1000;
    private const int MaxLength = 10_000;

    private readonly ConcurrentDictionary<string, T> _values = new();

    public T Get(string text)
    {
        if (_values.TryGetValue(text, out var known))
        {
            return known;
        }

        // Limit length and count, so that strings that differ in every row do not fill the memory.
        if (text.Length > MaxLength)
        {
            return make(text);
        }

        if (_values.Count >= Capacity)
        {
            _values.Clear();
        }

        return _values[text] = make(text);
    }
}
