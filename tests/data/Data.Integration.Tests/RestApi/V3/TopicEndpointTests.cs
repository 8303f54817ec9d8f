using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

public sealed class TopicEndpointTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task The_cluster_resource_links_to_its_related_resources()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        await cluster.CreateTopicAsync();
        var found = (await cluster.GetAsync("")).Expect(200);
        Assert.Equal(("KafkaCluster", cluster.Id, $"{cluster.Rest.Url}{cluster.Path}", $"crn:///kafka={cluster.Id}"),
            ((string?)found["kind"], (string?)found["cluster_id"], (string?)found["metadata"]!["self"],
                (string?)found["metadata"]!["resource_name"]));
        Assert.Equal($"{cluster.Rest.Url}{cluster.Path}/brokers/1", (string?)found["controller"]!["related"]);
        foreach (var link in new[] { "controller", "brokers", "broker_configs", "topics", "partition_reassignments" })
        {
            using var followed = await cluster.Rest.Http.GetAsync(new Uri((string)found[link]!["related"]!));
            Assert.True(followed.IsSuccessStatusCode, link);
        }

        var brokers = (await cluster.GetAsync("/brokers")).Expect(200);
        Assert.Equal(
            ("KafkaBrokerList", 1, 1),
            ((string?)brokers["kind"], brokers["data"]!.AsArray().Count, (int?)brokers["data"]![0]!["broker_id"]));
        Assert.Equal("127.0.0.1", (string?)(await cluster.GetAsync("/brokers/1")).Expect(200)["host"]);
        (await cluster.GetAsync("/brokers/7")).AssertError(404);
        (await cluster.GetAsync("/brokers/first")).AssertError(404);
        Assert.Contains("and not 'other'", (await cluster.Rest.GetAsync("/v3/clusters/other/topics")).AssertError(404));
    }

    [Fact]
    public async Task A_topic_is_created_shown_enlarged_and_deleted()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var created = await cluster.PostAsync(
            "/topics",
            JsonNode.Parse(
                """{"topic_name":"or.ders_1","partitions_count":3,"configs":[{"name":"cleanup.policy","value":"compact"}]}""")!);
        var topic = created.Expect(201);
        var url = $"{cluster.Rest.Url}{cluster.Path}/topics/or.ders_1";
        Assert.Equal((url, "KafkaTopic", "or.ders_1", 3, 1, false),
            (created.Location?.ToString(), (string?)topic["kind"], (string?)topic["topic_name"],
                (int?)topic["partitions_count"],
                (int?)topic["replication_factor"], (bool?)topic["is_internal"]));
        Assert.Equal(
            $$"""{"self":"{{url}}","resource_name":"crn:///kafka={{cluster.Id}}/topic=or.ders_1"}""",
            topic["metadata"]!.ToJsonString());
        Assert.Equal($"{url}/partitions/-/reassignment", (string?)topic["partition_reassignments"]!["related"]);
        Assert.Equal(topic.ToJsonString(), (await cluster.GetAsync("/topics/or.ders_1")).Expect(200).ToJsonString());
        Assert.Contains(
            (await cluster.GetAsync("/topics")).Expect(200)["data"]!.AsArray(),
            node => (string?)node!["topic_name"] == "or.ders_1");

        Assert.Equal(
            5,
            (int?)(await cluster.SendAsync(HttpMethod.Patch, "/topics/or.ders_1", """{"partitions_count":5}"""))
                .Expect(200)["partitions_count"]);
        Assert.Equal(5, (await cluster.Rest.Client.Admin.DescribeTopicAsync("or.ders_1")).Partitions.Count);
        (await cluster.SendAsync(HttpMethod.Patch, "/topics/or.ders_1", """{"partitions_count":2}"""))
            .AssertError(40002);

        (await cluster.DeleteAsync("/topics/or.ders_1")).Expect(204);
        (await cluster.GetAsync("/topics/or.ders_1")).AssertError(40403);
        (await cluster.DeleteAsync("/topics/or.ders_1")).AssertError(40403);
    }

    [Fact]
    public async Task Topic_creation_supports_validate_only_and_explicit_replica_assignments()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        (await cluster.PostAsync("/topics", JsonNode.Parse("""{"topic_name":"trial","validate_only":true}""")!))
            .Expect(200);
        (await cluster.GetAsync("/topics/trial")).AssertError(40403);
        (await cluster.PostAsync(
            "/topics",
            JsonNode.Parse("""{"topic_name":"chosen","replicas_assignments":{"0":[1],"1":[1]}}""")!)).Expect(201);
        Assert.Equal(2, (int?)(await cluster.GetAsync("/topics/chosen")).Expect(200)["partitions_count"]);
        Assert.Contains(
            "READ",
            (await cluster.GetAsync("/topics/chosen?include_authorized_operations=true"))
                .Expect(200)["authorized_operations"]!.AsArray()
                .Select(node => (string?)node));
    }

    [Theory]
    [InlineData("", 42206)]
    [InlineData("null", 422)]
    [InlineData("{}", 42206)]
    [InlineData("""{"topic_name":"a b"}""", 42206)]
    [InlineData("""{"topic_name":"a","partition_count":3}""", 400)]
    [InlineData("""{"topic_name":"a","partitions_count":0}""", 40002)]
    [InlineData("""{"topic_name":"a","replication_factor":9}""", 40002)]
    [InlineData("""{"topic_name":"a","replicas_assignments":{"1":[1]}}""", 42206)]
    [InlineData("""{"topic_name":"a","replicas_assignments":{"0":null}}""", 42206)]
    [InlineData("""{"topic_name":"a","configs":[null]}""", 42206)]
    [InlineData("""{"topic_name":"a","configs":[{"name":"no.such.setting","value":"1"}]}""", 40002)]
    [InlineData("""{"topic_name":"a",""", 400)]
    public async Task A_bad_topic_is_refused_with_the_cause(string body, int code)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        Assert.NotEqual("", (await cluster.SendAsync(HttpMethod.Post, "/topics", body)).AssertError(code));
        (await cluster.GetAsync("/topics/a")).AssertError(40403);
    }

    [Theory]
    [InlineData("""{"topic_name":"a","partition_count":3}""", "'partition_count' is unknown.")]
    [InlineData(
        """{"topic_name":"a","partitions_count":"three"}""",
        "'partitions_count' must be a whole number up to 2147483647.")]
    [InlineData("""{"topic_name":"a","configs":{"retention.ms":"1"}}""", "'configs' must be an array.")]
    public async Task Malformed_body_errors_name_API_fields_instead_of_dotnet_types(string body, string reason)
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var message = (await cluster.SendAsync(HttpMethod.Post, "/topics", body)).AssertError(400);
        Assert.EndsWith(reason, message);
        Assert.DoesNotContain("Milena", message);
    }

    [Fact]
    public async Task Topic_configs_can_be_read_changed_and_reset()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var path = $"/topics/{topic}/configs";
        (await cluster.PutAsync($"{path}/retention.ms", new JsonObject { ["value"] = "1000" })).Expect(204);
        var config = (await cluster.GetAsync($"{path}/retention.ms")).Expect(200);
        Assert.Equal(
            ("KafkaTopicConfig", "1000", false, "DYNAMIC_TOPIC_CONFIG", topic),
            ((string?)config["kind"], (string?)config["value"], (bool?)config["is_default"], (string?)config["source"],
                (string?)config["topic_name"]));
        Assert.Equal("DYNAMIC_TOPIC_CONFIG", (string?)config["synonyms"]![0]!["source"]);
        Assert.Equal(
            $"crn:///kafka={cluster.Id}/topic={topic}/config=retention.ms",
            (string?)config["metadata"]!["resource_name"]);
        (await cluster.DeleteAsync($"{path}/retention.ms")).Expect(204);
        Assert.True((bool?)(await cluster.GetAsync($"{path}/retention.ms")).Expect(200)["is_default"]);

        var changes = """{"data":[{"name":"cleanup.policy","value":"compact"},{"name":"cleanup.policy","operation":"APPEND","value":"delete"}]}""";
        (await cluster.SendAsync(HttpMethod.Post, $"{path}:alter", changes)).AssertError(40002);
        (await cluster.SendAsync(
            HttpMethod.Post,
            $"{path}:alter",
            """{"data":[{"name":"cleanup.policy","value":"compact"},{"name":"retention.ms","operation":"DELETE"}]}""")).Expect(204);
        Assert.Equal(
            "compact",
            (string?)(await cluster.GetAsync(path)).Expect(200)["data"]!.AsArray()
                .Single(node => (string?)node!["name"] == "cleanup.policy")!["value"]);
        (await cluster.SendAsync(
            HttpMethod.Post,
            $"{path}:alter",
            """{"data":[{"name":"cleanup.policy","value":"delete"}],"validate_only":true}"""))
            .Expect(204);
        Assert.Equal("compact", (string?)(await cluster.GetAsync($"{path}/cleanup.policy")).Expect(200)["value"]);

        (await cluster.GetAsync($"{path}/no.such")).AssertError(404);
        (await cluster.PutAsync($"{path}/no.such", new JsonObject { ["value"] = "1" })).AssertError(404);
        (await cluster.PutAsync($"{path}/retention.ms", new JsonObject { ["value"] = "soon" })).AssertError(40002);
        (await cluster.PutAsync($"{path}/retention.ms", new JsonObject())).AssertError(42206);
        (await cluster.GetAsync("/topics/none/configs")).AssertError(40403);
        (await cluster.SendAsync(HttpMethod.Post, $"{path}:alter", """{"data":[null]}""")).AssertError(42206);
    }

    [Fact]
    public async Task Settings_of_several_topics_are_changed_together()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var response = await cluster.SendAsync(HttpMethod.Post, "/topics/-/configs:alter",
            $$"""{"data":[{"topic_name":"{{topic}}","configs":[{"name":"retention.ms","value":"77"}]},{"topic_name":"missing","configs":[{"name":"retention.ms","value":"77"}]}]}""");
        var failure = Assert.Single(response.Expect(200)["failures"]!.AsArray())!;
        Assert.Equal(("missing", 40403), ((string?)failure["topic_name"], (int?)failure["error_code"]));
        var all = (await cluster.GetAsync("/topics/-/configs")).Expect(200)["data"]!.AsArray();
        Assert.Equal(
            "77",
            (string?)all.Single(
                node => (string?)node!["topic_name"] == topic && (string?)node["name"] == "retention.ms")!["value"]);
    }

    [Fact]
    public async Task Broker_configs_can_be_read_changed_and_reset()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        (await cluster.PutAsync("/broker-configs/log.retention.ms", new JsonObject { ["value"] = "5000" })).Expect(204);
        var config = (await cluster.GetAsync("/broker-configs/log.retention.ms")).Expect(200);
        Assert.Equal(
            ("KafkaClusterConfig", "5000", "BROKER", "DYNAMIC_DEFAULT_BROKER_CONFIG"),
            ((string?)config["kind"], (string?)config["value"], (string?)config["config_type"],
                (string?)config["source"]));
        (await cluster.PutAsync("/brokers/1/configs/log.retention.ms", new JsonObject { ["value"] = "6000" }))
            .Expect(204);
        Assert.Equal(
            "6000", (string?)(await cluster.GetAsync("/brokers/1/configs/log.retention.ms")).Expect(200)["value"]);
        Assert.Contains(
            (await cluster.GetAsync("/brokers/-/configs")).Expect(200)["data"]!.AsArray(),
            node => (string?)node!["value"] == "6000");
        (await cluster.DeleteAsync("/brokers/1/configs/log.retention.ms")).Expect(204);
        (await cluster.SendAsync(
            HttpMethod.Post,
            "/broker-configs:alter",
            """{"data":[{"name":"log.retention.ms","operation":"DELETE"}]}"""))
            .Expect(204);
        Assert.DoesNotContain(
            (await cluster.GetAsync("/broker-configs")).Expect(200)["data"]!.AsArray(),
            node => (string?)node!["name"] == "log.retention.ms");
    }
}
