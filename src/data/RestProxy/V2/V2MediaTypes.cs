using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>The media types of API version 2, which specify the format of the embedded keys and values.</summary>
internal static class V2MediaTypes
{
    private const string Json = "application/json";

    private const string GenericV2 = "application/vnd.kafka.v2+json";

    private static readonly Dictionary<EmbeddedFormat, string> MediaTypeByFormat = new()
    {
        [EmbeddedFormat.Binary] = "application/vnd.kafka.binary.v2+json",
        [EmbeddedFormat.Json] = "application/vnd.kafka.json.v2+json",
        [EmbeddedFormat.Avro] = "application/vnd.kafka.avro.v2+json",
        [EmbeddedFormat.JsonSchema] = "application/vnd.kafka.jsonschema.v2+json",
        [EmbeddedFormat.Protobuf] = "application/vnd.kafka.protobuf.v2+json",
    };

    private static readonly Dictionary<string, EmbeddedFormat> FormatByMediaType =
        MediaTypeByFormat.ToDictionary(entry => entry.Value, entry => entry.Key, StringComparer.OrdinalIgnoreCase);

    /// <summary>Every route accepts all of these types, so that a client can always send the same headers.</summary>
    public static ServedTypes All { get; } = new([GenericV2, .. MediaTypeByFormat.Values, Json]);

    /// <summary>The media types that a response with records may have.</summary>
    public static IReadOnlyList<string> ForRecords(EmbeddedFormat format) =>
        [MediaTypeByFormat[format], GenericV2, Json];

    /// <summary>The format of the records, from the request's content type. Without a type, they are binary.</summary>
    /// <exception cref="RejectedException">The type does not name a format.</exception>
    public static EmbeddedFormat GetRequestFormat(this HttpContext context)
    {
        if (FormatByMediaType.TryGetValue(context.Request.ContentType ?? "", out var format))
        {
            return format;
        }

        if (!MediaTypeHeaderValue.TryParse(context.Request.ContentType, out var contentType)
            || contentType.MediaType.Equals("application/octet-stream", StringComparison.OrdinalIgnoreCase))
        {
            return EmbeddedFormat.Binary;
        }

        if (!FormatByMediaType.TryGetValue(contentType.MediaType.ToString(), out format))
        {
            throw new RejectedException(
                StatusCodes.Status415UnsupportedMediaType,
                $"The type {contentType.MediaType} does not say what the records are. "
                    + $"Send a header 'Content-Type' with one of {string.Join(", ", MediaTypeByFormat.Values)}.");
        }

        return format;
    }
}
