using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ClientApi;

/// <summary>A server whose responses the test writes, in ksqlDB's format.</summary>
internal sealed class FakeServer : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _requested = new();
    private MockHttpServer _server = null!;

    public string Address => _server.Address.GetLeftPart(UriPartial.Authority);

    /// <summary>Path and body of all requests, in their order.</summary>
    public ConcurrentQueue<(string Path, string Body)> Requests { get; } = new();

    /// <param name="response">Writes the response, given the HTTP context and the request body.</param>
    public static async Task<FakeServer> StartAsync(Func<HttpContext, string, Task> response)
    {
        var server = new FakeServer();
        server._server = await MockHttpServer.StartAsync(async context =>
        {
            using var reader = new StreamReader(context.Request.Body);
            var body = await reader.ReadToEndAsync();
            server.Requests.Enqueue((context.Request.Path, body));
            server.FirstRequestOf(context.Request.Path).TrySetResult();
            await response(context, body);
        });
        return server;
    }

    /// <summary>A server that gives the same response to everything.</summary>
    public static Task<FakeServer> StartAsync(string response, int status = 200) => StartAsync((context, _) =>
    {
        context.Response.StatusCode = status;
        return context.Response.WriteAsync(response);
    });

    /// <summary>Completes when a request for the path is in <see cref="Requests"/>.</summary>
    public Task WhenRequestedAsync(string path) => FirstRequestOf(path).Task.InTime(path);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private TaskCompletionSource FirstRequestOf(string path) =>
        _requested.GetOrAdd(path, _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
}
