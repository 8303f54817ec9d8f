using System.Buffers;
using System.Buffers.Text;
using System.Text.Json;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// Converts JSON to the bytes of a schemaless key or value. Reads the request's bytes directly, without a JsonDocument.
/// </summary>
internal static class PlainWriter
{
    /// <param name="json">One valid JSON value, in valid UTF-8.</param>
    /// <exception cref="RejectedException">The value is not the string or base64 that the format needs.</exception>
    public static void Write(EmbeddedFormat format, ReadOnlySpan<byte> json, IBufferWriter<byte> destination)
    {
        if (format == EmbeddedFormat.Json)
        {
            CompactJson.Write(json, destination);
            return;
        }

        if (json[0] != '"')
        {
            throw V3Errors.BadRequest($"Bad Request: data of the type {format.Name} is a string.");
        }

        if (format == EmbeddedFormat.String)
        {
            WriteUnescapedString(json, destination);
            return;
        }

        var text = json[1..^1];
        var span = destination.GetSpan(Base64.GetMaxDecodedFromUtf8Length(text.Length) + 1);
        if (Base64.DecodeFromUtf8(text, span, out _, out var written) != OperationStatus.Done)
        {
            written = DecodeLenientBase64(json, span);
        }

        destination.Advance(written);
    }

    private static void WriteUnescapedString(ReadOnlySpan<byte> json, IBufferWriter<byte> destination)
    {
        if (!json.Contains((byte)'\\'))
        {
            destination.Write(json[1..^1]);
            return;
        }

        var reader = new Utf8JsonReader(json);
        reader.Read();
        try
        {
            // The output cannot be longer than the input, because no escape is shorter than its character.
            destination.Advance(reader.CopyString(destination.GetSpan(json.Length)));
        }
        catch (InvalidOperationException e)
        {
            throw V3Errors.BadRequest("Bad Request: a string holds half a surrogate pair.", e);
        }
    }

    /// <summary>Decodes base64 that lacks its padding or has escaped slashes, as some encoders write it.</summary>
    private static int DecodeLenientBase64(ReadOnlySpan<byte> json, Span<byte> destination)
    {
        var reader = new Utf8JsonReader(json);
        reader.Read();
        try
        {
            var text = reader.GetString()!.TrimEnd('=');
            var paddedLength = (text.Length + 3) / 4 * 4;
            if (!Convert.TryFromBase64String(text.PadRight(paddedLength, '='), destination, out var written))
            {
                throw V3Errors.BadRequest("Bad Request: data of the type BINARY is a string in base64.");
            }

            return written;
        }
        catch (InvalidOperationException e)
        {
            throw V3Errors.BadRequest("Bad Request: a string holds half a surrogate pair.", e);
        }
    }
}
