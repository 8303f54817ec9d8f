using System.Collections.Concurrent;
using System.IO.Compression;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;
using Milena.Support;

namespace Milena.Connectors.Tests.Http;

/// <param name="Path">The path, including the query string.</param>
internal sealed record TestRequest(string Method, string Path, IReadOnlyDictionary<string, string> Headers, string Body)
{
    /// <summary>The body as raw bytes, for binary content.</summary>
    public byte[] Bytes { get; init; } = [];

    /// <summary>The path and query byte for byte: <see cref="Path"/> cannot tell %2523 from %23.</summary>
    public string Target { get; init; } = "";

    public string? Query(string name)
    {
        var query = Path.Contains('?') ? Path[Path.IndexOf('?')..] : "";
        var parameters = Microsoft.AspNetCore.WebUtilities.QueryHelpers.ParseQuery(query);
        return parameters.TryGetValue(name, out var value) ? (string?)value : null;
    }
}

internal sealed record TestResponse(
    byte[] Body, int Status = 200, string? Type = "application/json", params (string Name, string Value)[] Headers)
{
    /// <summary>Aborts the connection without a response.</summary>
    public static readonly TestResponse None = new([], 0);

    public TestResponse(
        string body, int status = 200, string? type = "application/json", params (string Name, string Value)[] headers)
        : this(Encoding.UTF8.GetBytes(body), status, type, headers)
    {
    }
}

/// <summary>A mock HTTP service on a free local port that records the requests it receives.</summary>
internal sealed class TestService : IAsyncDisposable
{
    private readonly MockHttpServer _server;

    private TestService(MockHttpServer server, ConcurrentQueue<TestRequest> requests)
    {
        _server = server;
        Requests = requests;
    }

    public Uri Address => _server.Address;

    public ConcurrentQueue<TestRequest> Requests { get; }

    /// <param name="certificate">The server certificate for HTTPS, or null for plain HTTP.</param>
    public static async Task<TestService> StartAsync(
        Func<TestRequest, Task<TestResponse>> response, X509Certificate2? certificate = null)
    {
        var requests = new ConcurrentQueue<TestRequest>();
        return new TestService(await MockHttpServer.StartAsync(RespondAsync, certificate), requests);

        async Task RespondAsync(HttpContext context)
        {
            using var body = new MemoryStream();
            await using var content = context.Request.Headers.ContentEncoding == "gzip"
                ? new GZipStream(context.Request.Body, CompressionMode.Decompress)
                : context.Request.Body;
            await content.CopyToAsync(body);
            var request = new TestRequest(
                context.Request.Method, context.Request.GetEncodedPathAndQuery(),
                context.Request.Headers.ToDictionary(
                    header => header.Key, header => header.Value.ToString(), StringComparer.OrdinalIgnoreCase),
                Encoding.UTF8.GetString(body.ToArray()))
            {
                Bytes = body.ToArray(),
                Target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget
            };
            requests.Enqueue(request);
            var result = await response(request);
            if (result == TestResponse.None)
            {
                context.Abort();
                return;
            }

            context.Response.StatusCode = result.Status;
            context.Response.ContentType = result.Type;
            foreach (var (name, value) in result.Headers)
            {
                context.Response.Headers[name] = value;
            }

            if (result.Status is not (204 or 304))
            {
                await context.Response.Body.WriteAsync(result.Body);
            }
        }
    }

    public static Task<TestService> StartAsync(
        Func<TestRequest, TestResponse> response, X509Certificate2? certificate = null) =>
        StartAsync(request => Task.FromResult(response(request)), certificate);

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
