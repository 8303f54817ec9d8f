using System.Net;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Http;
using Milena.Wire;

namespace Milena.Connectors.Tests.Http;

public sealed class OAuthTests
{
    private const string Id = "shop:eu 1";
    private const string Secret = "a+b%41/ü=";

    [Fact]
    public async Task Id_and_secret_are_form_encoded_in_the_header()
    {
        await using var service =
            await StartServiceAsync(login => login.Split(':').Select(WebUtility.UrlDecode).SequenceEqual([Id, Secret]));
        await using var sink = await StartSinkAsync(service);

        await sink.PutAsync(TestSink.Record(0, "a"));

        Assert.Equal(["/token", "/"], service.Requests.Select(request => request.Path));
    }

    [Fact]
    public async Task The_sink_switches_to_unencoded_credentials_if_the_service_rejects_encoded_ones()
    {
        await using var service = await StartServiceAsync(login => login == $"{Id}:{Secret}");
        await using var sink = await StartSinkAsync(service);

        await sink.PutAsync(TestSink.Record(0, "a"), TestSink.Record(1, "needs a new token"));

        Assert.Equal(["/token", "/token", "/", "/", "/token", "/"], service.Requests.Select(request => request.Path));
    }

    [Fact]
    public async Task A_wrong_secret_ends_the_task()
    {
        await using var service = await StartServiceAsync(_ => false);
        await using var sink = await StartSinkAsync(service);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(TestSink.Record(0, "a")));

        Assert.Contains("invalid_client", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_SASL_OAUTHBEARER_client_also_form_encodes_the_id_and_secret()
    {
        await using var service =
            await StartServiceAsync(login => login.Split(':').Select(WebUtility.UrlDecode).SequenceEqual([Id, Secret]));
        var settings = new Dictionary<string, string>
        {
            ["sasl.oauthbearer.token.endpoint.url"] = $"{service.Address}token",
            ["sasl.oauthbearer.client.credentials.client.id"] = Id,
            ["sasl.oauthbearer.client.credentials.client.secret"] = Secret,
        };

        Assert.Equal("t1", await SaslOptions.From(settings.GetValueOrDefault, "OAUTHBEARER").Token!(default));
    }

    [Theory]
    [InlineData(400, "responded with 400 Bad Request: You sent [hidden]")]
    [InlineData(307, "responded with 307")]
    [InlineData(200, "is no JSON with an access token")]
    public async Task A_response_without_a_token_is_not_followed_and_reveals_no_secret(int status, string expected)
    {
        await using var service = await TestService.StartAsync(
            _ => new TestResponse($"You sent {Secret}", status, null, ("Location", "/moved")));
        await using var sink = await StartSinkAsync(service);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(TestSink.Record(0, "a")));

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, error.Message, StringComparison.Ordinal);
        Assert.All(service.Requests, request => Assert.Equal("/token", request.Path));
    }

    [Fact]
    public async Task A_response_above_the_limit_ends_the_task()
    {
        await using var service = await TestService.StartAsync(
            _ => new TestResponse($$"""{"access_token": "{{new string('t', 1 << 20)}}"}"""));
        await using var sink = await StartSinkAsync(service);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(TestSink.Record(0, "a")));

        Assert.Contains("more than 1 MiB", error.Message, StringComparison.Ordinal);
    }

    private static Task<TestSink> StartSinkAsync(TestService service) => TestSink.StartAsync(
        new HttpSinkConnector(),
        ("http.url", service.Address.ToString()),
        ("http.authorization.type", "oauth2"),
        ("oauth2.access.token.url", $"{service.Address}token"),
        ("oauth2.client.id", Id),
        ("oauth2.client.secret", Secret));

    private static Task<TestService> StartServiceAsync(Func<string, bool> acceptsLogin)
    {
        var tokens = 0;
        return TestService.StartAsync(request =>
        {
            if (request.Path != "/token")
            {
                var isExpired = request.Body == "needs a new token" && tokens == 1;
                return new TestResponse("", isExpired ? 401 : 200);
            }

            var login = Convert.FromBase64String(request.Headers["Authorization"]["Basic ".Length..]);
            if (!acceptsLogin(Encoding.UTF8.GetString(login)))
            {
                return new TestResponse("""{"error": "invalid_client"}""", 401);
            }

            tokens++;
            // Some services name a charset that .NET does not know.
            return new TestResponse($$"""{"access_token": "t{{tokens}}"}""", 200, "application/json; charset=utf8");
        });
    }
}
