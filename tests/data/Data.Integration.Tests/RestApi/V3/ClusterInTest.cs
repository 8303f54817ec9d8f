using System.Text.Json.Nodes;
using Milena.RestProxy;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V3;

/// <summary>A REST proxy with helpers that send v3 requests relative to the cluster's path.</summary>
internal sealed class ClusterInTest(RestInTest rest, string id) : IAsyncDisposable
{
    public RestInTest Rest => rest;

    public string Id => id;

    /// <summary>The URL path of the cluster, without scheme and host.</summary>
    public string Path => $"/v3/clusters/{id}";

    public static async Task<ClusterInTest> StartAsync(MilenaTestBroker broker, RestOptions? options = null)
    {
        var rest = await RestInTest.StartAsync(broker, options);
        return new ClusterInTest(
            rest, (string)(await rest.GetAsync("/v3/clusters")).Expect(200)["data"]![0]!["cluster_id"]!);
    }

    /// <param name="path">A path relative to <see cref="Path"/>.</param>
    public Task<Response> GetAsync(string path) => rest.GetAsync(Path + path);

    public Task<Response> PostAsync(string path, JsonNode body) => rest.PostAsync(Path + path, body);

    public Task<Response> PutAsync(string path, JsonNode body) => rest.PutAsync(Path + path, body);

    public Task<Response> DeleteAsync(string path) => rest.DeleteAsync(Path + path);

    public Task<Response> SendAsync(HttpMethod method, string path, string body) =>
        rest.SendAsync(method, Path + path, body);

    /// <returns>The unique name of the new topic.</returns>
    public async Task<string> CreateTopicAsync(int partitions = 1)
    {
        var name = $"topic-{Guid.NewGuid():N}";
        (await PostAsync("/topics", new JsonObject { ["topic_name"] = name, ["partitions_count"] = partitions }))
            .Expect(201);
        return name;
    }

    public ValueTask DisposeAsync() => rest.DisposeAsync();
}
