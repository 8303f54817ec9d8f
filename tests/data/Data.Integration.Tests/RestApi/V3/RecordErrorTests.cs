using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

/// <summary>An error of one record stands in its response, and the others are written.</summary>
public sealed class RecordErrorTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string Good = """{"type":"STRING","data":"good"}""";

    /// <summary>The escape is half of a surrogate pair, and no character.</summary>
    private const string Half = """{"type":"BINARY","data":"\ud83d"}""";

    [Fact]
    public async Task Half_a_character_in_base64_is_an_error_of_its_record_alone()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var responses = await SendAsync(
            cluster, topic, [$$"""{"value":{{Good}}}""", $$"""{"value":{{Half}}}""", $$"""{"value":{{Good}}}"""]);
        Assert.Equal([200, 400, 200], responses.Select(response => (int)response["error_code"]!));
    }

    [Fact]
    public async Task A_batch_with_half_a_character_in_base64_tells_what_is_written()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var response = (await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records:batch",
            $$"""{"entries":[{"id":"a","value":{{Good}}},{"id":"b","value":{{Half}}},{"id":"c","value":{{Good}}}]}""")).Expect(207);
        Assert.Equal(["a", "c"], response["successes"]!.AsArray().Select(node => (string?)node!["id"]));
        Assert.Equal(["b"], response["failures"]!.AsArray().Select(node => (string?)node!["id"]));
    }

    [Fact]
    public async Task A_record_that_its_topic_refuses_leaves_those_alone_that_travel_with_it()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = $"compacted-{Guid.NewGuid():N}";
        await cluster.Rest.Client.Admin.CreateTopicAsync(
            topic, 1, 1, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        // Records without a key cannot be compacted.
        int[] bad = [30, 31, 77];
        var responses = await SendAsync(
            cluster,
            topic,
            Enumerable.Range(0, 100)
                .Select(i => bad.Contains(i) ? $$"""{"value":{{Good}}}""" : $$"""{"key":{{Good}},"value":{{Good}}}"""));
        Assert.Equal(bad, Enumerable.Range(0, responses.Count).Where(i => (int)responses[i]["error_code"]! != 200));
        Assert.Equal(Enumerable.Range(0, 97),
            responses.Where(response => (int)response["error_code"]! == 200)
                .Select(response => (int)response["offset"]!));
    }

    private static async Task<List<JsonNode>> SendAsync(
        ClusterInTest cluster, string topic, IEnumerable<string> records)
    {
        var response = await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records", string.Concat(records));
        Assert.True(response.Status == 200, response.Text);
        return
        [
            .. response.Text.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!),
        ];
    }
}
