using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Operations.Records.Forms;
using Milena.Operations.Records.Shapes;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Operations.Records;

/// <summary>Encodes and produces records that users enter as text or in a form.</summary>
/// <param name="registry">The schema registry, if any.</param>
public sealed class RecordWriter(MilenaClient client, ISchemaRegistry? registry)
{
    /// <summary>
    /// Finds the newest schema under the default subject name, <c>TOPIC-key</c> or <c>TOPIC-value</c>.
    /// </summary>
    /// <returns>Null where there is none.</returns>
    /// <exception cref="RegistryException">The registry does not respond.</exception>
    public Task<RegisteredSchema?> FindSchemaAsync(
        string topic, bool isKey, CancellationToken cancellation = default) =>
        FindSchemaAsync(registry, topic, isKey, cancellation);

    /// <inheritdoc cref="FindSchemaAsync(string, bool, CancellationToken)"/>
    internal static async Task<RegisteredSchema?> FindSchemaAsync(
        ISchemaRegistry? registry, string topic, bool isKey, CancellationToken cancellation)
    {
        const int noSubject = 40401, noVersion = 40402;
        if (registry is null)
        {
            return null;
        }

        try
        {
            return await registry.GetVersionAsync($"{topic}-{(isKey ? "key" : "value")}", cancellation: cancellation)
                .ConfigureAwait(false);
        }
        catch (RegistryException e) when (e.ErrorCode is noSubject or noVersion)
        {
            return null;
        }
    }

    /// <summary>The format of data with a schema.</summary>
    public static PartFormat FormatOf(RegisteredSchema schema) => schema.Schema.Format switch
    {
        SchemaFormat.Avro => PartFormat.Avro,
        SchemaFormat.Protobuf => PartFormat.Protobuf,
        _ => PartFormat.JsonSchema,
    };

    /// <summary>Turns a text into the bytes of a key or value.</summary>
    /// <param name="format">
    /// With a schema's format, the text is JSON, and <paramref name="schema"/> must be given.
    /// </param>
    /// <param name="isShown">
    /// Whether JSON for Avro is in the form that <see cref="RecordDecoder"/> shows, and not in Avro's JSON encoding.
    /// </param>
    /// <exception cref="FormatException">
    /// The text is not valid in that format. With a schema, the message begins with the path of the invalid field.
    /// </exception>
    public static byte[] Encode(string text, PartFormat format, RegisteredSchema? schema = null, bool isShown = false)
    {
        switch (format)
        {
            case PartFormat.Text or PartFormat.Automatic:
                return Encoding.UTF8.GetBytes(text);
            case PartFormat.Json:
                using (ParseJson(text))
                {
                    return Encoding.UTF8.GetBytes(text);
                }

            case PartFormat.Integer:
                return EncodeInteger(text);
            case PartFormat.Decimal:
                return EncodeDouble(text);
            case PartFormat.Hex:
                return Convert.FromHexString(text.Trim());
            case PartFormat.Base64:
                return Convert.FromBase64String(text);
            case PartFormat.Avro or PartFormat.Protobuf or PartFormat.JsonSchema:
                using (var json = ParseJson(text))
                {
                    return Encode(
                        json.RootElement,
                        schema ?? throw new FormatException("No schema is registered for this."),
                        isShown);
                }

            default:
                throw new FormatException($"Records cannot be written as {format}.");
        }
    }

