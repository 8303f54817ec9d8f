using System.Collections;

namespace Milena.Connectors.Files;

/// <summary>
/// The source offset after a record. It also identifies the file, to distinguish it from a later file of the same name.
/// </summary>
/// <param name="Offset">How many records of the file have been read.</param>
/// <param name="Length">The length of the file when it was read, in bytes.</param>
/// <param name="Modified">When the file was last written, in milliseconds since 1970.</param>
/// <param name="Print">A fingerprint of the file's first and last bytes.</param>
/// <param name="IsFinished">Whether no more records follow.</param>
internal sealed record FileOffset(long Offset, long Length, long Modified, string Print, bool IsFinished)
    : IReadOnlyDictionary<string, object?>
{
    public const string PartitionKey = "fileName";
    public const string OffsetKey = "offset";
    public const string LengthKey = "length";
    private const string ModifiedKey = "modified";
    private const string PrintKey = "print";
    private const string FinishedKey = "finished";
    private const string RulesKey = "rules";
    private const string FirstLineKey = "firstLine";
    private const string HeaderKey = "header";
    private const string PassedKey = "passed";

    /// <summary>
    /// Whether the last record that was read reached the end of the file. That record may have been incomplete, if the
    /// file has grown since.
    /// </summary>
    public bool IsAtEnd { get; init; } = IsFinished;

    public ReadingRules Rules { get; init; } = ReadingRules.Latest;

    public TableStart? Table { get; init; }

    /// <summary>
    /// The stored value of <see cref="OpenedFile.LastHandledRecord"/>. It exceeds <see cref="Offset"/> if bad records
    /// were skipped after the last good record.
    /// </summary>
    public long Passed { get; init; }

    // The dictionary is built on demand: every record has an offset, but few offsets are stored.
    private Dictionary<string, object?> Map
    {
        get
        {
            var map = new Dictionary<string, object?>
            {
                [OffsetKey] = Offset,
                [LengthKey] = Length,
                [ModifiedKey] = Modified,
                [PrintKey] = Print,
                [FinishedKey] = IsFinished,
                [RulesKey] = (long)Rules,
            };
            if (Table is not null)
            {
                map[FirstLineKey] = Table.Line;
                map[HeaderKey] = Table.HasNames;
            }

            if (Passed > Offset)
            {
                map[PassedKey] = Passed;
            }

            return map;
        }
    }

    int IReadOnlyCollection<KeyValuePair<string, object?>>.Count => Map.Count;

    IEnumerable<string> IReadOnlyDictionary<string, object?>.Keys => Map.Keys;

    IEnumerable<object?> IReadOnlyDictionary<string, object?>.Values => Map.Values;

    object? IReadOnlyDictionary<string, object?>.this[string key] => Map[key];

    /// <returns>Null if the offset does not identify its file. The offsets of the Java connector do not.</returns>
    public static FileOffset? Read(IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is null
            || offset.GetValueOrDefault(OffsetKey) is not long count
            || offset.GetValueOrDefault(LengthKey) is not long length)
        {
            return null;
        }

        var modified = offset.GetValueOrDefault(ModifiedKey) as long? ?? 0;
        var fingerprint = offset.GetValueOrDefault(PrintKey) as string ?? "";
        var isFinished = offset.GetValueOrDefault(FinishedKey) is true;

        // An offset that a user has set has neither rules nor a fingerprint.
        var rules = offset.GetValueOrDefault(RulesKey) switch
        {
            long edition and >= (long)ReadingRules.First and < (long)ReadingRules.Latest => (ReadingRules)edition,
            null when offset.ContainsKey(PrintKey) => ReadingRules.First,
            _ => ReadingRules.Latest,
        };

        TableStart? table = null;
        if (offset.GetValueOrDefault(FirstLineKey) is long line)
        {
            table = new TableStart(line, HasNames: offset.GetValueOrDefault(HeaderKey) is true);
        }

        return new FileOffset(count, length, modified, fingerprint, isFinished)
        {
            Rules = rules,
            Table = table,
            Passed = offset.GetValueOrDefault(PassedKey) as long? ?? 0,
        };
    }

    bool IReadOnlyDictionary<string, object?>.ContainsKey(string key) => Map.ContainsKey(key);

    bool IReadOnlyDictionary<string, object?>.TryGetValue(string key, out object? value) =>
        Map.TryGetValue(key, out value);

    IEnumerator<KeyValuePair<string, object?>> IEnumerable<KeyValuePair<string, object?>>.GetEnumerator() =>
        Map.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => Map.GetEnumerator();
}
