using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>A request that can be sent several times.</summary>
internal sealed record HttpCall(HttpMethod Method, Uri Address)
{
    /// <summary>All headers, including content headers such as <c>Content-Type</c>.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Headers { get; init; } = [];

    public ReadOnlyMemory<byte>? Body { get; init; }

    public HttpRequestMessage ToMessage()
    {
        var message = new HttpRequestMessage(Method, Address);
        if (Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
        }

        foreach (var (name, value) in Headers)
        {
            if (!message.Headers.TryAddWithoutValidation(name, value))
            {
                message.Content?.Headers.TryAddWithoutValidation(name, value);
            }
        }

        return message;
    }
}

/// <summary>A response with its whole body, decompressed.</summary>
/// <param name="Service">Only the scheme, host and port, because the rest of a URL may contain secrets.</param>
/// <param name="RetryAfter">The retry delay that the service requested, or zero if it requested none.</param>
/// <param name="NextLink">The URL of the next page from the <c>Link</c> header, or null if there is none.</param>
internal sealed record HttpResponse(
    int Status,
    string Reason,
    string Service,
    string? MediaType,
    string? Charset,
    byte[] Body,
    TimeSpan RetryAfter,
    Uri Address,
    Uri? NextLink)
{
    private const int MaxExcerptLength = 200;

    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>
    /// The error for a response that the caller cannot use. It is retriable if the same request may succeed later.
    /// </summary>
    public ConnectException ToError(string prefix = "")
    {
        var message = $"{prefix}{this}";
        if (HttpRetry.IsTemporary(Status))
        {
            return new RetriableException(message) { RetryAfter = RetryAfter };
        }

        return new ConnectException(message);
    }

    /// <summary>
    /// A description for the connector's status: <c>http://host responded with 404 Not Found: no such page</c>.
    /// </summary>
    public override string ToString()
    {
        var details = Body.Length == 0 ? "" : $": {Excerpt()}";
        return $"{Service} responded with {Status} {Reason}{details}".TrimEnd();
    }

    /// <summary>The beginning of the body, on one line.</summary>
    public string Excerpt()
    {
        const int MaxBytesPerCharacter = 4;
        var text = Encoding.UTF8.GetString(
            Body.AsSpan(0, Math.Min(Body.Length, MaxBytesPerCharacter * MaxExcerptLength)));
        var words = HeaderList.ReplaceControlCharacters(text).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var line = string.Join(' ', words);
        return line.Length > MaxExcerptLength ? $"{line[..MaxExcerptLength]}…" : line;
    }

    /// <exception cref="ConnectException">The body is not valid JSON.</exception>
    public JsonDocument ReadJson()
    {
        try
        {
            return JsonDocument.Parse(Charsets.ToUtf8(Body, Charset));
        }
        catch (Exception e) when (e is JsonException or DecoderFallbackException)
        {
            throw new ConnectException(
                $"{Service} responded with {Status} and {MediaType ?? "a body of no type"} that is no JSON: {Excerpt()}",
                e);
        }
    }
}
