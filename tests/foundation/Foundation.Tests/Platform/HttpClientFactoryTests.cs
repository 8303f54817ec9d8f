using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Milena.Platform;
using Milena.Support;

namespace Milena.Foundation.Tests.Platform;

public sealed class HttpClientFactoryTests
{
    private static readonly HttpHandlerOptions NoProxyOptions = new() { UsesSystemProxy = false };
    private static readonly HttpClientOptions Limits = new() { Timeout = Wait.Timeout };
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromMilliseconds(50);

    [Fact]
    public async Task Redirects_are_followed_only_when_enabled()
    {
        await using var server = await MockHttpServer.StartAsync(context =>
        {
            if (context.Request.Path == "/")
            {
                context.Response.Redirect("/moved");
            }

            return context.Response.WriteAsync(context.Request.Path);
        });

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => GetTextAsync(server.Address, NoProxyOptions));
        Assert.Equal(HttpStatusCode.Redirect, error.StatusCode);
        Assert.Equal("/moved", await GetTextAsync(server.Address, NoProxyOptions with { FollowsRedirects = true }));
    }

    [Fact]
    public async Task The_size_limit_counts_decompressed_bytes()
    {
        const int BodyBytes = 1 << 20;
        await using var server = await MockHttpServer.StartAsync(async context =>
        {
            context.Response.Headers.ContentEncoding = "gzip";
            await using var gzip = new GZipStream(context.Response.Body, CompressionLevel.Fastest);
            await gzip.WriteAsync(new byte[BodyBytes]);
        });
        var options = NoProxyOptions with { Decompression = DecompressionMethods.GZip };

        var body = await GetTextAsync(server.Address, options, Limits with { MaxResponseBytes = BodyBytes });
        var error = await Assert.ThrowsAsync<HttpRequestException>(
            () => GetTextAsync(server.Address, options, Limits with { MaxResponseBytes = BodyBytes - 1 }));

        Assert.Equal(BodyBytes, body.Length);
        Assert.Equal(HttpRequestError.ConfigurationLimitExceeded, error.HttpRequestError);
    }

    [Fact]
    public async Task A_request_without_a_response_times_out()
    {
        await using var server =
            await MockHttpServer.StartAsync(context => Task.Delay(Timeout.Infinite, context.RequestAborted));
        using var client = HttpClientFactory.CreateClient(NoProxyOptions, Limits with { Timeout = ShortTimeout });

        var error = await Assert.ThrowsAsync<TaskCanceledException>(() => client.GetAsync(server.Address));

        Assert.IsType<TimeoutException>(error.InnerException);
        Assert.Equal(ShortTimeout, client.Timeout);
    }

    [Fact]
    public async Task A_handshake_without_a_response_times_out()
    {
        using var silentServer = new TcpListener(IPAddress.Loopback, 0);
        silentServer.Start();

        var request = GetTextAsync(
            new Uri($"https://{silentServer.LocalEndpoint}"),
            NoProxyOptions with { ConnectTimeout = ShortTimeout },
            Limits with { Timeout = Timeout.InfiniteTimeSpan });

        var error = await Assert.ThrowsAsync<TaskCanceledException>(() => request.WaitAsync(Wait.Timeout));
        Assert.IsType<TimeoutException>(error.InnerException);
    }

    [Fact]
    public async Task A_private_certificate_authority_is_trusted_only_when_configured()
    {
        using var certificates = new TestCertificates();
        using var certificate = certificates.IssueForTls("CN=server");
        await using var server = await MockHttpServer.StartAsync(RespondWith("secure"), certificate);
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(certificates.Authority);
        var trusting = NoProxyOptions with { Tls = new() { CertificateChainPolicy = policy } };
        var unverified = NoProxyOptions with { Tls = HttpClientFactory.CreateUnverifiedTls() };

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => GetTextAsync(server.Address, NoProxyOptions));
        Assert.Equal(HttpRequestError.SecureConnectionError, error.HttpRequestError);
        Assert.Equal("secure", await GetTextAsync(server.Address, trusting));
        Assert.Equal("secure", await GetTextAsync(server.Address, unverified));
    }

    [Fact]
    public async Task A_configured_proxy_gets_the_request()
    {
        await using var server = await MockHttpServer.StartAsync(RespondWith("server"));
        await using var proxy = await MockHttpServer.StartAsync(RespondWith("proxy"));

        Assert.Equal(
            "proxy", await GetTextAsync(server.Address, NoProxyOptions with { Proxy = new WebProxy(proxy.Address) }));
    }

    [Theory]
    [InlineData(true, "session=1")]
    [InlineData(false, "")]
    public async Task Cookies_are_sent_back_only_with_KeepsCookies(bool keepsCookies, string expected)
    {
        await using var server = await MockHttpServer.StartAsync(context =>
        {
            context.Response.Headers.SetCookie = "session=1";
            return context.Response.WriteAsync(context.Request.Headers.Cookie.ToString());
        });
        using var client = HttpClientFactory.CreateClient(NoProxyOptions with { KeepsCookies = keepsCookies }, Limits);

        await client.GetStringAsync(server.Address);

        Assert.Equal(expected, await client.GetStringAsync(server.Address));
    }

    [Fact]
    public async Task Headers_can_be_sent_in_UTF8()
    {
        await using var server = await MockHttpServer.StartAsync(
            context => context.Response.WriteAsync(context.Request.Headers["City"].ToString()));
        using var client = HttpClientFactory.CreateClient(NoProxyOptions with { SendsUtf8Headers = true }, Limits);
        client.DefaultRequestHeaders.Add("City", "Łódź");

        Assert.Equal("Łódź", await client.GetStringAsync(server.Address));
    }

    [Fact]
    public async Task Only_its_owner_disposes_a_shared_handler()
    {
        await using var server = await MockHttpServer.StartAsync(RespondWith("open"));
        var handler = HttpClientFactory.CreateHandler(NoProxyOptions);
        using var client = HttpClientFactory.CreateClient(handler, Limits, disposeHandler: false);

        HttpClientFactory.CreateClient(handler, Limits, disposeHandler: false).Dispose();
        Assert.Equal("open", await client.GetStringAsync(server.Address));

        HttpClientFactory.CreateClient(handler, Limits).Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.GetStringAsync(server.Address));
    }

    [Fact]
    public void The_options_of_the_connection_pool_reach_the_handler()
    {
        var options = NoProxyOptions with { IdleTimeout = ShortTimeout, DrainsAbandonedResponses = false };

        using var handler = (SocketsHttpHandler)HttpClientFactory.CreateHandler(options);

        Assert.False(handler.UseProxy);
        Assert.Equal(0, handler.MaxResponseDrainSize);
        Assert.Equal(ShortTimeout, handler.PooledConnectionIdleTimeout);
        Assert.Equal(TimeSpan.FromMinutes(5), handler.PooledConnectionLifetime);
    }

    [Fact]
    public void RuntimeDefaults_match_an_unconfigured_handler_and_client()
    {
        using var plainHandler = new SocketsHttpHandler();
        using var plainClient = new HttpClient();
        using var handler = HttpClientFactory.CreateHandler(HttpHandlerOptions.RuntimeDefaults);
        using var client = HttpClientFactory.CreateClient(handler, new HttpClientOptions());

        Assert.All(
            typeof(SocketsHttpHandler).GetProperties().Where(property => property.PropertyType.IsValueType),
            property => Assert.Equal(property.GetValue(plainHandler), property.GetValue(handler)));
        Assert.Equal(plainClient.Timeout, client.Timeout);
        Assert.Equal(plainClient.MaxResponseContentBufferSize, client.MaxResponseContentBufferSize);
    }

    private static RequestDelegate RespondWith(string text) => context => context.Response.WriteAsync(text);

    private static async Task<string> GetTextAsync(
        Uri server, HttpHandlerOptions options, HttpClientOptions? limits = null)
    {
        limits ??= Limits;
        using var client = HttpClientFactory.CreateClient(options, limits with { BaseAddress = server });
        return await client.GetStringAsync("/");
    }
}
