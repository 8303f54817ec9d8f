using System.Globalization;
using System.Text.Json;
using Milena.Connect.Formats;

namespace Milena.Connectors.S3;

/// <summary>Reads the formats in which one value follows the other.</summary>
internal static class StreamValues
{
    /// <summary>The maximum size of one record.</summary>
    private const int MaxBytes = 128 << 20;

    /// <summary>A double preserves all digits of a number with at most this many characters.</summary>
    private const int SafeLength = 15;

    private static readonly JsonDocumentOptions JsonOptions = new() { MaxDepth = PlainJson.WriterOptions.MaxDepth };

    public static IEnumerable<SchemaAndValue> ReadBytes(Stream content, byte[] separator) =>
        SplitStream(content, separator).Select(piece => new SchemaAndValue(Schema.Bytes.Optional(), piece.ToArray()));

    public static IEnumerable<SchemaAndValue> ReadJson(Stream content) =>
        SplitStream(content, [(byte)'\n']).Select(line =>
        {
            using var json = JsonDocument.Parse(line, JsonOptions);
            return new SchemaAndValue(null, ConvertJson(json.RootElement));
        });

    public static IEnumerable<SchemaAndValue> ReadAvro(Stream content, ISourceTaskContext context)
    {
        var container = new AvroContainer("It", content);
        var reader = context.CreateAvroReader(container.Schema);
        while (container.ReadBlock() is { } storedBlock)
        {
            var (count, packed) = storedBlock;
            var block = container.Decompress(packed);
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

    /// <returns>
    /// The pieces between separators. They share a buffer, so each is valid only until the next is read.
    /// </returns>
    private static IEnumerable<ReadOnlyMemory<byte>> SplitStream(Stream content, byte[] separator)
    {
        var buffer = new byte[StagingArea.BlockBytes];
        var start = 0;
        var end = 0;
        while (true)
        {
            var length = buffer.AsSpan(start..end).IndexOf(separator);
            if (length >= 0)
            {
                yield return buffer.AsMemory(start, length);
                start += length + separator.Length;
                continue;
            }

            // Move the incomplete piece to the front, to make room for the rest of it.
            buffer.AsSpan(start..end).CopyTo(buffer);
            end -= start;
            start = 0;
            if (end == buffer.Length)
            {
                if (end >= MaxBytes)
                {
                    throw new DataException($"A record is longer than {MaxBytes} bytes.");
                }

                Array.Resize(ref buffer, 2 * end);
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

    private static object? ConvertJson(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject()
            .ToDictionary(property => (object)property.Name, property => ConvertJson(property.Value)),
        JsonValueKind.Array => json.EnumerateArray().Select(ConvertJson).ToList(),
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number => json.TryGetInt64(out var whole) ? whole : ParseNumber(json.GetRawText()),
        JsonValueKind.Null => null,
        _ => json.GetBoolean(),
    };

    /// <summary>A double if that keeps all digits, else a decimal.</summary>
    private static object ParseNumber(string text)
    {
        var number = double.Parse(text, CultureInfo.InvariantCulture);
        var isDouble = IsExact(number, text) && text.AsSpan().ContainsAny('.', 'e', 'E');
        return isDouble ? number : BigDecimal.Parse(text);
    }

    private static bool IsExact(double number, string text)
    {
        var isShort = text.Length <= SafeLength && double.IsNormal(number);
        if (isShort || text == JavaText.Of(number))
        {
            return true;
        }

        return double.IsFinite(number)
            && GetSignificantDigits(text) == GetSignificantDigits(number.ToString(CultureInfo.InvariantCulture));
    }

    private static string GetSignificantDigits(string number) =>
        string.Concat(number.Split('e', 'E')[0].Where(char.IsAsciiDigit)).Trim('0');
}
