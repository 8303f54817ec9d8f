using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BitFaster.Caching.Lru;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Milena.Http;

/// <summary>Reads and writes JSON bodies in the media types of an API.</summary>
public static class JsonExchange
{
    private const int MaxCachedHeaders = 256;
    private const int MaxCachedHeaderLength = 1024;

    /// <summary>
    /// Caches the media type chosen for each Accept header. A client repeats the same header, and parsing it costs more
    /// than serving a short request.
    /// </summary>
    private static readonly ConcurrentLru<(string Accept, IReadOnlyList<string> Served), string?> MediaTypeCache =
        new(MaxCachedHeaders);

    /// <summary>The request's body.</summary>
    /// <exception cref="RejectedException">The body is missing, no JSON, or of another shape.</exception>
    public static async ValueTask<T> ReadJsonAsync<T>(this HttpContext context, JsonTypeInfo<T> type)
    {
        try
        {
            return await JsonSerializer.DeserializeAsync(context.Request.Body, type, context.RequestAborted)
                ?? throw new RejectedException(
                    StatusCodes.Status422UnprocessableEntity, "The request's body is null. It must be a JSON object.");
        }
        catch (JsonException e)
        {
            if (context.Request.ContentLength == 0)
            {
                throw new RejectedException(
                    StatusCodes.Status400BadRequest, "The request's body cannot be read: it is empty.", e);
            }

            throw Unreadable(e, type);
        }
    }

    /// <summary>The error for a body that is no JSON or of another shape.</summary>
    /// <param name="type">The type that the body was read as; null if the body is not valid JSON.</param>
    public static RejectedException Unreadable(JsonException cause, JsonTypeInfo? type = null)
    {
        var reason = type is null ? $"it is no valid JSON: {cause.Message.TrimEnd('.')}" : cause.InWords(type);
        return new(StatusCodes.Status400BadRequest, $"The request's body cannot be read: {reason}.", cause);
    }

    public static Task WriteJsonAsync<T>(
        this HttpContext context, T value, JsonTypeInfo<T> type, int status = StatusCodes.Status200OK) =>
        WriteAsync(context, JsonSerializer.SerializeToUtf8Bytes(value, type), status);

    /// <param name="json">UTF-8.</param>
    public static Task WriteAsync(
        this HttpContext context, ReadOnlyMemory<byte> json, int status = StatusCodes.Status200OK)
    {
        var response = context.Response;
        response.StatusCode = status;
        response.ContentType = GetResponseMediaType(context);
        response.ContentLength = json.Length;
        return response.Body.WriteAsync(json, context.RequestAborted).AsTask();
    }

    /// <summary>Begins a response that is sent in pieces. Errors can no longer be reported after this call.</summary>
    public static Stream BeginResponse(this HttpContext context)
    {
        context.Response.ContentType = GetResponseMediaType(context);
        return context.Response.Body;
    }

    /// <summary>
    /// Chooses the response's media type from a list other than the route's, for handlers that learn the possible types
    /// only from the request.
    /// </summary>
    /// <param name="mediaTypes">The preferred one first.</param>
    /// <returns>False where the client accepts none of them. The response's type is then as before.</returns>
    public static bool TryRespondIn(this HttpContext context, IReadOnlyList<string> mediaTypes)
    {
        var chosen = ChooseMediaType(context.Request.Headers.Accept.ToString(), mediaTypes);
        context.Features.Set(new ResponseType(chosen ?? GetResponseMediaType(context)));
        return chosen is not null;
    }

    internal static Task WriteErrorAsync(HttpContext context, int status, int errorCode, string message)
    {
        // Errors are always JSON, even if the response would have had another type, such as an event stream.
        if (!GetResponseMediaType(context).EndsWith("json", StringComparison.Ordinal))
        {
            context.Features.Set<ResponseType>(null);
        }

        return context.WriteJsonAsync(new ErrorBody(errorCode, message), HttpJson.Relaxed.ErrorBody, status);
    }

