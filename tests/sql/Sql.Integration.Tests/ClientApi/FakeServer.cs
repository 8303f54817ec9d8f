using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Milena.Sql.Integration.Tests.ClientApi;

/// <summary>A server whose answers the test writes, in the form of ksqlDB's.</summary>
internal sealed class FakeServer : IAsyncDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly WebApplication _application;

    private FakeServer(WebApplication application) => _application = application;

    public string Address => _application.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();

    /// <summary>Path and body of all requests, in their order.</summary>
    public ConcurrentQueue<(string Path, string Body)> Requests { get; } = new();

    /// <param name="answer">Is given the body of a request.</param>
    public static async Task<FakeServer> StartAsync(Func<HttpContext, string, Task> answer)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var application = builder.Build();
        var server = new FakeServer(application);
        application.Run(async context =>
        {
            using var reader = new StreamReader(context.Request.Body);
            var body = await reader.ReadToEndAsync();
            server.Requests.Enqueue((context.Request.Path, body));
            await answer(context, body);
        });
        await application.StartAsync();
        return server;
    }

    /// <summary>A server that gives the same answer to everything.</summary>
    public static Task<FakeServer> StartAsync(string answer, int status = 200) => StartAsync((context, _) =>
    {
        context.Response.StatusCode = status;
        return context.Response.WriteAsync(answer);
    });

    public ValueTask DisposeAsync() => _application.DisposeAsync();
}
