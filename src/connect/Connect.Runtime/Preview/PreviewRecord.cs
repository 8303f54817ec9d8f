using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// A record as it would be written to its topic. Binary data is shown as a consumer with the same converter would read
/// it.
/// </summary>
public sealed record PreviewRecord(
    string Topic, string? Key, string? Value, IReadOnlyList<KeyValuePair<string, string?>> Headers)
{
    private static readonly UTF8Encoding StrictUtf8 =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>One line of JSON. Keys and values that are JSON themselves are embedded unquoted.</summary>
    public override string ToString()
    {
        using var line = new MemoryStream();
        using (var json = new Utf8JsonWriter(line, WriterOptions))
        {
            json.WriteStartObject();
            json.WriteString("topic", Topic);
            WriteJsonOrString(json, "key", Key);
            WriteJsonOrString(json, "value", Value);
            if (Headers.Count > 0)
            {
                json.WriteStartObject("headers");
                foreach (var (name, value) in Headers)
                {
                    WriteJsonOrString(json, name, value);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(line.ToArray());
    }

    /// <param name="processing">Updated with the converter that is working on the record.</param>
    internal static async Task<PreviewRecord> ConvertAsync(
        ConnectRecord record, RecordConverters converters, ProcessingContext processing, CancellationToken cancellation)
    {
        processing.Set(ErrorStage.HeaderConverter, converters.HeaderClass);
        var headers = record.Headers.Select(
            header => KeyValuePair.Create(header.Name, converters.Header.Write(record.Topic, header))).ToList();
        processing.Set(ErrorStage.KeyConverter, converters.KeyClass);
        var key = await converters.Key.WriteAsync(
            record.Topic, headers, new SchemaAndValue(record.KeySchema, record.Key), cancellation);
        var keyText = await FormatPayloadAsync(converters.Key, record.Topic, headers, key, cancellation);
        processing.Set(ErrorStage.ValueConverter, converters.ValueClass);
        var value = await converters.Value.WriteAsync(
            record.Topic, headers, new SchemaAndValue(record.ValueSchema, record.Value), cancellation);
        var valueText = await FormatPayloadAsync(converters.Value, record.Topic, headers, value, cancellation);
        var headerTexts = headers.Select(header => KeyValuePair.Create(header.Key, FormatHeaderValue(header.Value)));
        return new PreviewRecord(record.Topic, keyText, valueText, [.. headerTexts]);
    }

    private static string? FormatHeaderValue(byte[]? bytes)
    {
        if (bytes is null)
        {
            return null;
        }

        return DecodePrintable(bytes) ?? Convert.ToBase64String(bytes);
    }

    private static async Task<string?> FormatPayloadAsync(
        Converter converter,
        string topic,
        List<KeyValuePair<string, byte[]?>> headers,
        byte[]? bytes,
        CancellationToken cancellation)
    {
        if (bytes is null)
        {
            return null;
        }

        if (DecodePrintable(bytes) is { } text)
        {
            return text;
        }

        using var json = new JsonConverter();
        json.Start(
            json.Config.Parse(
                new Dictionary<string, string?> { ["schemas.enable"] = "false", ["decimal.format"] = "NUMERIC" }),
            isKey: false);
        var value = await converter.ReadAsync(topic, headers, bytes, cancellation);
        var jsonBytes = await json.WriteAsync(topic, [], value, cancellation);
        return jsonBytes is null ? null : StrictUtf8.GetString(jsonBytes);
    }

    /// <summary>Null if the bytes are not printable UTF-8.</summary>
    private static string? DecodePrintable(byte[] bytes)
    {
        try
        {
            var text = StrictUtf8.GetString(bytes);
            var isPrintable = text.All(letter => !char.IsControl(letter) || letter is '\t' or '\r' or '\n');
            return isPrintable ? text : null;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    private static void WriteJsonOrString(Utf8JsonWriter json, string name, string? text)
    {
        json.WritePropertyName(name);
        if (text is null)
        {
            json.WriteNullValue();
            return;
        }

        try
        {
            using var value = JsonDocument.Parse(text);
            value.RootElement.WriteTo(json);
        }
        catch (JsonException)
        {
            json.WriteStringValue(text);
        }
    }
}