    /// <summary>Encodes a form's input as a key or value.</summary>
    /// <returns>
    /// Null if the input is invalid. <see cref="FormValue.Problem"/> is then set on the invalid values.
    /// </returns>
    public static byte[]? Encode(FormValue form, RegisteredSchema schema)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var valuesByPath = new Dictionary<string, FormValue>();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            if (!form.TryWrite(writer, "", valuesByPath))
            {
                return null;
            }
        }

        try
        {
            using var json = JsonDocument.Parse(buffer.WrittenMemory, new JsonDocumentOptions { MaxDepth = 1000 });
            return Encode(json.RootElement, schema, isShown: false);
        }
        catch (FormatException e)
        {
            var (path, problem) = SplitCodecError(e.Message);
            while (!valuesByPath.ContainsKey(path))
            {
                // The error is inside a value that the form shows as one field. Try its parent.
                path = path[..Math.Max(0, path.LastIndexOf('/'))];
            }

            valuesByPath[path].SetError(problem);
            return null;
        }
    }

    /// <param name="key">Null for none.</param>
    /// <param name="value">Null deletes the key in a compacted topic.</param>
    /// <param name="partition">The target partition; null to choose it by key.</param>
    /// <exception cref="ClientException">The cluster refuses the record.</exception>
    public async Task<RecordPosition> SendAsync(
        string topic,
        byte[]? key,
        byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        CancellationToken cancellation = default) =>
        await client.SendAsync(topic, key, value, headers, partition, null, cancellation).ConfigureAwait(false);

    /// <summary>Writes a tombstone to each partition that has the key, or else to the key's usual partition.</summary>
    /// <remarks>
    /// Other partitions get none. A consumer could read it after a later value of the key, and drop that value.
    /// </remarks>
    /// <exception cref="ClientException">A partition does not respond, or the cluster refuses a record.</exception>
    public async Task<IReadOnlyList<RecordPosition>> DeleteKeyAsync(
        string topic,
        byte[] key,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        CancellationToken cancellation = default)
    {
        var partitions =
            await new KeyLocator(client, topic).FindPartitionsAsync(key, cancellation).ConfigureAwait(false);
        if (partitions.Count == 0)
        {
            return [await SendAsync(topic, key, null, headers, partition: null, cancellation).ConfigureAwait(false)];
        }

        var tombstones = partitions.Select(partition => SendAsync(topic, key, null, headers, partition, cancellation));
        return await Task.WhenAll(tombstones).ConfigureAwait(false);
    }

    /// <summary>
    /// Like <see cref="SendAsync"/>, but does not wait for the cluster. <see cref="FlushAsync"/> reports whether all
    /// records were written.
    /// </summary>
    public ValueTask PostAsync(
        string topic,
        byte[]? key,
        byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        CancellationToken cancellation = default) =>
        client.PostAsync(topic, key, value, headers, partition, null, cancellation);

    /// <exception cref="ClientException">A record was refused.</exception>
    public Task FlushAsync(CancellationToken cancellation = default) => client.Producer.FlushAsync(cancellation);

    /// <summary>Splits <c>/path: problem</c>. A message without a path is about the whole value.</summary>
    private static (string Place, string Problem) SplitCodecError(string message)
    {
        var colon = message.IndexOf(": ", StringComparison.Ordinal);
        if (colon <= 0 || message[0] != '/')
        {
            return ("", message);
        }

        return (message[..colon].TrimEnd('/'), message[(colon + 2)..]);
    }

    private static byte[] EncodeInteger(string text)
    {
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            throw new FormatException($"'{text}' is no whole number of 64 bits.");
        }

        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    private static byte[] EncodeDouble(string text)
    {
        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            throw new FormatException($"'{text}' is no number.");
        }

        var bytes = new byte[sizeof(double)];
        BinaryPrimitives.WriteDoubleBigEndian(bytes, number);
        return bytes;
    }

    private static byte[] Encode(JsonElement json, RegisteredSchema schema, bool isShown)
    {
        using var withMessages = Base64Decimals.ToMessages(json, schema);
        json = withMessages?.RootElement ?? json;
        var codec = isShown && schema.Schema is AvroSchema avro
            ? new AvroJsonCodec(avro.Type, isPlain: true)
            : schema.Schema.CreateJsonCodec();
        var bytes = new ArrayBufferWriter<byte>();
        var frame = schema.Schema.Format == SchemaFormat.Protobuf
            ? SchemaFrame.OfId(schema.Id, 0)
            : SchemaFrame.OfId(schema.Id);
        frame.Write(bytes);
        if (DataRules.Of(schema, RuleMode.Write) is not { } rules)
        {
            codec.Write(json, bytes);
            return bytes.WrittenSpan.ToArray();
        }

        var data = new ArrayBufferWriter<byte>();
        codec.Write(json, data);
        bytes.Write(rules.Run(data.WrittenMemory).Span);
        return bytes.WrittenSpan.ToArray();
    }

    private static JsonDocument ParseJson(string text)
    {
        try
        {
            return JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = 1000 });
        }
        catch (JsonException e)
        {
            throw new FormatException($"The text is no JSON: {e.Message}", e);
        }
    }
}
