using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Http;
using Milena.Support;

namespace Milena.Connectors.Tests.Http;

[Trait("Set", "Full")]
public class WebhookTests
{
    private static readonly HttpClient Client = new() { Timeout = Wait.Timeout };

    [Theory]
    [InlineData("application/json; charset=utf-8", """{"id": 7, "name": "Åse"}""")]
    [InlineData("application/x-www-form-urlencoded", "name=%C3%85se&id=7&id=8")]
    [InlineData("text/plain", "Åse")]
    [InlineData("image/png", "Åse")]
    public async Task A_request_body_is_converted_according_to_its_content_type(string type, string body)
    {
        await using var source = await StartAsync(("webhook.key.pointer", "/id"), ("webhook.headers", "X-Event"));
        var sending = SendAsync(source, "/orders/", body, type, ("X-Event", "push"));

        var record = Assert.Single(await source.ReadAsync(1));

        Assert.Equal(HttpStatusCode.OK, (await sending).Status);
        Assert.Equal(("orders", "push"), (record.Topic, Assert.Single(record.Headers).Value));
        switch (record.Value)
        {
            case IReadOnlyDictionary<object, object?> data:
                Assert.Equal("Åse", data["name"]);
                Assert.Equal(type.Contains("json", StringComparison.Ordinal) ? "7" : null, record.Key);
                break;
            case byte[] bytes:
                Assert.Equal(("image/png", "Åse"), (type, Encoding.UTF8.GetString(bytes)));
                break;
            default:
                Assert.Equal("Åse", record.Value);
                break;
        }
    }

    [Theory]
    [InlineData("http://page.test", "localhost")]
    [InlineData("http://page.test", "page.test")]
    [InlineData("null", "localhost")]
    public async Task Cross_origin_posts_are_rejected_by_default(string origin, string host)
    {
        await using var source = await StartAsync();

        var response = await SendAsync(source, "/orders", "1", "text/plain", ("Origin", origin), ("Host", host));

        Assert.Equal(HttpStatusCode.Forbidden, response.Status);
        Assert.Contains("webhook.allowed.origins", response.Body, StringComparison.Ordinal);
        Assert.Empty(await source.Task.PollAsync(default));
    }

    [Theory]
    [InlineData("http://localhost:3000", "webhook.allowed.origins", "")]
    [InlineData("http://page.test", "webhook.allowed.origins", "http://page.test")]
    [InlineData("http://page.test", "webhook.allowed.origins", "*")]
    [InlineData("http://page.test", "webhook.secret", "secret")]
    public async Task A_page_can_post_if_it_is_local_or_allowed_or_has_the_secret(
        string origin, string setting, string value)
    {
        await using var source = await StartAsync((setting, value));

        var sending = SendAsync(source, "/orders", "1", "text/plain", ("Origin", origin), ("Authorization", "secret"));

        Assert.Single(await source.ReadAsync(1));
        Assert.Equal(HttpStatusCode.OK, (await sending).Status);
    }

    [Fact]
    public async Task The_response_is_sent_only_after_the_record_is_delivered()
    {
        await using var source = await StartAsync();
        var sending = SendAsync(source, "/orders", "1");
        var records = await source.TakeAsync();

        Assert.Empty(await source.Task.PollAsync(default));
        Assert.False(sending.IsCompleted);
        await source.Task.ArrivedAsync(records, default);
        Assert.Equal(HttpStatusCode.OK, (await sending).Status);
    }

    [Fact]
    public async Task A_request_whose_record_is_not_delivered_in_time_gets_a_503()
    {
        await using var source = await StartAsync(("webhook.timeout.ms", "50"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync(source, "/orders", "1")).Status);
        // The record is discarded, because the sender will retry the request.
        Assert.Empty(await source.Task.PollAsync(default));
    }

    [Fact]
    public async Task A_stopping_task_does_not_acknowledge_in_flight_requests()
    {
        await using var source = await StartAsync();
        var sending = SendAsync(source, "/orders", "1");
        await source.TakeAsync();

        await source.RestartAsync();

        // A closed connection is also acceptable: the server closes unanswered connections two seconds after stopping.
        var failure = await Record.ExceptionAsync(
            async () => Assert.Equal(HttpStatusCode.ServiceUnavailable, (await sending).Status));
        Assert.True(failure is null or HttpRequestException, $"{failure}");
    }

