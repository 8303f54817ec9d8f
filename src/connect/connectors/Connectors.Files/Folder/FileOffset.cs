using System.Collections;
using System.Text;
using Milena.Connect.Api;
using Milena.Platform.Text;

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
    public const long CurrentVersion = 4;
    public const string PartitionKey = "fileName";
    public const string OffsetKey = "offset";
    public const string LengthKey = "length";
    private const string ModifiedKey = "modified";
    private const string PrintKey = "print";
    private const string FinishedKey = "finished";
    private const string VersionKey = "rules";
    private const string CharsetKey = "charset";
    private const string SeparatorKey = "separator";
    private const string FirstLineKey = "firstLine";
    private const string HeaderKey = "header";
    private const string PassedKey = "passed";

    /// <summary>
    /// Whether the last record that was read reached the end of the file. That record may have been incomplete, if the
    /// file has grown since.
    /// </summary>
    public bool IsAtEnd { get; init; } = IsFinished;

    /// <summary>The version of the stored form, for <see cref="FileLayoutMigration"/>; null if it names none.</summary>
    public long? Version { get; private init; } = CurrentVersion;

    public FileLayout Layout { get; init; } = FileLayout.Unknown;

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
                [VersionKey] = Version,
            };
            if (Layout.Charset is { } charset)
            {
                map[CharsetKey] = charset.WebName;
            }

            if (Layout.Separator is { } separator)
            {
                map[SeparatorKey] = separator.ToString();
            }

            if (Layout.Table is { } table)
            {
                map[FirstLineKey] = table.Line;
                map[HeaderKey] = table.HasNames;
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
    /// <exception cref="ConnectException">Its character set or separator is invalid.</exception>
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
        TableStart? table = null;
        if (offset.GetValueOrDefault(FirstLineKey) is long line)
        {
            table = new TableStart(line, HasNames: offset.GetValueOrDefault(HeaderKey) is true);
        }

        return new FileOffset(count, length, modified, fingerprint, isFinished)
        {
            Version = offset.GetValueOrDefault(VersionKey) as long?,
            Layout = new FileLayout(ReadCharset(offset), ReadSeparator(offset), table),
            Passed = offset.GetValueOrDefault(PassedKey) as long? ?? 0,
        };
    }

    bool IReadOnlyDictionary<string, object?>.ContainsKey(string key) => Map.ContainsKey(key);

    bool IReadOnlyDictionary<string, object?>.TryGetValue(string key, out object? value) =>
        Map.TryGetValue(key, out value);

    IEnumerator<KeyValuePair<string, object?>> IEnumerable<KeyValuePair<string, object?>>.GetEnumerator() =>
        Map.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => Map.GetEnumerator();

    private static Encoding? ReadCharset(IReadOnlyDictionary<string, object?> offset)
    {
        if (offset.GetValueOrDefault(CharsetKey) is not { } name)
        {
            return null;
        }

        return Encodings.Find($"{name}")
            ?? throw new ConnectException($"The offset's {CharsetKey}, '{name}', is no known character set.");
    }

    private static char? ReadSeparator(IReadOnlyDictionary<string, object?> offset) =>
        offset.GetValueOrDefault(SeparatorKey) switch
        {
            null => null,
            string and [var separator] => separator,
            var other => throw new ConnectException($"The offset's {SeparatorKey}, '{other}', is not one character."),
        };
}
