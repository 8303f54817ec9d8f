using System.Buffers;
using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Milena.Schemas;

namespace Milena.RestProxy.Records;

/// <summary>Keys and values without schemas: bytes, texts, and JSON itself.</summary>
internal static class PlainData
{
    private const int MaxDepth = 500;

    /// <exception cref="FormatException">The JSON is not a base64 string.</exception>
    public static void WriteBinary(JsonElement json, IBufferWriter<byte> destination)
    {
        var text = GetUtf8String(json, "bytes, as a string in base64");
        // Adding 3 leaves room for a last block without padding.
        var span = destination.GetSpan(Base64.GetMaxDecodedFromUtf8Length(text.Length + 3));
        var status = Base64.DecodeFromUtf8(text, span, out var read, out var written);
        if (status != OperationStatus.Done && text.Length - read is 2 or 3 && !text[read..].Contains((byte)'='))
        {
            // Some encoders leave the padding out.
            Span<byte> paddedBlock = [(byte)'=', (byte)'=', (byte)'=', (byte)'='];
            text[read..].CopyTo(paddedBlock);
            status = Base64.DecodeFromUtf8(paddedBlock, span[written..], out _, out var blockLength);
            written += blockLength;
        }

        if (status != OperationStatus.Done)
        {
            throw new FormatException("The string is not valid base64.");
        }

        destination.Advance(written);
    }

    /// <exception cref="FormatException">The JSON is not a string.</exception>
    public static void WriteString(JsonElement json, IBufferWriter<byte> destination) =>
        destination.Write(GetUtf8String(json, "a string"));

    /// <summary>Invalid UTF-8 is shown with replacement characters, as in Kafka's own consumers.</summary>
    public static void ReadString(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        if (Utf8.IsValid(data))
        {
            json.WriteStringValue(data);
        }
        else
        {
            json.WriteStringValue(Encoding.UTF8.GetString(data));
        }
    }

    /// <exception cref="FormatException">The data is not valid JSON.</exception>
    public static void ReadJson(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        data = RecordJson.Trim(data);
        var reader = new Utf8JsonReader(data, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            // Reading every token validates the syntax.
            while (reader.Read())
            {
            }
        }
        catch (JsonException e)
        {
            throw new FormatException($"It is no JSON: {e.Message}", e);
        }

        // Utf8JsonReader does not validate the bytes inside strings.
        if (!Utf8.IsValid(data))
        {
            throw new FormatException("It is no JSON: a string holds bytes that are no UTF-8.");
        }

        json.WriteRawValue(data, skipInputValidation: true);
    }

    private static ReadOnlySpan<byte> GetUtf8String(JsonElement json, string expected)
    {
        if (json.ValueKind != JsonValueKind.String)
        {
            var actual = json.ValueKind switch
            {
                JsonValueKind.True or JsonValueKind.False => "a boolean",
                _ => $"a JSON {json.ValueKind.ToString().ToLowerInvariant()}",
            };
            throw new FormatException($"The format wants {expected}, and not {actual}.");
        }

        var raw = JsonMarshal.GetRawUtf8Value(json)[1..^1];
        if (!raw.Contains((byte)'\\') && Utf8.IsValid(raw))
        {
            return raw;
        }

        try
        {
            return Encoding.UTF8.GetBytes(json.GetString()!);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException("The string holds an escape or a byte that is no character.", e);
        }
    }
}
