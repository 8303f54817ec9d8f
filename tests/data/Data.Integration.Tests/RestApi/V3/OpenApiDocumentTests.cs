using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

[Trait("Set", "Full")]
public sealed partial class OpenApiDocumentTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    /// <summary>The v3 operations that Confluent documents, with paths relative to the cluster.</summary>
    private const string ConfluentOperations = """
        POST /acls:batch
        GET POST DELETE /acls
        GET /broker-configs
        POST /broker-configs:alter
        GET PUT DELETE /broker-configs/{name}
        GET /brokers
        GET /brokers/{broker_id}
        GET /brokers/-/configs
        GET /brokers/{broker_id}/configs
        POST /brokers/{broker_id}/configs:alter
        GET PUT DELETE /brokers/{broker_id}/configs/{name}
        GET /brokers/{broker_id}/partition-replicas
        GET /consumer-groups
        GET /consumer-groups/{consumer_group_id}
        GET /consumer-groups/{consumer_group_id}/consumers
        GET /consumer-groups/{consumer_group_id}/lag-summary
        GET /consumer-groups/{consumer_group_id}/lags
        GET /consumer-groups/{consumer_group_id}/lags/{topic_name}/partitions/{partition_id}
        GET /consumer-groups/{consumer_group_id}/consumers/{consumer_id}
        GET /consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments
        GET /consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments/{topic_name}/partitions/{partition_id}
        GET POST /topics
        GET PATCH DELETE /topics/{topic_name}
        GET /topics/{topic_name}/configs
        POST /topics/{topic_name}/configs:alter
        GET PUT DELETE /topics/{topic_name}/configs/{name}
        GET /topics/{topic_name}/partitions/{partition_id}/offset
        GET /topics/{topic_name}/partitions
        GET /topics/{topic_name}/partitions/{partition_id}
        GET /topics/-/partitions/-/reassignment
        GET /topics/{topic_name}/partitions/-/reassignment
        GET /topics/{topic_name}/partitions/{partition_id}/reassignment
        GET /topics/{topic_name}/partitions/{partition_id}/replicas
        GET /topics/{topic_name}/partitions/{partition_id}/replicas/{broker_id}
        GET /topics/-/configs
        POST /topics/{topic_name}/records
        POST /topics/{topic_name}/records:batch
        """;

    [Fact]
    public async Task Each_documented_operation_is_served()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        foreach (var (method, path, _) in await ReadOperationsAsync(cluster))
        {
            // Most of these resources do not exist, so 404 is allowed, but not the "HTTP 40x" text of an unknown route.
            var sent = Parameter().Replace(path.Replace("{cluster_id}", cluster.Id).Replace("{broker_id}", "1"), "0");
            var response =
                await cluster.Rest.SendAsync(new HttpMethod(method), sent, method is "GET" or "DELETE" ? null : "{}");
            Assert.DoesNotContain("HTTP 40", response.Text);
            Assert.True(response.Status is not 405 and < 500, $"{method} {path}: {response.Status} {response.Text}");
        }
    }

    [Fact]
    public async Task Every_Confluent_operation_is_documented()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var documented = (await ReadOperationsAsync(cluster))
            .Select(entry => $"{entry.Method} {entry.Path}")
            .ToHashSet();
        var expected = ConfluentOperations.Split('\n').Select(line => line.Trim().Split(' '))
            .SelectMany(words => words[..^1].Select(method => $"{method} /v3/clusters/{{cluster_id}}{words[^1]}"));
        Assert.Empty(expected.Append("GET /v3/clusters").Append("GET /v3/clusters/{cluster_id}").Except(documented));
    }

    [Fact]
    public async Task Each_operation_has_a_summary_its_path_parameters_and_valid_schema_references()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var schemas = (await cluster.Rest.GetAsync("/v3/openapi.json")).Expect(200)["components"]!["schemas"]!.AsObject();
        Assert.Equal("string", (string?)schemas["TopicData"]!["properties"]!["topic_name"]!["type"]);
        Assert.Contains("TopicAnswer", schemas);
        foreach (var (method, path, operation) in await ReadOperationsAsync(cluster))
        {
            Assert.True(((string)operation["summary"]!).Length > 0, $"{method} {path}");
            var parameters = (operation["parameters"]?.AsArray() ?? [])
                .Where(parameter => (string?)parameter!["in"] == "path")
                .Select(parameter => (string)parameter!["name"]!);
            Assert.Equal(Parameter().Matches(path).Select(match => match.Groups[1].Value), parameters);
            Assert.All(
                Reference().Matches(operation.ToJsonString()),
                match => Assert.Contains(match.Groups[1].Value, schemas));
        }
    }

    private static async Task<List<(string Method, string Path, JsonNode Operation)>> ReadOperationsAsync(
        ClusterInTest cluster) =>
    [
        .. (await cluster.Rest.GetAsync("/v3/openapi.json")).Expect(200)["paths"]!.AsObject()
            .SelectMany(
                path => path.Value!.AsObject()
                    .Select(operation => (operation.Key.ToUpperInvariant(), path.Key, operation.Value!))),
    ];

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Parameter();

    [GeneratedRegex("#/components/schemas/(\\w+)")]
    private static partial Regex Reference();
}
