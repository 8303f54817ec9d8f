using System.Collections.Concurrent;

namespace Milena.Sql.Functions;

/// <summary>Caches objects, such as compiled patterns, that are built from strings which repeat in every row.</summary>
internal sealed class Cache<T>(Func<string, T> make)
{
    private const int Capacity = 1000;
    private const int MaxLength = 10_000;
    private const int MaxTotalLength = 100_000;

    /// <summary>The number of bytes that building a value may allocate per character of its string.</summary>
    private const long BytesPerCharacter = 512;

    private readonly ConcurrentDictionary<string, T> _values = new();
    private int _totalLength;

    public T Get(string text)
    {
        if (_values.TryGetValue(text, out var cached))
        {
            return cached;
        }

        CallGuard.Reserve(BytesPerCharacter * Math.Min(text.Length, MaxLength));

        // Limit length and count, so that strings that differ in every row do not fill the memory.
        if (text.Length > MaxLength)
        {
            return make(text);
        }

        var totalLength = Interlocked.Add(ref _totalLength, text.Length);
        if (totalLength > MaxTotalLength || _values.Count >= Capacity)
        {
            _values.Clear();
            Volatile.Write(ref _totalLength, text.Length);
        }

        var value = make(text);
        _values[text] = value;
        return value;
    }
}
