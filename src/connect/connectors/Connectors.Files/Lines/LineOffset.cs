using System.Collections;

namespace Milena.Connectors.Files;

/// <summary>The source offset after a line: <c>{"position": 30}</c>, with a fingerprint of its file.</summary>
/// <remarks>Every record has an offset, so this class avoids the cost of a real dictionary.</remarks>
internal sealed class LineOffset(long position, FileHead head) : IReadOnlyDictionary<string, object?>
{
    public const string Key = "position";
    public const string FingerprintKey = "milena_file";

    public int Count => 2;

    public IEnumerable<string> Keys => [Key, FingerprintKey];

    public IEnumerable<object?> Values => Keys.Select(key => this[key]);

    public object? this[string key]
    {
        get
        {
            if (!TryGetValue(key, out var value))
            {
                throw new KeyNotFoundException(key);
            }

            return value;
        }
    }

    public bool ContainsKey(string key) => key is Key or FingerprintKey;

    public bool TryGetValue(string key, out object? value)
    {
        value = key switch
        {
            Key => position,
            FingerprintKey => head.GetFingerprintBefore(position),
            _ => null,
        };
        return value is not null;
    }

    public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() =>
        Keys.Select(key => KeyValuePair.Create(key, this[key])).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
