using System.Text;
using System.Text.RegularExpressions;
using Milena.Data.Integration.Tests.RestApi.V3;
using Milena.RestProxy;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

/// <summary>
/// The first request for a topic runs on a service thread. Later ones with a single plain record are served inline.
/// </summary>
public sealed class SingleRecordTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string StringRecord = """{"value":{"type":"STRING","data":"tea"}}""";
    private const string V2Json = "application/vnd.kafka.json.v2+json";

    [Theory]
    [InlineData(3, """ {"key":{"type":"BINARY","data":"YQ=="},"value":{"type":"JSON","data":[1, 2]}} """)]
    [InlineData(3, """{"value":{"type":"BINARY","data":"?"}}""")]
    [InlineData(3, """{"partition_id":7}""")]
    [InlineData(3, """{"value":tea}""")]
    [InlineData(3, "{}{}x")]
    [InlineData(3, "")]
    [InlineData(2, """{"records":[{"key":1,"value":[1, 2]}]}""")]
    [InlineData(2, """{"records":[{"partition":7}]}""")]
    [InlineData(2, """{"records":[{"other":1}]}""")]
    [InlineData(2, "\uFEFF{\"records\":[{}]}")]
    [InlineData(2, "{")]
    public async Task The_inline_path_returns_the_same_response_as_the_service_thread(int version, string body)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var first = await PostAsync(body);
        await PostAsync(version == 3 ? StringRecord : """{"records":[{}]}""");
        Assert.Equal(first, await PostAsync(body));

        async Task<Response> PostAsync(string json)
        {
            var response = await (version == 3
                ? cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", json)
                : cluster.Rest.SendAsync(HttpMethod.Post, $"/topics/{topic}", json, V2Json));
            // Remove the offset and timestamp, which differ between requests.
            return response with { Text = Regex.Replace(response.Text, "\"(offset|timestamp)\":[^,}]*", "") };
        }
    }

    [Theory]
    [InlineData(StringRecord, 0, false)]
    [InlineData(StringRecord, 5000, true)]
    [InlineData(StringRecord + StringRecord, 0, true)]
    [InlineData("""{"key":{"type":"AVRO","schema":"\"int\"","data":1}}""", 0, true)]
    public async Task Only_one_small_record_without_a_schema_avoids_the_service_threads(
        string body, int padding, bool isOnServiceThread)
    {
        var clock = new WatchedClock();
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker, new RestOptions { Time = clock });
        var path = $"/topics/{await cluster.CreateTopicAsync()}/records";
        await cluster.SendAsync(HttpMethod.Post, path, StringRecord);
        Assert.Contains(
            "\"offset\":1,",
            (await cluster.SendAsync(HttpMethod.Post, path, body.PadRight(padding))).Text,
            StringComparison.Ordinal);
        Assert.Equal(isOnServiceThread, clock.LastThread == "milena.service");
    }

    [Fact]
    public async Task A_short_body_that_arrives_in_pieces_is_streamed()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var path = $"{cluster.Path}/topics/{await cluster.CreateTopicAsync()}/records";
        using var request =
            await RawRequest.OpenAsync(cluster.Rest, path, headers: $"Content-Length: {2 * StringRecord.Length}\r\n");
        for (var offset = 0; offset < 2; offset++)
        {
            await request.SendAsync(StringRecord);
            Assert.Contains(
                $"\"offset\":{offset},",
                await request.ReadLineAsync(line => line.StartsWith('{')),
                StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Records_carry_the_trace_of_their_request()
    {
        var trace = $"00-{Guid.NewGuid():N}-";
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        cluster.Rest.Http.DefaultRequestHeaders.Add("traceparent", $"{trace}b7ad6b7169203331-01");
        cluster.Rest.Http.DefaultRequestHeaders.Add("tracestate", "shop=1");
        await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", StringRecord);
        await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", StringRecord);
        Assert.All(await ProduceRecordTests.ReadAsync(cluster, topic, 2), record =>
        {
            var headers = record.Headers.ToDictionary(
                header => header.Key, header => Encoding.UTF8.GetString(header.Value!));
            Assert.Equal(
                ("tea", trace, "shop=1"),
                (record.Value, headers["traceparent"][..trace.Length], headers["tracestate"]));
        });
    }

    /// <summary>Reveals which thread handled a record, because the proxy reads the clock for its timestamp.</summary>
    private sealed class WatchedClock : TimeProvider
    {
        public string? LastThread { get; private set; }

        public override DateTimeOffset GetUtcNow()
        {
            LastThread = Thread.CurrentThread.Name;
            return base.GetUtcNow();
        }
    }
}
