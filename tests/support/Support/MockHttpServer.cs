using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Milena.Support;

/// <summary>
/// A mock for external HTTP services. Runs Kestrel on a free loopback port.
/// </summary>
public sealed class MockHttpServer : IAsyncDisposable
{
    private readonly WebApplication _application;

    private MockHttpServer(WebApplication application)
    {
        _application = application;
        Address = new Uri(application.Urls.Single());
    }

    /// <summary>Ends with a slash.</summary>
    public Uri Address { get; }

    /// <param name="respond">
    /// Handles every request. An exception becomes status 500, or a broken connection if the response has begun.
    /// </param>
    /// <param name="certificate">Makes it HTTPS.</param>
    /// <param name="port">For a server that comes back at its old address.</param>
    public static async Task<MockHttpServer> StartAsync(
        RequestDelegate respond, X509Certificate2? certificate = null, int port = 0)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            // A stall of the machine must not break a request.
            kestrel.Limits.MinRequestBodyDataRate = kestrel.Limits.MinResponseDataRate = null;
            kestrel.Listen(IPAddress.Loopback, port, listener =>
            {
                if (certificate is not null)
                {
                    listener.UseHttps(certificate);
                }
            });
        });
        var application = builder.Build();
        application.Run(respond);
        await application.StartAsync();
        return new MockHttpServer(application);
    }

    /// <summary>Breaks the requests that are still open.</summary>
    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync(new CancellationToken(canceled: true));
        await _application.DisposeAsync();
    }
}
