using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// The data of a JSON Schema is the JSON document itself, in UTF-8. It is validated when it is written and when it is
/// read.
/// </summary>
internal sealed class JsonSchemaCodec(JsonRule rule) : IJsonCodec
{
    // Escapes little more than JSON requires, like the serializers of other languages.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public void Write(JsonElement json, IBufferWriter<byte> destination)
    {
        ValidateAgainstSchema(json);
        using var writer = new Utf8JsonWriter(destination, Options);
        CopyJson(json, writer);
    }

    public void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json)
    {
        using var document = ParseDocument(RecordJson.Repair(data));
        ValidateAgainstSchema(document.RootElement);
        CopyJson(document.RootElement, json);
    }

    public bool IsData(ReadOnlySpan<byte> data)
    {
        try
        {
            using var document = ParseDocument(RecordJson.Repair(data));
            return new JsonValidation(data.Length).IsValid(rule, document.RootElement);
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static JsonDocument ParseDocument(ReadOnlySpan<byte> data)
    {
        try
        {
            var reader = new Utf8JsonReader(data, new JsonReaderOptions { MaxDepth = DataPath.MaxDepth });
            var document = JsonDocument.ParseValue(ref reader);
            if (reader.Read())
            {
                throw new FormatException("/: Something follows the end of the JSON value.");
            }

            return document;
        }
        catch (JsonException exception)
        {
            throw new FormatException($"/: The data is no JSON: {exception.Message}", exception);
        }
    }

    private static void CopyJson(JsonElement json, Utf8JsonWriter writer)
    {
        try
        {
            json.WriteTo(writer);
        }
        catch (InvalidOperationException exception) when (exception is not ObjectDisposedException)
        {
            // Find the invalid string and report its place, because the error from System.Text.Json does not.
            JsonValues.ValidateStrings(json);
            throw new FormatException($"/: {exception.Message}", exception);
        }
    }

    private void ValidateAgainstSchema(JsonElement json)
    {
        var validation = new JsonValidation(System.Runtime.InteropServices.JsonMarshal.GetRawUtf8Value(json).Length);
        if (!validation.IsValid(rule, json))
        {
            throw new FormatException(validation.Problem);
        }
    }
}
