using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Entities;

/// <summary>A format that a key or value may have, with the name that PRINT shows.</summary>
/// <param name="Print">Returns the data as text, or null if the data is not in this format.</param>
internal sealed record PrintableFormat(
    string Name, Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask<string?>> Print)
{
    /// <summary>
    /// The start of the year 2500, the latest plausible window time. The last eight bytes of a text key decode to a
    /// later time, so this limit keeps text from being mistaken for a windowed key.
    /// </summary>
    private const long MaxWindowTimeMs = 16_725_225_600_000;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The value formats, the most specific first. The last one matches any bytes.</summary>
    /// <param name="registry">Null if there is no schema registry.</param>
    public static IReadOnlyList<PrintableFormat> CreateValueFormats(ISchemaRegistry? registry)
    {
        var formats = new List<PrintableFormat>();
        if (registry is not null)
        {
            formats.Add(CreateRegistryFormat("AVRO", SchemaFormat.Avro, registry));
            formats.Add(CreateRegistryFormat("PROTOBUF", SchemaFormat.Protobuf, registry));
        }

        AddFormat("JSON", data => IsJson(data) ? TryDecodeUtf8(data.Span) : null);
        if (registry is not null)
        {
            formats.Add(CreateRegistryFormat("JSON_SR", SchemaFormat.Json, registry));
        }

        AddFixedSizeFormat("KAFKA_INT", sizeof(int), data => FormatInteger(BinaryPrimitives.ReadInt32BigEndian(data)));
        AddFixedSizeFormat(
            "KAFKA_BIGINT", sizeof(long), data => FormatInteger(BinaryPrimitives.ReadInt64BigEndian(data)));
        AddFixedSizeFormat(
            "KAFKA_DOUBLE", sizeof(double), data => Values.TextOf(BinaryPrimitives.ReadDoubleBigEndian(data)));
        AddFormat("KAFKA_STRING", data => TryDecodeUtf8(data.Span));
        AddFormat("UNRECOGNISED_BYTES", data => EscapeBytes(data.Span));
        return formats;

        void AddFormat(string name, Func<ReadOnlyMemory<byte>, string?> print) =>
            formats.Add(new PrintableFormat(name, (data, _) => ValueTask.FromResult(print(data))));

        void AddFixedSizeFormat(string name, int size, Func<ReadOnlySpan<byte>, string> print) =>
            AddFormat(name, data => data.Length == size ? print(data.Span) : null);
    }

    /// <summary>The key formats: each value format, with and without a window.</summary>
    public static IReadOnlyList<PrintableFormat> CreateKeyFormats(ISchemaRegistry? registry)
    {
        var valueFormats = CreateValueFormats(registry);
        var keyFormats = new List<PrintableFormat>();
        foreach (var format in valueFormats.SkipLast(1))
        {
            keyFormats.Add(WithSessionWindow(format));
            keyFormats.Add(WithTimeWindow("HOPPING", format));
            keyFormats.Add(WithTimeWindow("TUMBLING", format));
            keyFormats.Add(format);
        }

        // The last format matches any bytes, so it has no windowed variants.
        keyFormats.Add(valueFormats[^1]);
        return keyFormats;
    }

    private static PrintableFormat CreateRegistryFormat(string name, SchemaFormat format, ISchemaRegistry registry) =>
        new(name, new PrintableSchemas(registry, format).PrintAsync);

    /// <summary>
    /// A key with a session window: the key's bytes, then the window's end and start as 64-bit integers.
    /// </summary>
    private static PrintableFormat WithSessionWindow(PrintableFormat format) =>
        new($"SESSION({format.Name})", async (data, cancellation) =>
        {
            if (data.Length <= 2 * sizeof(long))
            {
                return null;
            }

            var end = BinaryPrimitives.ReadInt64BigEndian(data.Span[^(2 * sizeof(long))..]);
            var start = BinaryPrimitives.ReadInt64BigEndian(data.Span[^sizeof(long)..]);
            if (start < 0 || start > end || end > MaxWindowTimeMs)
            {
                return null;
            }

            var key = await format.Print(data[..^(2 * sizeof(long))], cancellation);
            return key is null ? null : $"[{key}@{start}/{end}]";
        });

    /// <summary>A key with a time window. Its bytes hold only the start of the window, not the end.</summary>
    private static PrintableFormat WithTimeWindow(string kind, PrintableFormat format) =>
        new($"{kind}({format.Name})", async (data, cancellation) =>
        {
            if (data.Length <= sizeof(long))
            {
                return null;
            }

            var start = BinaryPrimitives.ReadInt64BigEndian(data.Span[^sizeof(long)..]);
            if (start is < 0 or > MaxWindowTimeMs)
            {
                return null;
            }

            var key = await format.Print(data[..^sizeof(long)], cancellation);
            return key is null ? null : $"[{key}@{start}/-]";
        });

    private static string FormatInteger(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static bool IsJson(ReadOnlyMemory<byte> data)
    {
        try
        {
            var reader = new Utf8JsonReader(data.Span);
            while (reader.Read())
            {
                // Only check that the data can be parsed to its end.
            }

            return data.Length > 0;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string? TryDecodeUtf8(ReadOnlySpan<byte> data)
    {
        try
        {
            return data.Length == 0 ? null : Utf8.GetString(data);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    private static string EscapeBytes(ReadOnlySpan<byte> data)
    {
        var text = new StringBuilder();
        foreach (var value in data)
        {
            var isPrintableAscii = value is >= (byte)' ' and <= (byte)'~';
            if (isPrintableAscii && value != (byte)'\\')
            {
                text.Append((char)value);
            }
            else
            {
                text.Append(CultureInfo.InvariantCulture, $"\\x{value:X2}");
            }
        }

        return text.ToString();
    }
}