    /// <summary>Chooses the response's media type, and refuses bodies of other ones.</summary>
    /// <exception cref="RejectedException">The client sends or accepts nothing that the route knows.</exception>
    internal static void Negotiate(HttpContext context, IReadOnlyList<string> mediaTypes, bool mayReject)
    {
        if (mediaTypes.Count == 0)
        {
            return;
        }

        var request = context.Request;
        var chosen = ChooseMediaTypeCached(request.Headers.Accept.ToString(), mediaTypes);
        context.Features.Set(new ResponseType(chosen ?? mediaTypes[0]));
        if (!mayReject)
        {
            return;
        }

        if (chosen is null)
        {
            throw new RejectedException(
                StatusCodes.Status406NotAcceptable,
                $"None of these media types is served: {request.Headers.Accept}. Use one of {string.Join(", ", mediaTypes)}.");
        }

        if (request.ContentType is { Length: > 0 } contentType && !CanReadContentType(contentType, mediaTypes))
        {
            throw new RejectedException(
                StatusCodes.Status415UnsupportedMediaType,
                $"Bodies of type {contentType} are not read. Send a header 'Content-Type' with the one of these that describes the body: "
                    + $"{string.Join(", ", mediaTypes)}.");
        }
    }

    private static bool CanReadContentType(string contentType, IReadOnlyList<string> mediaTypes)
    {
        if (mediaTypes.Contains(contentType))
        {
            return true;
        }

        if (!MediaTypeHeaderValue.TryParse(contentType, out var type))
        {
            return false;
        }

        return ContainsMediaType(mediaTypes, type)
            || type.MediaType.Equals("application/octet-stream", StringComparison.OrdinalIgnoreCase);
    }

    private static string GetResponseMediaType(HttpContext context) =>
        context.Features.Get<ResponseType>()?.MediaType ?? "application/json";

    private static string? ChooseMediaTypeCached(string accept, IReadOnlyList<string> mediaTypes)
    {
        if (mediaTypes.Contains(accept))
        {
            return accept;
        }

        return accept.Length > MaxCachedHeaderLength
            ? ChooseMediaType(accept, mediaTypes)
            : MediaTypeCache.GetOrAdd((accept, mediaTypes), key => ChooseMediaType(key.Accept, key.Served));
    }

    private static string? ChooseMediaType(string accept, IReadOnlyList<string> mediaTypes)
    {
        if (!MediaTypeHeaderValue.TryParseList([accept], out var ranges))
        {
            return mediaTypes[0];
        }

        // If weights are equal, the server's preference decides: the first type wins.
        string? chosen = null;
        var bestWeight = 0d;
        foreach (var type in mediaTypes)
        {
            var weight = GetWeight(new MediaTypeHeaderValue(type), ranges);
            if (weight > bestWeight)
            {
                chosen = type;
                bestWeight = weight;
            }
        }

        return chosen;
    }

    /// <summary>The weight of the most specific range that includes the type.</summary>
    private static double GetWeight(MediaTypeHeaderValue type, IList<MediaTypeHeaderValue> ranges) =>
        ranges.Where(range => RangeIncludesType(range, type))
            .OrderBy(CountWildcards)
            .Select(range => range.Quality ?? 1)
            .FirstOrDefault();

    private static int CountWildcards(MediaTypeHeaderValue range) => range switch
    {
        { MatchesAllTypes: true } => 2,
        { MatchesAllSubTypes: true } => 1,
        _ => 0,
    };

    // Do not use IsSubsetOf alone: for it, application/json includes every type that ends with +json.
    private static bool RangeIncludesType(MediaTypeHeaderValue range, MediaTypeHeaderValue type)
    {
        if (type.MediaType.Equals(range.MediaType, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        var hasWildcard = range.MatchesAllSubTypes || range.MatchesAllSubTypesWithoutSuffix;
        return hasWildcard && type.IsSubsetOf(new MediaTypeHeaderValue(range.MediaType));
    }

    private static bool ContainsMediaType(IReadOnlyList<string> mediaTypes, MediaTypeHeaderValue type) =>
        mediaTypes.Any(known => type.MediaType.Equals(known, StringComparison.OrdinalIgnoreCase));

    private sealed record ResponseType(string MediaType);
}
