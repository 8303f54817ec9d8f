using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using Milena.Connect.Api;
using Milena.Connectors.Http;
using Milena.Support;
using static Milena.Connectors.Tests.Http.HttpSourceTests;

namespace Milena.Connectors.Tests.Http;

public class HttpFailureTests
{
    [Theory]
    [InlineData(
        "<html><b>Back soon</b></html>",
        "text/html",
        "responded with 200 and text/html that is no JSON: <html><b>Back soon</b></html>")]
    [InlineData(
        """{"count": 1, "results": []}""",
        "application/json",
        "There is nothing at /items in the response, which has count, results.")]
    [InlineData(
        """{"items": [{"id": 1}]}""",
        "application/json",
        "There is nothing at /at in a record of the response, which has id.")]
    [InlineData("""{"items": [{"id": 1, "at": "soon"}]}""", "application/json", "has 'soon' at /at, which is no time.")]
    [InlineData("[]", "application/json; charset=klingon", "The character set 'klingon' is unknown.")]
    [InlineData("[1", "application/json", "that is no JSON: [1")]
    public async Task An_invalid_response_fails_with_a_clear_message(string body, string type, string message)
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse(body, type: type));
        await using var source = await CreateSource(
            service.Address,
            ("http.response.list.pointer", "/items"),
            ("http.response.record.offset.pointer", "key=/id, timestamp=/at")).StartAsync();
        Assert.Contains(
            message, (await Assert.ThrowsAsync<ConnectException>(source.PollAsync)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_response_above_the_limit_is_reported_with_the_limit()
    {
        using var packed = new MemoryStream();
        await using (var packer = new GZipStream(packed, CompressionLevel.Fastest))
        {
            var zeros = new byte[1 << 20];
            for (var i = 0; i < 65; i++)
            {
                await packer.WriteAsync(zeros);
            }
        }

        await using var service = await TestService.StartAsync(
            _ => new TestResponse(packed.ToArray(), 200, "application/json", ("Content-Encoding", "gzip")));
        await using var source = await CreateSource(service.Address).StartAsync();
        var error = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);
        Assert.Contains(
            "is larger than 67108864 bytes (http.response.max.bytes)", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(404, false)]
    [InlineData(401, false)]
    [InlineData(503, true)]
    [InlineData(429, true)]
    public async Task An_error_status_is_fatal_unless_it_is_transient(int status, bool isPassing)
    {
        var isHealthy = false;
        await using var service = await TestService.StartAsync(
            _ => isHealthy ? new TestResponse("[1]") : new TestResponse("no\nluck", status, "text/plain"));
        await using var source =
            await CreateSource(service.Address, ("http.request.params", "api_key=secret")).StartAsync();

        var error = await Assert.ThrowsAnyAsync<ConnectException>(source.PollAsync);

        Assert.Equal(isPassing, error is RetriableException);
        Assert.Matches($"^http://127.0.0.1:[0-9]+ responded with {status} [A-Za-z ]+: no luck$", error.Message);
        Assert.Equal(isPassing, source.Reported.ContainsKey("service"));
        isHealthy = true;
        Assert.Single(await source.ReadAsync(1));
        Assert.False(source.Reported.ContainsKey("service"));
    }

    [Fact]
    public async Task A_status_configured_to_be_skipped_is_not_an_error()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("busy", 404, "text/plain"));
        await using var source =
            await CreateSource(service.Address, ("http.response.policy.codes.skip", "300..399, 404")).StartAsync();
        Assert.Empty(await source.PollAsync());
    }

    [Fact]
    public async Task A_read_timeout_is_retriable()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        // The timeout for the first byte is the connection timeout plus the read timeout.
        await using var source = await CreateSource(
            new Uri($"http://{listener.LocalEndpoint}"),
            ("http.client.connection.timeout.millis", "100"),
            ("http.client.read.timeout.millis", "100")).StartAsync();
        Assert.EndsWith(
            "does not respond within 0.1 s (http.client.read.timeout.millis).",
            (await Assert.ThrowsAsync<RetriableException>(source.PollAsync)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refused_connection_is_retriable()
    {
        await using var source = await CreateSource(new Uri($"http://127.0.0.1:{FreePorts.One()}")).StartAsync();
        Assert.Contains(
            $"cannot be reached: {new SocketException((int)SocketError.ConnectionRefused).Message.TrimEnd('.')}",
            (await Assert.ThrowsAsync<RetriableException>(source.PollAsync)).Message,
            StringComparison.Ordinal);
        Assert.StartsWith("Waits for the service", source.Reported["service"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Redirects_are_followed_without_sending_secrets_to_another_host()
    {
        await using var other = await TestService.StartAsync(_ => new TestResponse("[1]"));
        var elsewhere = new UriBuilder(other.Address) { Host = "localhost", Path = "/there" }.Uri;
        await using var service = await TestService.StartAsync(
            request =>
                request.Path == "/items"
                    ? new TestResponse("", 302, null, ("Location", "/new?x=1"))
                    : new TestResponse("", 307, null, ("Location", elsewhere.ToString())));
        await using var source = await CreateSource(
            service.Address,
            ("http.auth.type", "Basic"),
            ("http.auth.user", "alice"),
            ("http.auth.password", "secret"),
            ("http.request.headers.sensitive", "X-Api-Key: secret")).StartAsync();

        Assert.Single(await source.ReadAsync(1));

        Assert.Equal(["/items", "/new?x=1"], service.Requests.Select(request => request.Path));
        Assert.All(
            service.Requests,
            request => Assert.Equal(
                ("secret", "Basic YWxpY2U6c2VjcmV0"),
                (request.Headers["X-Api-Key"], request.Headers["Authorization"])));
        Assert.DoesNotContain(
            Assert.Single(other.Requests).Headers,
            header => header.Value.Contains("secret", StringComparison.Ordinal) || header.Key == "Authorization");
    }

    [Theory]
    [InlineData("http://a/", "http://a/x", true)]
    [InlineData("http://a/", "https://a/", true)]
    [InlineData("https://a/", "http://a/", false)]
    [InlineData("http://a/", "http://b/", false)]
    [InlineData("http://a/", "http://a:81/", false)]
    [InlineData("http://a:81/", "https://a/", false)]
    public void Addresses_are_the_same_service_only_for_the_same_origin_or_an_upgrade_to_https(
        string known, string other, bool isOne) =>
        Assert.Equal(isOne, Addresses.AreSameService(new Uri(known), new Uri(other)));

    [Theory]
    [InlineData("http://localhost:1/items?page=2", "names a next page at another service, http://localhost:1.")]
    [InlineData("/items", "names the page that it has just sent as the next one.")]
    public async Task A_next_page_link_to_another_service_or_to_the_same_page_is_rejected(string next, string message)
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse($$"""{"next": "{{next}}"}"""));
        await using var source = await CreateSource(service.Address, ("http.page.next.pointer", "/next")).StartAsync();
        Assert.Contains(
            message, (await Assert.ThrowsAsync<ConnectException>(source.PollAsync)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_redirect_loop_fails_after_five_redirects()
    {
        await using var service =
            await TestService.StartAsync(_ => new TestResponse("", 302, null, ("Location", "/items")));
        await using var source = await CreateSource(service.Address).StartAsync();
        Assert.EndsWith(
            "redirects more than 5 times.",
            (await Assert.ThrowsAsync<ConnectException>(source.PollAsync)).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("OAuth2")]
    [InlineData("Token_Endpoint")]
    public async Task A_token_is_cached_and_renewed_after_a_401(string type)
    {
        var tokens = 0;
        await using var service = await TestService.StartAsync(request =>
        {
            if (request.Path == "/token")
            {
                tokens++;
                return new TestResponse($$"""{"access_token": "t{{tokens}}", "expires_in": 3600}""");
            }

            var hasNewestToken = request.Headers.GetValueOrDefault("Authorization") == $"Bearer t{tokens}";
            var isRevoked = tokens == 1 && request.Path == "/items?n=2";
            return hasNewestToken && !isRevoked ? new TestResponse("""[{"n": 2}]""") : new TestResponse("", 401);
        });
        var url = new Uri(service.Address, "/token").ToString();
        (string, string)[] settings = type == "OAuth2"
            ?
            [
                ("oauth2.access.token.url", url),
                ("oauth2.client.id", "me"),
                ("oauth2.client.secret", "p&q"),
                ("oauth2.client.authorization.mode", "URL")
            ]
            : [("http.auth.uri", url), ("http.auth.payload", """{"user": "me"}""")];
        await using var source = await CreateSource(
            service.Address,
            [
                .. settings,
                ("http.auth.type", type),
                ("http.request.params", "n=${offset.n}"),
                ("http.response.record.offset.pointer", "n=/n"),
                ("http.record.filter.factory", "PassthroughRecordFilterFactory")
            ]).StartAsync();

        await source.ReadAsync(3);

        Assert.Equal(
            ["/token", "/items", "/items?n=2", "/token", "/items?n=2", "/items?n=2"],
            service.Requests.Select(request => request.Path));
        Assert.Equal(
            type == "OAuth2" ? "grant_type=client_credentials&client_id=me&client_secret=p%26q" : """{"user": "me"}""",
            service.Requests.First().Body);
    }

    [Theory]
    [InlineData("http.request.url", "example.org/items", "must be an address such as https://example.org/items")]
    [InlineData("http.request.url", "http://${offset.host}/items", "must have its host before the first value")]
    [InlineData("http.request.params", "a=${offset.id?eval}", "'${offset.id?eval}' is not known here")]
    [InlineData("http.request.body", "<#if offset.id??>x</#if>", "Directives such as <#if> are not known here")]
    [InlineData("http.request.headers.sensitive", "geheim", "must have headers such as Accept: application/json")]
    [InlineData(
        "http.response.record.offset.pointer",
        "timestamp=updated.at",
        "'updated.at' is no JSON pointer: it begins with a slash, as in /updated/at.")]
    [InlineData("http.response.record.offset.pointer", "/updated", "'/updated' is no pair such as name=value.")]
    [InlineData("http.offset.initial", "timestamp=yesterday", "The offset's timestamp is 'yesterday'.")]
    [InlineData("http.auth.type", "OAuth2", "oauth2.access.token.url")]
    public async Task Invalid_settings_fail_validation(string name, string value, string message)
    {
        var connector = new HttpSourceConnector();
        var config = connector.Config.Parse(
            new Dictionary<string, string?>
            {
                ["http.request.url"] = "http://127.0.0.1/",
                ["kafka.topic"] = "items",
                [name] = value,
            });
        var problem = Assert.Single(await connector.FindProblemsAsync(config, default));
        Assert.Contains(message, problem.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("geheim", problem.Message, StringComparison.Ordinal);
    }
}
