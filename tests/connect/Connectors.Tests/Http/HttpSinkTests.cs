using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Http;
using static Milena.Connectors.Tests.Http.TestSink;

namespace Milena.Connectors.Tests.Http;

public class HttpSinkTests
{
    private static readonly Schema Order = Schema.OfStruct(
        "Order",
        new Field("id", Schema.Int32),
        new Field("name", Schema.String),
        new Field("price", LogicalTypes.DecimalSchema(2)));

    [Fact]
    public async Task With_only_a_url_each_record_is_posted_with_a_content_type_and_an_idempotency_key()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("", 201));
        await using var sink = await StartAsync(new HttpSinkConnector(), ("http.url", service.Address.ToString()));

        await sink.PutAsync(
            Record(7, new Struct(Order) { ["id"] = 1, ["name"] = "\"Åse\"\n", ["price"] = (BigDecimal)1.50m }),
            Record(8, "plain"),
            Record(9, new byte[] { 65 }));

        var requests = service.Requests.ToArray();
        Assert.Equal(
            ["""{"id":1,"name":"\"Åse\"\n","price":"AJY="}""", "plain", "A"], requests.Select(request => request.Body));
        Assert.Equal(
            ["application/json", "text/plain; charset=utf-8", "application/octet-stream"],
            requests.Select(request => request.Headers["Content-Type"]));
        Assert.Equal(
            ["orders-0-7", "orders-0-8", "orders-0-9"], requests.Select(request => request.Headers["Idempotency-Key"]));
        Assert.All(requests, request => Assert.Equal("POST", request.Method));
    }

    [Fact]
    public async Task Record_values_cannot_inject_url_parts_or_headers()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse(""));
        await using var sink = await StartAsync(
            new HttpSinkConnector(),
            ("http.api.url", $"{service.Address}${{topic}}/${{key}}?name=${{name}}"), ("request.method", "PUT"),
            ("headers", "X-Name: ${name}|X-Fixed: 1,2"), ("sensitive.headers", "X-Api-Key:secret"));
        var value = new Dictionary<object, object?> { ["name"] = "a&b=\r\nX-Evil: c" };

        await sink.PutAsync(
            Record(0, value, "../x?y#z"), Record(1, value, ".."), Record(2, value), Record(3, null, "k"));

        var request = Assert.Single(service.Requests);
        Assert.Equal(
            ("PUT", "/orders/..%2Fx%3Fy%23z?name=a%26b%3D%0D%0AX-Evil%3A%20c"), (request.Method, request.Path));
        Assert.Equal(
            ("a&b=  X-Evil: c", "1,2", "secret"),
            (request.Headers["X-Name"], request.Headers["X-Fixed"], request.Headers["X-Api-Key"]));
        Assert.False(request.Headers.ContainsKey("X-Evil"));
        Assert.Equal(
            [
                (1L, "A value of dots alone cannot stand in an address."),
                (2L, $"The record has no key for {service.Address}${{topic}}/${{key}}?name=${{name}}.")
            ],
            sink.Rejected);
    }

    [Theory]
    [InlineData("{\"a\":1}\n\"x\"\n", "batching.enabled", "true")]
    [InlineData(
        "<{\"a\":1}; \"x\">", "batching.enabled", "true", "batch.prefix", "<", "batch.separator", "; ", "batch.suffix",
        ">")]
    [InlineData("{\"a\":1}\t\"x\"\n", "batching.enabled", "true", "batch.separator", "\\t")]
    [InlineData("[{\"a\":1},\"x\"]", "batch.json.as.array", "true")]
    public async Task Batching_combines_the_records_of_a_partition_into_one_request(
        string body, params string[] settings)
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse(""));
        await using var sink = await StartAsync(
            new HttpSinkConnector(),
            [
                ("http.url", service.Address.ToString()),
                ("request.body.format", "json"),
                .. settings.Chunk(2).Select(pair => (pair[0], pair[1])),
            ]);
        await sink.PutAsync(
            Record(0, new Dictionary<object, object?> { ["a"] = 1L }),
            Record(1, "x"),
            Record(5, "other", partition: 1));
        Assert.Equal(2, service.Requests.Count);
        Assert.Equal(
            (body, "orders-0-0-1"),
            (service.Requests.First().Body, service.Requests.First().Headers["Idempotency-Key"]));
    }

    [Fact]
    public async Task A_Confluent_style_configuration_gets_Confluents_defaults()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse(""));
        await using var sink = await StartAsync(
            new HttpSinkConnector(),
            ("http.api.url", service.Address.ToString()),
            ("batch.max.size", "2"),
            ("auth.type", "BASIC"),
            ("connection.user", "alice"),
            ("connection.password", "secret"),
            ("behavior.on.null.values", "delete"));
        await sink.PutAsync(Record(0, "a"), Record(1, "b"), Record(2, "c"), Record(3, null, "k/1"));
        Assert.Equal(
            [("POST", "/", "a,b"), ("POST", "/", "c"), ("DELETE", "/k%2F1", "")],
            service.Requests.Select(request => (request.Method, request.Path, request.Body)));
        Assert.All(
            service.Requests,
            request => Assert.Equal(
                $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes("alice:secret"))}",
                request.Headers["Authorization"]));
    }

    [Fact]
    public async Task A_bad_record_is_rejected_and_the_rest_of_its_batch_is_sent()
    {
        await using var service = await TestService.StartAsync(
            request =>
                request.Body.Contains("bad", StringComparison.Ordinal)
                    ? new TestResponse("no bad ones", 422, "text/plain")
                    : new TestResponse(""));
        await using var sink = await StartAsync(
            new HttpSinkConnector(), ("http.url", service.Address.ToString()), ("batching.enabled", "true"));

        await sink.PutAsync(
            [.. Enumerable.Range(0, 8).Select(number => Record(number, number == 5 ? "bad" : $"{number}"))]);

        var (offset, cause) = Assert.Single(sink.Rejected);
        Assert.Equal(5, offset);
        Assert.EndsWith("responded with 422 Unprocessable Entity: no bad ones", cause, StringComparison.Ordinal);
        Assert.Equal(
            "0 1 2 3 4 6 7",
            string.Join(
                ' ',
                service.Requests.Where(request => !request.Body.Contains("bad", StringComparison.Ordinal))
                    .Select(request => request.Body.Trim().Replace('\n', ' '))));
    }

    [Fact]
    public async Task Retries_after_a_503_do_not_resend_accepted_records()
    {
        var failures = 3;
        await using var service = await TestService.StartAsync(request =>
        {
            if (request.Body == "2" && failures > 0)
            {
                failures--;
                return new TestResponse("busy", 503, "text/plain", ("Retry-After", "0"));
            }

            return new TestResponse("");
        });
        await using var sink = await StartAsync(
            new HttpSinkConnector(), ("http.url", service.Address.ToString()), ("retry.backoff.ms", "1"));

        Assert.Equal(
            4,
            await sink.PutWithRetriesAsync([.. Enumerable.Range(0, 5).Select(number => Record(number, $"{number}"))]));

        Assert.Equal("0 1 2 2 2 2 3 4", string.Join(' ', service.Requests.Select(request => request.Body)));
        Assert.Empty(sink.Rejected);
        Assert.Null(sink.Reported["service"]);
    }

    [Fact]
    public async Task An_outage_that_outlasts_the_retries_ends_the_task_and_rejects_no_record()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("down", 503, "text/plain"));
        await using var sink = await StartAsync(
            new HttpSinkConnector(),
            ("http.url", service.Address.ToString()),
            ("retry.backoff.ms", "1"),
            ("max.retries", "2"));
        var error =
            await Assert.ThrowsAsync<ConnectException>(() => sink.PutWithRetriesAsync(Record(0, "0"), Record(1, "1")));
        Assert.StartsWith("Tried 3 times (max.retries)", error.Message, StringComparison.Ordinal);
        Assert.Equal("0 0 0", string.Join(' ', service.Requests.Select(request => request.Body)));
        Assert.Empty(sink.Rejected);
    }

    [Fact]
    public async Task Additional_status_codes_can_be_configured_to_reject_a_record()
    {
        await using var service = await TestService.StartAsync(
            request => request.Body == "1" ? new TestResponse("crash", 500, "text/plain") : new TestResponse(""));
        await using var sink = await StartAsync(
            new HttpSinkConnector(),
            ("http.url", service.Address.ToString()),
            ("milena.reject.on.status.codes", "500"));
        await sink.PutAsync(Record(0, "0"), Record(1, "1"), Record(2, "2"));
        Assert.Contains("crash", Assert.Single(sink.Rejected).Cause, StringComparison.Ordinal);
        Assert.Equal("0 1 2", string.Join(' ', service.Requests.Select(request => request.Body)));
    }

    [Theory]
    [InlineData(401, "responded with 401 Unauthorized")]
    [InlineData(404, "responded with 404 Not Found")]
    [InlineData(301, "set the new address in http.url")]
    public async Task An_error_unrelated_to_the_record_fails_the_task_without_rejecting_records(
        int status, string message)
    {
        await using var service =
            await TestService.StartAsync(_ => new TestResponse("", status, null, ("Location", "/new")));
        await using var sink = await StartAsync(new HttpSinkConnector(), ("http.url", service.Address.ToString()));
        Assert.Contains(
            message,
            (await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Record(0, "a")))).Message,
            StringComparison.Ordinal);
        Assert.Empty(sink.Rejected);
    }

    [Theory]
    [InlineData("required setting \"http.url\"")]
    [InlineData("http.url must be an address", "http.url", "ftp://example.org")]
    [InlineData("http.url must have its host before the first value", "http.url", "http://${key}.example.org/")]
    [InlineData(
        "required setting \"http.headers.authorization\"",
        "http.url",
        "http://127.0.0.1/",
        "http.authorization.type",
        "static")]
    public async Task Invalid_settings_fail_validation(string message, params string[] settings)
    {
        var connector = new HttpSinkConnector();
        var problems = await connector.FindProblemsAsync(
            connector.Config.Parse(settings.Chunk(2).ToDictionary(pair => pair[0], pair => (string?)pair[1])), default);
        Assert.Contains(message, Assert.Single(problems).Message, StringComparison.Ordinal);
    }
}
