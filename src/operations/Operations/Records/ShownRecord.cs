using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Milena.Operations.Records.Shapes;
using Milena.Schemas;

namespace Milena.Operations.Records;

/// <summary>The format of a key or value.</summary>
public enum PartFormat
{
    /// <summary>Only in queries: detect the format of each record.</summary>
    Automatic,
    Text,
    Json,
    Avro,
    Protobuf,
    JsonSchema,
    MessagePack,
    Cbor,

    /// <summary>A big-endian number of 2, 4 or 8 bytes.</summary>
    Integer,

    /// <summary>A big-endian floating-point number of 4 or 8 bytes.</summary>
    Decimal,
    Hex,
    Base64,

    /// <summary>A record of an internal topic.</summary>
    Internal,
}

/// <summary>A record decoded for display.</summary>
/// <param name="Key">Null if the record has no key.</param>
/// <param name="Value">Null for a tombstone.</param>
/// <param name="Bytes">The size of key, value and headers.</param>
public sealed record ShownRecord(
    string Topic,
    int Partition,
    long Offset,
    DateTimeOffset Time,
    ShownPart? Key,
    ShownPart? Value,
    IReadOnlyList<ShownHeader> Headers,
    int Bytes)
{
    /// <summary>A sentence that explains a record of an internal topic; null for other records.</summary>
    public string? Meaning { get; init; }

    /// <summary>Set if the batch is damaged: why the record has neither key nor value.</summary>
    public string? Damage { get; init; }

    /// <summary>Whether the key, the value or a header was truncated.</summary>
    public bool IsCut => Key is { IsCut: true } || Value is { IsCut: true } || Headers.Any(header => header.IsCut);

    internal ShownRecord Truncate(int length)
    {
        if (length == int.MaxValue)
        {
            return this;
        }

        return this with
        {
            Key = Key?.Truncate(length),
            Value = Value?.Truncate(length),
            Headers = [.. Headers.Select(header => header.Truncate(length))],
        };
    }
}

/// <summary>A key or value.</summary>
/// <param name="Text">The display text. It is JSON for all structured formats.</param>
public sealed record ShownPart(PartFormat Format, string Text, int Bytes)
{
    /// <summary>Whether <see cref="Text"/> is JSON, unless it is cut.</summary>
    public bool IsJson =>
        Format is PartFormat.Json or PartFormat.Avro or PartFormat.Protobuf or PartFormat.JsonSchema
            or PartFormat.MessagePack or PartFormat.Cbor
            or PartFormat.Internal;

    /// <summary>The id in the registry; null where the data names none.</summary>
    public int? SchemaId { get; init; }

    /// <summary>The name of the schema's record or message type.</summary>
    public string? SchemaName { get; init; }

    /// <summary>The window that follows a windowed key; it is not part of <see cref="Text"/>.</summary>
    public KeyWindow? Window { get; init; }

    /// <summary>Why the data is shown as bytes, or what else is wrong with it.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether the data names a schema that the registry does not have, or no registry responds.</summary>
    public bool LacksSchema { get; init; }

    public bool IsCut { get; init; }

    /// <summary>Whether the data is masked, entirely or in part.</summary>
    public bool IsMasked { get; init; }

    /// <summary>
    /// All bytes of a key with a <see cref="Window"/>; null for other data, and where a mask forbids showing bytes.
    /// </summary>
    internal string? Hex { get; init; }

    /// <summary>The shape of the schema used for decoding; null if no schema was used.</summary>
    internal SchemaShape? Shape { get; init; }

    /// <summary>Whether the data appears to have a schema but could not be decoded with it.</summary>
    internal bool IsUnread { get; init; }

    /// <summary>
    /// Parses <see cref="Text"/>. Unpaired surrogates become U+FFFD, so that every string in the document can be read.
    /// </summary>
    public JsonDocument ParseJson() =>
        JsonDocument.Parse(
            RecordJson.Repair(Encoding.UTF8.GetBytes(Text)), new JsonDocumentOptions { MaxDepth = 1000 });

    internal ShownPart Truncate(int length) =>
        Text.Length <= length ? this : this with { Text = Texts.Cut(Text, length), Hex = null, IsCut = true };
}

/// <param name="Value">Null where the header has none.</param>
public sealed record ShownHeader(string Name, string? Value, bool IsCut = false)
{
    internal ShownHeader Truncate(int length) =>
        Value is null || Value.Length <= length ? this : this with { Value = Texts.Cut(Value, length), IsCut = true };
}

internal static partial class Texts
{
    private static readonly SearchValues<byte> Controls = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Append(127).Select(number => (byte)number).Except("\t\n\r"u8.ToArray())]);

    /// <summary>The first characters, without splitting a surrogate pair.</summary>
    public static string Cut(string text, int length)
    {
        var splitsPair = length > 0 && char.IsHighSurrogate(text[length - 1]);
        return splitsPair ? text[..(length - 1)] : text[..length];
    }

    /// <summary>
    /// Decodes UTF-8; null if the bytes are not readable text. Terminal colour codes are allowed, because logs have
    /// them.
    /// </summary>
    public static string? DecodeIfReadable(ReadOnlySpan<byte> bytes) =>
        !HasControlCharacters(bytes) && Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;

    /// <summary>
    /// Converts JSON to a string and unescapes emojis, which System.Text.Json always escapes, to make them searchable.
    /// </summary>
    public static string OfJson(ReadOnlySpan<byte> json) =>
        Escapes()
            .Replace(
                Encoding.UTF8.GetString(json),
                escape => escape.Length > 2 ? Regex.Unescape(escape.Value) : escape.Value);

    /// <summary>Matches an escaped backslash (to skip it), or an escaped surrogate pair.</summary>
    [GeneratedRegex(@"\\\\|\\uD[89AB][0-9A-F]{2}\\uD[C-F][0-9A-F]{2}")]
    private static partial Regex Escapes();

    private static bool HasControlCharacters(ReadOnlySpan<byte> bytes)
    {
        for (var at = bytes.IndexOfAny(Controls); at >= 0; at = bytes.IndexOfAny(Controls))
        {
            if (!bytes[at..].StartsWith("\e["u8))
            {
                return true;
            }

            bytes = bytes[(at + 2)..];
        }

        return false;
    }
}
