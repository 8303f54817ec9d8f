using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

public sealed class PartitionAndGroupEndpointTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Partition_endpoints_return_offsets_replicas_and_reassignments()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync(partitions: 2);
        await cluster.Rest.Client.SendAsync(topic, "k", "v", partition: 1);
        var partitions = (await cluster.GetAsync($"/topics/{topic}/partitions")).Expect(200);
        Assert.Equal(("KafkaPartitionList", 2), ((string?)partitions["kind"], partitions["data"]!.AsArray().Count));
        var path = $"/topics/{topic}/partitions/1";
        var partition = (await cluster.GetAsync(path)).Expect(200);
        Assert.Equal($"{cluster.Rest.Url}{cluster.Path}{path}/replicas/1", (string?)partition["leader"]!["related"]);
        var offsets = (await cluster.GetAsync($"{path}/offset")).Expect(200);
        Assert.Equal((0, 1), ((long?)offsets["earliest_offset"], (long?)offsets["latest_offset"]));
        (await cluster.GetAsync($"{path}/offset?offset_type=middle")).AssertError(400);

        var replica = (await cluster.GetAsync($"{path}/replicas")).Expect(200)["data"]!.AsArray().Single()!;
        Assert.Equal(
            (1, true, true), ((int?)replica["broker_id"], (bool?)replica["is_leader"], (bool?)replica["is_in_sync"]));
        Assert.Equal(replica.ToJsonString(), (await cluster.GetAsync($"{path}/replicas/1")).Expect(200).ToJsonString());
        Assert.Equal(
            2,
            (await cluster.GetAsync("/brokers/1/partition-replicas")).Expect(200)["data"]!.AsArray()
                .Count(node => (string?)node!["topic_name"] == topic));
        (await cluster.GetAsync("/brokers/5/partition-replicas")).AssertError(404);

        Assert.Empty(
            (await cluster.GetAsync($"/topics/{topic}/partitions/-/reassignment")).Expect(200)["data"]!.AsArray());
        Assert.Empty((await cluster.GetAsync("/topics/-/partitions/-/reassignment")).Expect(200)["data"]!.AsArray());
        (await cluster.GetAsync($"{path}/reassignment")).AssertError(404);
        (await cluster.GetAsync($"/topics/{topic}/partitions/2")).AssertError(40402);
        (await cluster.GetAsync("/topics/none/partitions")).AssertError(40403);
    }

    [Fact]
    public async Task A_group_is_shown_with_its_consumers_their_partitions_and_its_lag()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        foreach (var value in new[] { "a", "b", "c" })
        {
            await cluster.Rest.Client.SendAsync(topic, "k", value);
        }

        // Groups may have any name.
        var id = $"a/b %2F ü {Guid.NewGuid():N}";
        var path = $"/consumer-groups/{Uri.EscapeDataString(id)}";
        await using var consumer = cluster.Rest.Client.CreateConsumer<string, string>([topic], id);
        await consumer.CommitAsync(await consumer.NextAsync());

        var group = (await cluster.GetAsync(path)).Expect(200);
        Assert.Equal(
            (id, "STABLE", "CLASSIC", "range", false),
            ((string?)group["consumer_group_id"], (string?)group["state"], (string?)group["type"],
                (string?)group["partition_assignor"],
                (bool?)group["is_simple"]));
        Assert.Contains((await cluster.GetAsync("/consumer-groups")).Expect(200)["data"]!.AsArray(),
            node => (string?)node!["consumer_group_id"] == id);
        var member = (await FollowAsync(cluster, group["consumers"]!))["data"]!.AsArray().Single()!;
        var assignment = (await FollowAsync(cluster, member["assignments"]!))["data"]!.AsArray().Single()!;
        Assert.Equal((topic, 0), ((string?)assignment["topic_name"], (int?)assignment["partition_id"]));
        var lag = await FollowAsync(cluster, assignment["lag"]!);
        Assert.Equal(
            (1, 3, 2, (string?)member["consumer_id"]),
            ((long?)lag["current_offset"], (long?)lag["log_end_offset"], (long?)lag["lag"],
                (string?)lag["consumer_id"]));
        Assert.Single((await cluster.GetAsync($"{path}/lags")).Expect(200)["data"]!.AsArray());
        var summary = await FollowAsync(cluster, group["lag_summary"]!);
        Assert.Equal(
            (2, 2, topic),
            ((long?)summary["max_lag"], (long?)summary["total_lag"], (string?)summary["max_lag_topic_name"]));
        await FollowAsync(cluster, summary["max_lag_consumer"]!);

        foreach (var missing
            in new[]
            {
                "/consumer-groups/none",
                "/consumer-groups/none/lags",
                $"{path}/consumers/none",
                $"{path}/lags/{topic}/partitions/4",
            })
        {
            (await cluster.GetAsync(missing)).AssertError(404);
        }
    }

    [Fact]
    public async Task Acl_requests_fail_on_a_cluster_without_an_authorizer()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var rule = JsonNode.Parse(
            """{"resource_type":"TOPIC","resource_name":"a","pattern_type":"LITERAL","principal":"User:alice","host":"*","operation":"READ","permission":"ALLOW"}""")!;
        (await cluster.GetAsync("/acls")).AssertError(40002);
        (await cluster.PostAsync("/acls", rule)).AssertError(40002);
        (await cluster.PostAsync("/acls:batch", new JsonObject { ["data"] = new JsonArray(rule) })).AssertError(40002);
        (await cluster.DeleteAsync("/acls?resource_type=TOPIC&pattern_type=ANY&operation=ANY&permission=ANY"))
            .AssertError(40002);
        Assert.Contains("resource_type is missing", (await cluster.DeleteAsync("/acls")).AssertError(400));
        Assert.Contains("TRANSACTIONAL_ID", (await cluster.GetAsync("/acls?resource_type=Topics")).AssertError(400));
    }

    private static async Task<JsonNode> FollowAsync(ClusterInTest cluster, JsonNode link)
    {
        var url = (string)link["related"]!;
        Assert.StartsWith(cluster.Rest.Url, url);
        return (await cluster.Rest.GetAsync(url[cluster.Rest.Url.Length..])).Expect(200);
    }
}
