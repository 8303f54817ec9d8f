using System.Buffers;
using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.WebUtilities;
using Milena.RestProxy.Records;
using Milena.RestProxy.V3.Consuming;
using Milena.RestProxy.V3.Documentation;

namespace Milena.RestProxy.V3.Keys;

/// <summary>Reads the key that a request names.</summary>
/// <remarks>
/// The key is a query parameter, because clients and proxies remove empty segments, <c>.</c> and <c>..</c> from a path.
/// </remarks>
internal static class KeyParameter
{
    private const string Name = "key";
    private const string SchemaId = "key_schema_id";

    public static IReadOnlyList<QueryParameter> Parameters { get; } =
    [
        new(Name, "The key, URL-encoded. It may be empty.", IsRequired: true),
        new(ReadRequest.KeyFormatName, "AUTO and STRING take the key's bytes as they are, and BINARY as base64. The other formats take JSON."),
        new(SchemaId, "The schema that the key was written with. Left out: the latest of the topic's subject.", "integer"),
    ];

    public static EmbeddedFormat? GetKeyFormat(ClusterRequest request) =>
        ReadRequest.ParseFormat(ReadRequest.KeyFormatName, request.GetQueryValue(ReadRequest.KeyFormatName));

    /// <exception cref="RejectedException">There is not exactly one key, or it does not fit its format.</exception>
    public static async Task<byte[]> ReadAsync(ClusterRequest request, RecordCodecs codecs)
    {
        var rawKey = ReadRawKey(request);
        var format = GetKeyFormat(request);
        var id = request.GetQueryValue(SchemaId) is { } text
            ? (int?)ReadRequest.ParseNumber(SchemaId, text, int.MaxValue)
            : null;
        if (id is not null && format is not { HasSchema: true })
        {
            throw V3Errors.BadRequest($"{SchemaId} needs {ReadRequest.KeyFormatName}=AVRO, JSONSCHEMA or PROTOBUF.");
        }

        switch (format)
        {
            case null or EmbeddedFormat.String:
                return rawKey;
            case EmbeddedFormat.Binary:
                return DecodeBase64Key(rawKey);
            default:
                var choice = new SchemaChoice { Format = format, Id = id };
                var writer = await codecs.FindWriterAsync(request.Topic, KeyOrValue.Key, choice, request.Cancellation);
                return SerializeJsonKey(rawKey, writer);
        }
    }

    /// <summary>
    /// Decodes the key from the raw query string. The framework's decoding leaves escapes that are not valid UTF-8
    /// unchanged, so it would turn <c>%FF</c> and <c>%25FF</c> into the same key.
    /// </summary>
    private static byte[] ReadRawKey(ClusterRequest request)
    {
        var keys = new List<byte[]>();
        foreach (var pair in new QueryStringEnumerable(request.Http.Request.QueryString.Value))
        {
            if (pair.DecodeName().Span.Equals(Name, StringComparison.OrdinalIgnoreCase))
            {
                var encoded = Encoding.UTF8.GetBytes(pair.EncodedValue.ToString());
                keys.Add(WebUtility.UrlDecodeToBytes(encoded, 0, encoded.Length));
            }
        }

        if (keys is not [var key])
        {
            throw V3Errors.BadRequest($"Give the parameter {Name} exactly once, as in ?{Name}=alice.");
        }

        return key;
    }

    private static byte[] DecodeBase64Key(byte[] rawKey)
    {
        // Convert to the URL-safe alphabet. An unescaped plus sign arrives as a space, which the decoder would skip.
        var text = Encoding.Latin1.GetString(rawKey).Replace(' ', '-').Replace('+', '-').Replace('/', '_');
        if (!Base64Url.IsValid(text))
        {
            throw DataErrors.Malformed(KeyOrValue.Key, "It is not valid base64.");
        }

        return Base64Url.DecodeFromChars(text);
    }

    private static byte[] SerializeJsonKey(byte[] rawKey, DataWriter writer)
    {
        if (!Utf8.IsValid(rawKey))
        {
            throw DataErrors.Malformed(KeyOrValue.Key, "It is no UTF-8.");
        }

        try
        {
            using var json = JsonDocument.Parse(rawKey);
            var key = new ArrayBufferWriter<byte>();
            if (!writer.Write(json.RootElement, key))
            {
                throw DataErrors.Malformed(
                    KeyOrValue.Key, "It is null, and records without a key are not in the index.");
            }

            return key.WrittenSpan.ToArray();
        }
        catch (JsonException e)
        {
            throw DataErrors.Malformed(KeyOrValue.Key, $"It is no JSON: {e.Message}", e);
        }
    }
}
