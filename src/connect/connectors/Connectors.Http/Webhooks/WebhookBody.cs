using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.WebUtilities;

namespace Milena.Connectors.Http;

/// <summary>A record's schema, value and key, parsed from a request body according to its content type.</summary>
/// <param name="Schema">Null for JSON and forms.</param>
internal sealed record WebhookBody(Schema? Schema, object? Value, string? Key)
{
    /// <exception cref="DataException">The body is not valid for its content type.</exception>
    public static WebhookBody Read(string? contentType, byte[] body, JsonPointer? keyPointer)
    {
        var type = MediaTypeHeaderValue.TryParse(contentType, out var parsed) ? parsed : null;
        var mediaType = type?.MediaType?.ToLowerInvariant() ?? "";
        try
        {
            if (mediaType == "application/json" || mediaType.EndsWith("+json", StringComparison.Ordinal))
            {
                using var json = JsonDocument.Parse(Charsets.ToUtf8(body, type?.CharSet));
                var key = keyPointer?.Find(json.RootElement) is { } found ? JsonPointer.ToText(found) : null;
                return new WebhookBody(null, JsonData.Read(json.RootElement), key);
            }

            if (mediaType == "application/x-www-form-urlencoded")
            {
                return new WebhookBody(Schema: null, ParseForm(Charsets.ToText(body, type?.CharSet)), Key: null);
            }

            var isXml = mediaType == "application/xml" || mediaType.EndsWith("+xml", StringComparison.Ordinal);
            if (isXml || mediaType.StartsWith("text/", StringComparison.Ordinal))
            {
                return new WebhookBody(Schema.String, Charsets.ToText(body, type?.CharSet), Key: null);
            }

            return new WebhookBody(Schema.Bytes, body, Key: null);
        }
        catch (Exception e)
            when (e is JsonException or DecoderFallbackException or InvalidOperationException or InvalidDataException)
        {
            throw new DataException($"The body is no {mediaType}: {e.Message}", e);
        }
        catch (ConnectException e) when (e is not DataException)
        {
            throw new DataException(e.Message, e);
        }
    }

    /// <summary>A field that occurs several times becomes a list.</summary>
    private static Dictionary<object, object?> ParseForm(string text)
    {
        var form = new Dictionary<object, object?>();
        foreach (var (name, values) in QueryHelpers.ParseQuery(text))
        {
            form[name] = values.Count == 1 ? values[0] : values.ToList<object?>();
        }

        return form;
    }
}
