using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

/// <summary>
/// A proxy for an object store that injects failures. It also tracks unfinished uploads, which s3rver doesn't list.
/// </summary>
internal sealed class FaultyStore : IAsyncDisposable
{
    private readonly HttpClient _client = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private readonly string _target;
    private MockHttpServer _server = null!;

    private FaultyStore(string target) => _target = target;

    public string Url => _server.Address.GetLeftPart(UriPartial.Authority);

    /// <summary>
    /// Called with each request's method and path, including the query. A non-null result is sent as an error instead
    /// of forwarding the request.
    /// </summary>
    public Func<string, string, (int Status, string Code)?> Fault { get; set; } = (_, _) => null;

    /// <summary>Requests are held until this task completes.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public ConcurrentQueue<string> Requests { get; } = [];

    /// <summary>Headers of requests, by their method and path.</summary>
    public ConcurrentDictionary<string, IReadOnlyDictionary<string, string>> Headers { get; } = [];

    /// <summary>The bodies of tagging requests, by path.</summary>
    public ConcurrentDictionary<string, string> Tags { get; } = [];

    /// <summary>The object keys of uploads that were neither completed nor aborted, by upload ID.</summary>
    public ConcurrentDictionary<string, string> Unfinished { get; } = [];

    public static async Task<FaultyStore> StartAsync(string target)
    {
        var store = new FaultyStore(target);
        store._server = await MockHttpServer.StartAsync(store.RespondAsync);
        return store;
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _client.Dispose();
    }

    private async Task RespondAsync(HttpContext context)
    {
        var method = context.Request.Method;
        var path = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        Requests.Enqueue($"{method} {path}");
        Headers[$"{method} {path}"] =
            context.Request.Headers.ToDictionary(
                header => header.Key, header => $"{header.Value}", StringComparer.OrdinalIgnoreCase);
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        await Gate.WaitAsync(context.RequestAborted);
        var query = context.Request.Query;
        var status = 0;
        var response = Array.Empty<byte>();
        if (Fault(method, path) is { } fault)
        {
            status = fault.Status;
            response = Xml($"<Error><Code>{fault.Code}</Code><Message>As the test wants it.</Message></Error>");
        }
        else if (method == "GET" && path.Contains("uploads", StringComparison.Ordinal))
        {
            var uploads = Unfinished.Where(
                pair => pair.Value.StartsWith($"{query["prefix"]}", StringComparison.Ordinal))
                .Select(pair => $"<Upload><Key>{pair.Value}</Key><UploadId>{pair.Key}</UploadId></Upload>");
            status = 200;
            response = Xml($"<ListMultipartUploadsResult>{string.Concat(uploads)}</ListMultipartUploadsResult>");
        }
        else if (method == "PUT" && path.EndsWith("?tagging", StringComparison.Ordinal))
        {
            Tags[path] = Encoding.UTF8.GetString(body.ToArray());
            status = 200;
        }
        else if (method == "DELETE" && (string?)query["uploadId"] is { } aborted)
        {
            Unfinished.TryRemove(aborted, out _);
            status = 204;
        }
        else
        {
            (status, response) = await ForwardAsync(context, path, body.ToArray());
            if (method == "POST" && status == 200 && (string?)query["uploadId"] is { } completed)
            {
                Unfinished.TryRemove(completed, out _);
            }
            else if (method == "POST" && status == 200)
            {
                var text = Encoding.UTF8.GetString(response);
                var id = text.Split("<UploadId>")[1].Split("</UploadId>")[0];
                Unfinished[id] = Uri.UnescapeDataString(path.Split('?')[0].TrimStart('/').Split('/', 2)[1]);
            }
        }

        context.Response.StatusCode = status;
        if (response.Length > 0)
        {
            context.Response.ContentLength = response.Length;
            await context.Response.Body.WriteAsync(response);
        }
    }

    private async Task<(int Status, byte[] Response)> ForwardAsync(HttpContext context, string path, byte[] body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(context.Request.Method), _target + path)
        {
            Content = new ByteArrayContent(body),
        };
        foreach (var (name, value) in context.Request.Headers.Where(
            header => header.Key is not ("Expect" or "Connection" or "Content-Length")))
        {
            // Forward the headers unchanged, including Host, because the signature covers them.
            if (!request.Headers.TryAddWithoutValidation(name, $"{value}"))
            {
                request.Content.Headers.TryAddWithoutValidation(name, $"{value}");
            }
        }

        using var response = await _client.SendAsync(request);
        context.Response.Headers["ETag"] = response.Headers.ETag?.Tag;
        return ((int)response.StatusCode, await response.Content.ReadAsByteArrayAsync());
    }

    private static byte[] Xml(string text) =>
        Encoding.UTF8.GetBytes($"<?xml version=\"1.0\" encoding=\"UTF-8\"?>{text}");
}
