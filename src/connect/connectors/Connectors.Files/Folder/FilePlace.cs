using System.Collections;

namespace Milena.Connectors.Files;

/// <summary>The offset behind a record of a file, with what tells this file from a later one of the same name.</summary>
/// <param name="Offset">How many records of the file have been read.</param>
/// <param name="Length">Of the file when it was read, in bytes.</param>
/// <param name="Modified">In milliseconds since 1970.</param>
/// <param name="Print">Of the first and last bytes.</param>
/// <param name="IsFinished">Whether no more records follow.</param>
internal sealed record FilePlace(long Offset, long Length, long Modified, string Print, bool IsFinished) : IReadOnlyDictionary<string, object?>
{
    public const string PartitionKey = "fileName";
    public const string OffsetKey = "offset";
    public const string LengthKey = "length";
    private const string ModifiedKey = "modified";
    private const string PrintKey = "print";
    private const string FinishedKey = "finished";
    private const string RulesKey = "rules";

    /// <summary>Whether the last record was taken because the file ended there. More of it may have come since.</summary>
    public bool IsAtEnd { get; init; } = IsFinished;

    public ReadingRules Rules { get; init; } = ReadingRules.Latest;

    // Not kept: few of them are ever stored.
    private Dictionary<string, object?> Map => new()
    {
        [OffsetKey] = Offset,
        [LengthKey] = Length,
        [ModifiedKey] = Modified,
        [PrintKey] = Print,
        [FinishedKey] = IsFinished,
        [RulesKey] = (long)Rules,
    };

    int IReadOnlyCollection<KeyValuePair<string, object?>>.Count => Map.Count;

    IEnumerable<string> IReadOnlyDictionary<string, object?>.Keys => Map.Keys;

    IEnumerable<object?> IReadOnlyDictionary<string, object?>.Values => Map.Values;

    object? IReadOnlyDictionary<string, object?>.this[string key] => Map[key];

    /// <returns>Null where the offset does not tell which file it is about, as those of other connectors.</returns>
    public static FilePlace? Read(IReadOnlyDictionary<string, object?>? offset) =>
        offset is not null && offset.GetValueOrDefault(OffsetKey) is long count && offset.GetValueOrDefault(LengthKey) is long length
            ? new FilePlace(count, length, offset.GetValueOrDefault(ModifiedKey) as long? ?? 0, offset.GetValueOrDefault(PrintKey) as string ?? "", offset.GetValueOrDefault(FinishedKey) is true)
            {
                // An offset that a user has set has neither rules nor a print.
                Rules = offset.GetValueOrDefault(RulesKey) is 1L || (!offset.ContainsKey(RulesKey) && offset.ContainsKey(PrintKey))
                    ? ReadingRules.First
                    : ReadingRules.Latest,
            }
            : null;

    bool IReadOnlyDictionary<string, object?>.ContainsKey(string key) => Map.ContainsKey(key);

    bool IReadOnlyDictionary<string, object?>.TryGetValue(string key, out object? value) => Map.TryGetValue(key, out value);

    IEnumerator<KeyValuePair<string, object?>> IEnumerable<KeyValuePair<string, object?>>.GetEnumerator() => Map.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => Map.GetEnumerator();
}
