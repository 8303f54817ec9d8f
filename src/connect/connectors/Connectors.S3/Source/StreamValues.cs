using System.Globalization;
using System.Text.Json;
using Milena.Connectors.Files;

namespace Milena.Connectors.S3;

/// <summary>Reads the formats in which one value follows the other.</summary>
internal static class StreamValues
{
    /// <summary>The longest line or piece of bytes.</summary>
    private const int MaxBytes = 128 << 20;

    /// <summary>A double holds every number of so many characters.</summary>
    private const int SafeLength = 15;

    private static readonly JsonDocumentOptions JsonOptions = new() { MaxDepth = PlainJson.WriterOptions.MaxDepth };

    public static IEnumerable<SchemaAndValue> OfBytes(Stream content, byte[] separator) =>
        PiecesOf(content, separator).Select(piece => new SchemaAndValue(Schema.Bytes.Optional(), piece.ToArray()));

    public static IEnumerable<SchemaAndValue> OfJson(Stream content) => PiecesOf(content, [(byte)'\n']).Select(line =>
    {
        using var json = JsonDocument.Parse(line, JsonOptions);
        return new SchemaAndValue(null, ValueOf(json.RootElement));
    });

    public static IEnumerable<SchemaAndValue> OfAvro(Stream content, ISourceTaskContext context)
    {
        var container = new AvroContainer("It", content);
        var reader = context.CreateAvroReader(container.Schema);
        while (container.ReadBlock() is var (count, packed))
        {
            var block = container.Unpack(packed);
            for (var i = 0; i < count; i++)
            {
                var value = reader.Read(block.Span, out var length);
                block = block[length..];
                yield return new SchemaAndValue(reader.Schema, value);
            }

            if (!block.IsEmpty)
            {
                throw new DataException("A block has more bytes than its values take.");
            }
        }
    }

    /// <returns>Each piece is valid until the next one is asked for.</returns>
    private static IEnumerable<ReadOnlyMemory<byte>> PiecesOf(Stream content, byte[] separator)
    {
        var buffer = new byte[StagingArea.BlockBytes];
        var start = 0;
        var end = 0;
        while (true)
        {
            while (buffer.AsSpan(start..end).IndexOf(separator) is var length and >= 0)
            {
                yield return buffer.AsMemory(start, length);
                start += length + separator.Length;
            }

            buffer.AsSpan(start..end).CopyTo(buffer);
            (start, end) = (0, end - start);
            if (end == buffer.Length)
            {
                Array.Resize(ref buffer, end < MaxBytes ? 2 * end : throw new DataException($"A record is longer than {MaxBytes} bytes."));
            }

            var count = content.ReadAtLeast(buffer.AsSpan(end), buffer.Length - end, throwOnEndOfStream: false);
            if (count == 0)
            {
                break;
            }

            end += count;
        }

        if (end > 0)
        {
            throw new DataException($"It is cut off, or was written with another {FormatConfig.BytesSeparator}.");
        }
    }

    private static object? ValueOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject().ToDictionary(property => (object)property.Name, property => ValueOf(property.Value)),
        JsonValueKind.Array => json.EnumerateArray().Select(ValueOf).ToList(),
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number => json.TryGetInt64(out var whole) ? whole : NumberOf(json.GetRawText()),
        JsonValueKind.Null => null,
        _ => json.GetBoolean(),
    };

    /// <summary>A double if that keeps all digits, else a decimal.</summary>
    private static object NumberOf(string text)
    {
        var number = double.Parse(text, CultureInfo.InvariantCulture);
        var isExact = (text.Length <= SafeLength && double.IsNormal(number))
            || text == JavaText.Of(number)
            || (double.IsFinite(number) && DigitsOf(text) == DigitsOf(number.ToString(CultureInfo.InvariantCulture)));
        return isExact && text.AsSpan().ContainsAny('.', 'e', 'E') ? number : BigDecimal.Parse(text);
    }

    private static string DigitsOf(string number) => string.Concat(number.Split('e', 'E')[0].Where(char.IsAsciiDigit)).Trim('0');
}
