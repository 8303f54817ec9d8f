using System.Net;
using Microsoft.AspNetCore.Http;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Http;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// Tests protection against DNS rebinding, in which a web site resolves its own host name to a node's address. The
/// site's pages must not be able to reach any HTTP service of the node.
/// </summary>
[Trait("Set", "Full")]
public sealed class ForeignHostTests
{
    private const string Setting = "milena.http.allowed-hosts";
    private const string ForeignHost = "page.test";
    private const string BrowserUserAgent =
        "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = Wait.Timeout,
    };
    private static readonly ServicePort[] Ports =
        [RegistryModule.Port, RestModule.Port, ConnectModule.Port, SqlModule.Port, ConsoleModule.Port];

    /// <summary>Requests that a web page could send. Each entry lists one request's headers.</summary>
    private static readonly string[] PageRequests =
    [
        BrowserUserAgent,
        "Origin: http://page.test",
        "Origin: http://page.test | Connection: Upgrade | Upgrade: websocket | Sec-WebSocket-Version: 13",
        "Sec-Fetch-Site: same-origin | Sec-Fetch-Mode: cors",
        "User-Agent: node | Accept-Language: * | Accept-Encoding: gzip, deflate",
        "User-Agent: curl/8.5.0 | Accept-Language: | Accept-Encoding: gzip, deflate",
        "User-Agent: curl/8.5.0 | Accept-Language: en | Accept-Encoding: identity | Range: bytes=0-",
        "Origin: http://page.test | X-Forwarded-Proto: https | X-Forwarded-Host: localhost",
        "Origin: https://page.test",
    ];

    private static readonly string[] AllowedRequests =
    [
        "",
        "User-Agent: Prometheus/3.0.0 | Accept-Encoding: gzip",
        "User-Agent: python-requests/2.32.0 | Accept-Encoding: gzip, deflate",
        "User-Agent: Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1",
        "User-Agent: node | Accept-Language: * | Accept-Encoding: gzip, deflate | Sec-Fetch-Mode: cors",
        $"{BrowserUserAgent} | X-Forwarded-Proto: https | Sec-Fetch-Site: none",
        $"{BrowserUserAgent} | X-Forwarded-Proto: https | Origin: https://page.test",
    ];

    [Fact]
    public async Task By_default_a_foreign_host_name_is_refused_for_browsers_but_accepted_for_API_clients()
    {
        await using var node = await ServiceNode.StartAsync(Ports);
        foreach (var url in ListUrls(node))
        {
            foreach (var headers in PageRequests)
            {
                await ExpectAsync(HttpStatusCode.Forbidden, url, ForeignHost, headers);
            }

            foreach (var host in new[] { "localhost:1", "LOCALHOST.", "shop.localhost", "127.0.0.1", "[::1]:1" })
            {
                await ExpectAsync(HttpStatusCode.OK, url, host, BrowserUserAgent);
            }

            await ExpectAsync(HttpStatusCode.Forbidden, url, "localhost.page.test", BrowserUserAgent);
            await ExpectAsync(HttpStatusCode.Forbidden, url, "127.0.0.1.page.test", BrowserUserAgent);
        }

        foreach (var url in ListUrls(node).Where(url => url != node.Console))
        {
            foreach (var headers in AllowedRequests)
            {
                await ExpectAsync(HttpStatusCode.OK, url, ForeignHost, headers);
            }
        }

        await ExpectAsync(
            HttpStatusCode.Forbidden, new Uri(node.Sql, "/info"), ForeignHost, BrowserUserAgent, HttpVersion.Version20);
        await ExpectAsync(HttpStatusCode.OK, new Uri(node.Sql, "/info"), ForeignHost, "", HttpVersion.Version20);
    }

    [Fact]
    public async Task Allowed_hosts_apply_to_every_service()
    {
        await using var node = await ServiceNode.StartAsync(Ports, $"{Setting}=Milena.test, *.shop.test");
        foreach (var url in ListUrls(node))
        {
            await ExpectAsync(HttpStatusCode.OK, url, "milena.test:80", BrowserUserAgent);
            await ExpectAsync(HttpStatusCode.OK, url, "data.shop.test", "Origin: http://data.shop.test");
            await ExpectAsync(HttpStatusCode.OK, url, "milena.test:443", "Origin: https://milena.test");
            await ExpectAsync(HttpStatusCode.Forbidden, url, "workshop.test", BrowserUserAgent);
        }
    }

    [Fact]
    public async Task An_api_with_authentication_asks_for_credentials_under_any_name()
    {
        await using var node = await ServiceNode.StartAsync([RegistryModule.Port], "milena.http.authentication=basic");

        await ExpectAsync(HttpStatusCode.Unauthorized, node.Registry, ForeignHost, BrowserUserAgent);
    }

    [Theory]
    [InlineData(typeof(RejectedException))]
    [InlineData(null, "*")]
    [InlineData(typeof(RejectedException), "localhost")]
    public async Task A_wildcard_listener_checks_host_names_unless_all_are_allowed(
        Type? expectedError, params string[] allowed)
    {
        var guard = new SiteGuard(
            IPAddress.Any, new HttpApi("test", [], _ => { }), new HttpSecurity { AllowedHosts = allowed });
        var context = new DefaultHttpContext();
        context.Request.Headers.Host = ForeignHost;
        context.Request.Headers.Origin = $"http://{ForeignHost}";

        var error = await Xunit.Record.ExceptionAsync(() => guard.CheckRequestAsync(context, _ => Task.CompletedTask));

        Assert.Equal(expectedError, error?.GetType());
    }

    [Theory]
    [InlineData("http://milena.test")]
    [InlineData("milena.test:8081")]
    [InlineData("*shop.test")]
    [InlineData("*.")]
    public void An_invalid_allowed_host_fails_startup(string value)
    {
        var error = Assert.Throws<StartupException>(
            () => HttpSettings.Read(new Dictionary<string, string> { [Setting] = value }));

        Assert.Contains(Setting, error.Message, StringComparison.Ordinal);
    }

    private static Uri[] ListUrls(ServiceNode node) =>
    [
        new(node.Registry, "/subjects"),
        new(node.Node.AddressOf(RestModule.Port)!, "/topics"),
        node.Connect,
        new(node.Sql, "/info"),
        new(node.Health, "/drain"),
        node.Console,
    ];

    private static async Task ExpectAsync(
        HttpStatusCode expected, Uri url, string host, string headers, Version? version = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url)
        {
            Headers = { Host = host },
            Version = version ?? HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        foreach (var header in headers.Split('|', StringSplitOptions.RemoveEmptyEntries))
        {
            var parts = header.Split(':', 2, StringSplitOptions.TrimEntries);
            Assert.True(request.Headers.TryAddWithoutValidation(parts[0], parts[1]));
        }

        using var response = await Client.SendAsync(request);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(
            response.StatusCode == expected,
            $"{url} as {host} with [{headers}]: {response.StatusCode} instead of {expected}. {body}");
        if (expected == HttpStatusCode.Forbidden)
        {
            Assert.Contains(Setting, body, StringComparison.Ordinal);
        }
    }
}
