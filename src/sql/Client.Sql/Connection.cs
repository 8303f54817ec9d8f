using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Milena.Platform;

namespace Milena.Client.Sql;

/// <summary>Sends requests to the server, and turns its errors into exceptions.</summary>
/// <param name="isOwned">Whether the HTTP client is disposed with this connection.</param>
internal sealed class Connection(HttpClient http, bool isOwned) : IDisposable
{
    /// <summary>The media type of responses that have one line of JSON per row.</summary>
    public const string Delimited = "application/vnd.ksqlapi.delimited.v1";

    /// <summary>As <see cref="Delimited"/>, with the rows that are deleted from a table.</summary>
    public const string Changes = "application/vnd.milena.changes.v1";

    public const string KsqlJson = "application/vnd.ksql.v1+json";

    /// <summary>ksqlDB's code for "send this statement as a query".</summary>
    public const int QueryEndpointErrorCode = 40002;

    /// <summary>ksqlDB's code for "only over HTTP/2".</summary>
    private const int Http2RequiredErrorCode = 40004;

    private const int MaxErrorBytes = 4 << 20;

    private volatile bool _needsHttp2;
    private long _lastCommand = -1;

    /// <summary>
    /// The sequence number of the last statement that changed something. It is sent with later statements, so that the
    /// node which receives them waits for that change first.
    /// </summary>
    public long LastCommand => Interlocked.Read(ref _lastCommand);

    /// <summary>Caches the column descriptions of the streams and tables that this client has inserted into.</summary>
    public ConcurrentDictionary<string, JsonElement> ColumnsBySource { get; } = new();

    /// <summary>
    /// The timeout for closing a query. It can be short, because the server also ends the query when the connection
    /// closes.
    /// </summary>
    public TimeSpan CloseTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <returns>The address without user name and password.</returns>
    /// <exception cref="ArgumentException">The string is not an HTTP address.</exception>
    public static Uri ParseServerAddress(string server)
    {
        var url = server.Contains("://", StringComparison.Ordinal) ? server : $"http://{server}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https"))
        {
            throw new ArgumentException($"'{server}' is no address such as http://localhost:8088.", nameof(server));
        }

        var withoutLogin = address.GetComponents(
            UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);
        return new Uri($"{withoutLogin.TrimEnd('/')}/");
    }

    /// <param name="server">May hold the name and password of a user.</param>
    /// <exception cref="ArgumentException">The string is not an HTTP address.</exception>
    public static HttpClient Open(string server)
    {
        var address = ParseServerAddress(server);
        var userInfo = Uri.TryCreate(server, UriKind.Absolute, out var serverUri)
            ? Uri.UnescapeDataString(serverUri.UserInfo)
            : "";
        var client = HttpClientFactory.CreateClient(
            new HttpHandlerOptions { FollowsRedirects = true, DrainsAbandonedResponses = false },
            new HttpClientOptions { BaseAddress = address });
        if (userInfo.Length > 0)
        {
            var encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(userInfo));
            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", encoded);
        }

        return client;
    }

    public void Dispose()
    {
        if (isOwned)
        {
            http.Dispose();
        }
    }

    /// <summary>Atomically raises <see cref="LastCommand"/> to the given sequence number.</summary>
    public void RecordExecutedCommand(long command)
    {
        for (var seen = LastCommand; command > seen; seen = LastCommand)
        {
            Interlocked.CompareExchange(ref _lastCommand, command, seen);
        }
    }

    /// <param name="accept">The media type of the response.</param>
    /// <returns>The response, as soon as its headers have arrived.</returns>
    /// <exception cref="SqlClientException">The server refuses the request.</exception>
    /// <exception cref="HttpRequestException">The server cannot be reached.</exception>
    public async Task<HttpResponseMessage> PostAsync(
        string path, ReadOnlyMemory<byte> body, string accept, CancellationToken cancellation)
    {
        while (true)
        {
            var http2 = _needsHttp2;
            using var request = new HttpRequestMessage(HttpMethod.Post, path)
            {
                Content = new ReadOnlyMemoryContent(body)
                {
                    Headers = { ContentType = new MediaTypeHeaderValue("application/json") },
                },
                // Without TLS, HTTP/2 cannot be negotiated; the client must start with it.
                Version = HttpVersion.Version20,
                VersionPolicy = http2 ? HttpVersionPolicy.RequestVersionExact : HttpVersionPolicy.RequestVersionOrLower,
            };
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue(accept));
            request.Headers.Add("Milena-Warnings", "true");
            var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
            if (response.IsSuccessStatusCode)
            {
                return response;
            }

            using (response)
            {
                var error = await ReadErrorAsync(response, cancellation);
                if (error.ErrorCode != Http2RequiredErrorCode || http2)
                {
                    throw error;
                }

                _needsHttp2 = true;
            }
        }
    }

    public async Task CloseQueryAsync(string id, CancellationToken cancellation)
    {
        using var response = await PostAsync(
            "close-query", Json.Write(writer => writer.WriteString("queryId", id)), "application/json", cancellation);
    }

    public async Task<JsonElement> GetAsync(string path, CancellationToken cancellation)
    {
        using var response = await http.GetAsync(path, cancellation);
        if (!response.IsSuccessStatusCode)
        {
            throw await ReadErrorAsync(response, cancellation);
        }

        return await ReadJsonAsync(response, cancellation);
    }

    /// <exception cref="SqlClientException">The response is not JSON.</exception>
    public static async Task<JsonElement> ReadJsonAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        try
        {
            using var document = await JsonDocument.ParseAsync(
                await response.Content.ReadAsStreamAsync(cancellation), default, cancellation);
            return document.RootElement.Clone();
        }
        catch (JsonException)
        {
            throw CreateNotSqlServerError(response);
        }
    }

    public static JsonElement Parse(ReadOnlySequence<byte> line)
    {
        var reader = new Utf8JsonReader(line);
        return JsonElement.ParseValue(ref reader);
    }

    /// <param name="error">An object with ksqlDB's <c>error_code</c> and <c>message</c>.</param>
    /// <param name="before">A prefix for the exception's message.</param>
    public static SqlClientException CreateException(JsonElement error, string? before = null)
    {
        var errorCode = error.TryGetProperty("error_code", out var code) && code.TryGetInt32(out var number)
            ? number
            : 0;
        var messageText = error.TryGetProperty("message", out var message) ? message.GetString() : error.GetRawText();
        var statementText = error.TryGetProperty("statementText", out var statement) ? statement.GetString() : null;
        return new SqlClientException(errorCode, before + messageText, statementText);
    }

    private static async Task<SqlClientException> ReadErrorAsync(
        HttpResponseMessage response, CancellationToken cancellation)
    {
        await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancellation);
        try
        {
            using var document = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellation));
            var body = document.RootElement;
            var isSqlError = body.ValueKind == JsonValueKind.Object && body.TryGetProperty("message", out _);
            return isSqlError ? CreateException(body) : CreateNotSqlServerError(response);
        }
        catch (JsonException)
        {
            return CreateNotSqlServerError(response);
        }
    }

    /// <remarks>A ksqlDB error code is an HTTP status followed by two more digits.</remarks>
    private static SqlClientException CreateNotSqlServerError(HttpResponseMessage response) => new(
        (int)response.StatusCode * 100,
        $"{response.RequestMessage?.RequestUri} responds with status {(int)response.StatusCode}, and not as a SQL server does.");
}
