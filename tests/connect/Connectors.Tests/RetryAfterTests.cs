using System.Diagnostics;
using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Http;
using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests;

/// <summary>Each connector over HTTP passes <c>Retry-After</c> on to the worker, or waits itself.</summary>
public sealed class RetryAfterTests
{
    private static readonly SinkRecord Order = TestSink.Record(
        0, new Dictionary<object, object?> { ["n"] = 1L }, key: "a");

    [Theory]
    [InlineData("HTTP")]
    [InlineData("token")]
    [InlineData("Salesforce")]
    [InlineData("ClickHouse")]
    public async Task A_sink_passes_the_Retry_After_delay_to_the_worker(string kind)
    {
        await using var service = await TestService.StartAsync(_ => CreateBusyResponse("120"));
        var url = service.Address.ToString();
        (SinkConnector Connector, (string, string)[] Settings) sink = kind switch
        {
            "HTTP" => (new HttpSinkConnector(), [("http.url", url)]),
            "token" => (
                new HttpSinkConnector(),
                [
                    ("http.url", url),
                    ("http.authorization.type", "oauth2"),
                    ("oauth2.access.token.url", url),
                    ("oauth2.client.id", "a"),
                    ("oauth2.client.secret", "b")
                ]),
            "Salesforce" => (
                new SalesforceSObjectSinkConnector(),
                [
                    ("salesforce.instance", url),
                    ("salesforce.object", "Lead"),
                    ("salesforce.consumer.key", "a"),
                    ("salesforce.consumer.secret", "b"),
                ]),
            _ => (new ClickHouseSinkConnector(),
                [("hostname", "127.0.0.1"), ("port", $"{service.Address.Port}"), ("ssl", "false")]),
        };
        await using var task = await TestSink.StartAsync(sink.Connector, sink.Settings);

        Assert.Equal(
            TimeSpan.FromMinutes(2),
            (await Assert.ThrowsAsync<RetriableException>(() => task.PutAsync(Order))).RetryAfter);
    }

    [Theory]
    [InlineData("Fri, 01 May 2020 12:02:00 GMT", 120)]
    [InlineData("Fri, 01 May 2020 11:00:00 GMT", 0)]
    [InlineData("soon", 0)]
    public async Task A_Retry_After_date_is_relative_to_the_response_Date_header(string retryAfter, int seconds)
    {
        await using var service = await TestService.StartAsync(_ => CreateBusyResponse(retryAfter));
        await using var source = await HttpSourceTests.CreateSource(service.Address).StartAsync();

        Assert.Equal(
            TimeSpan.FromSeconds(seconds), (await Assert.ThrowsAsync<RetriableException>(source.PollAsync)).RetryAfter);
    }

    [Fact]
    public async Task Without_Retry_After_the_backoff_doubles_up_to_a_minute()
    {
        await using var service = await TestService.StartAsync(_ => new TestResponse("", 503));
        await using var sink =
            await TestSink.StartAsync(new HttpSinkConnector(), ("http.url", service.Address.ToString()));

        foreach (var seconds in new[] { 3, 6, 12, 24, 48, 60, 60 })
        {
            Assert.Equal(
                TimeSpan.FromSeconds(seconds),
                (await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(Order))).RetryAfter);
        }

        Assert.Equal(TimeSpan.FromMinutes(1), HttpRetry.Backoff(TimeSpan.FromSeconds(59), int.MaxValue));
        Assert.Equal(TimeSpan.FromMinutes(1), HttpRetry.MaxBackoff);
    }

    [Fact]
    public async Task The_Elasticsearch_client_waits_for_the_Retry_After_delay()
    {
        var times = new List<long>();
        await using var service = await TestService.StartAsync(_ =>
        {
            times.Add(Stopwatch.GetTimestamp());
            return times.Count == 1 ? CreateBusyResponse("1") : new TestResponse("{}");
        });
        using var server = new SearchServer(
            new ElasticsearchSinkConnector().Config.Parse(new Dictionary<string, string?>
            {
                ["connection.url"] = service.Address.ToString(),
                ["retry.backoff.ms"] = "0",
                ["read.timeout.ms"] = "60000",
                ["connection.timeout.ms"] = "60000",
            }));

        await server.SendAsync(HttpMethod.Get, "", default, server.CreateRetryBudget(), default);

        // Timers are coarser than the stopwatch.
        Assert.True(Stopwatch.GetElapsedTime(times[0], times[1]) > TimeSpan.FromSeconds(0.9));
    }

    private static TestResponse CreateBusyResponse(string retryAfter) =>
        new("busy", 429, "text/plain", ("Retry-After", retryAfter), ("Date", "Fri, 01 May 2020 12:00:00 GMT"));
}
