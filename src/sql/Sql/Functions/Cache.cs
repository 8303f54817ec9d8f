using System.Collections.Concurrent;

namespace Milena.Sql.Functions;

/// <summary>Keeps what was made of texts that come again with each row, such as patterns.</summary>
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

        // Texts that differ with each row must not fill the memory.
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
