using System.Net;
using Milena.WebConsole;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>Pages of other sites run in the same browser, and could send requests to the console.</summary>
[Trait("Set", "Full")]
public sealed class CrossSiteRequestTests : IAsyncLifetime
{
    private readonly HttpClient _http = new();
    private ConsoleServer _console = null!;

    public async Task InitializeAsync() =>
        _console = await ConsoleServer.BindAsync(new IPEndPoint(IPAddress.Loopback, 0));

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _console.DisposeAsync();
    }

    [Theory]
    [InlineData("localhost", HttpStatusCode.OK)]
    [InlineData("127.0.0.1", HttpStatusCode.OK)]
    [InlineData("[::1]", HttpStatusCode.OK)]
    [InlineData("shop.example", HttpStatusCode.Forbidden)]
    public async Task Requests_with_a_foreign_Host_header_are_refused(string host, HttpStatusCode status) =>
        Assert.Equal(status, await RequestAsync(host, null));

    [Theory]
    [InlineData("http://localhost", HttpStatusCode.OK)]
    [InlineData("http://shop.example", HttpStatusCode.Forbidden)]
    [InlineData("null", HttpStatusCode.Forbidden)]
    public async Task Requests_of_other_sites_are_refused(string origin, HttpStatusCode status) =>
        Assert.Equal(status, await RequestAsync("localhost", origin));

    private async Task<HttpStatusCode> RequestAsync(string host, string? origin)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, _console.Address) { Headers = { Host = host } };
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var response = await _http.SendAsync(request);
        return response.StatusCode;
    }
}
