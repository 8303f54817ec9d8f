using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

/// <summary>A record that fails gets an error in its own response. The other records are still written.</summary>
public sealed class RecordErrorTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string ValidValue = """{"type":"STRING","data":"good"}""";

    /// <summary>Binary data that contains half of a surrogate pair.</summary>
    private const string UnpairedSurrogateValue = """{"type":"BINARY","data":"\ud83d"}""";

    [Fact]
    public async Task An_unpaired_surrogate_in_base64_fails_only_its_own_record()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var responses = await SendAsync(
            cluster,
            topic,
            [
                $$"""{"value":{{ValidValue}}}""",
                $$"""{"value":{{UnpairedSurrogateValue}}}""",
                $$"""{"value":{{ValidValue}}}""",
            ]);
        Assert.Equal([200, 400, 200], responses.Select(response => (int)response["error_code"]!));
    }

    [Fact]
    public async Task An_unpaired_surrogate_in_base64_fails_only_its_own_batch_entry()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var response = (await cluster.SendAsync(HttpMethod.Post, $"/topics/{topic}/records:batch",
            $$"""{"entries":[{"id":"a","value":{{ValidValue}}},{"id":"b","value":{{UnpairedSurrogateValue}}},{"id":"c","value":{{ValidValue}}}]}""")).Expect(207);
        Assert.Equal(["a", "c"], response["successes"]!.AsArray().Select(node => (string?)node!["id"]));
        Assert.Equal(["b"], response["failures"]!.AsArray().Select(node => (string?)node!["id"]));
    }

    [Fact]
    public async Task A_record_rejected_by_the_broker_does_not_fail_the_rest_of_its_batch()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = $"compacted-{Guid.NewGuid():N}";
        await cluster.Rest.Client.Admin.CreateTopicAsync(
            topic, 1, 1, new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        // Records without a key cannot be compacted.
        int[] keylessIndexes = [30, 31, 77];
        var responses = await SendAsync(
            cluster,
            topic,
            Enumerable.Range(0, 100)
                .Select(
                    i => keylessIndexes.Contains(i)
                        ? $$"""{"value":{{ValidValue}}}"""
                        : $$"""{"key":{{ValidValue}},"value":{{ValidValue}}}"""));
        Assert.Equal(
            keylessIndexes, Enumerable.Range(0, responses.Count).Where(i => (int)responses[i]["error_code"]! != 200));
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