    [Theory]
    [InlineData("/orders", "{", "application/json", 400, "The body is no application/json")]
    [InlineData("/orders", "", "application/json", 400, "The body is empty.")]
    [InlineData("/orders", "x", "multipart/form-data; boundary=y", 415, "are not taken")]
    [InlineData("/orders", "a long body", "text/plain", 413, "larger than 10 bytes")]
    [InlineData("/else", "1", "application/json", 404, "no topic")]
    public async Task An_invalid_request_is_rejected_with_a_reason(
        string path, string body, string type, int status, string message)
    {
        await using var source = await StartAsync(("webhook.max.bytes", "10"));
        var response = await SendAsync(source, path, body, type);
        Assert.Equal(status, (int)response.Status);
        Assert.Contains(message, response.Body, StringComparison.Ordinal);
        Assert.Equal(
            status == 404 ? [] : ["POST /orders from 127.0.0.1"], source.Dropped.Select(drop => drop.Position));
    }

    [Fact]
    public async Task Requests_over_the_concurrency_limit_get_a_503()
    {
        await using var source = await StartAsync(("webhook.max.requests", "1"));
        var first = SendAsync(source, "/orders", "1");
        var records = await source.TakeAsync();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync(source, "/orders", "2")).Status);
        await source.Task.ArrivedAsync(records, default);
        Assert.Equal(HttpStatusCode.OK, (await first).Status);
    }

    [Theory]
    [InlineData("none", true)]
    [InlineData("none", false)]
    [InlineData("github", true)]
    [InlineData("github", false)]
    [InlineData("stripe", true)]
    [InlineData("stripe", false)]
    public async Task Only_requests_with_the_correct_secret_or_signature_are_accepted(
        string signature, bool knowsSecret)
    {
        await using var source = await StartAsync(("webhook.secret", "right"), ("webhook.signature", signature));
        var secret = knowsSecret ? "right" : "wrong";
        var time = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var header = signature switch
        {
            "github" => ("X-Hub-Signature-256", $"sha256={Sign(secret, "1")}"),
            "stripe" => ("Stripe-Signature", $"t={time},v1={Sign("old", $"{time}.1")},v1={Sign(secret, $"{time}.1")}"),
            _ => ("Authorization", $"Bearer {secret}"),
        };
        var sending = SendAsync(source, "/orders", "1", headers: header);
        if (knowsSecret)
        {
            await source.ReadAsync(1);
        }

        Assert.Equal(knowsSecret ? HttpStatusCode.OK : HttpStatusCode.Unauthorized, (await sending).Status);
    }

    [Fact]
    public async Task An_old_signature_is_refused()
    {
        await using var source = await StartAsync(("webhook.secret", "right"), ("webhook.signature", "stripe"));
        var time = DateTimeOffset.UtcNow.AddMinutes(-6).ToUnixTimeSeconds();
        Assert.Contains(
            "older than five minutes",
            (await SendAsync(
                source,
                "/orders",
                "1",
                headers: ("Stripe-Signature", $"t={time},v1={Sign("right", $"{time}.1")}"))).Body,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("webhook.listen", "8089", "webhook.listen must be an address and a port")]
    [InlineData("webhook.topics", "orders", "webhook.topics: 'orders' is no pair")]
    [InlineData("webhook.signature", "github", "Signatures are checked with webhook.secret, which is missing.")]
    public async Task Invalid_settings_fail_validation(string name, string value, string message)
    {
        var connector = new WebhookSourceConnector();
        var config = connector.Config.Parse(
            new Dictionary<string, string?> { ["webhook.topics"] = "/orders=orders", [name] = value });
        Assert.Contains(
            message,
            Assert.Single(await connector.FindProblemsAsync(config, default)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_that_is_taken_is_reported()
    {
        await using var source = await StartAsync();
        var error = await Assert.ThrowsAsync<ConnectException>(
            () => StartAsync(("webhook.listen", source.Reported["webhook"].Split("//")[1].TrimEnd('.'))));
        Assert.Contains("cannot be listened on (webhook.listen): ", error.Message, StringComparison.Ordinal);
    }

    private static string Sign(string secret, string text) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(text)));

    private static Task<TestSource> StartAsync(params (string Name, string Value)[] settings)
    {
        var all = new Dictionary<string, string?>
        {
            ["webhook.listen"] = "127.0.0.1:0",
            ["webhook.topics"] = "/orders=orders, /github/*=events",
            ["webhook.timeout.ms"] = $"{Wait.Timeout.TotalMilliseconds}",
        };
        foreach (var (name, value) in settings)
        {
            all[name] = value;
        }

        return new TestSource(new WebhookSourceConnector(), all).StartAsync();
    }

    private static async Task<(HttpStatusCode Status, string Body)> SendAsync(
        TestSource source,
        string path,
        string body,
        string type = "application/json",
        params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Post,
            source.Reported["webhook"]["Listens on ".Length..].TrimEnd('.') + path)
        { Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body)) };
        request.Content.Headers.ContentType = MediaTypeHeaderValue.Parse(type);
        foreach (var (name, value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using var response = await Client.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
