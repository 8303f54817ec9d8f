using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi.V2;

/// <summary>Helpers for version 2 of the REST proxy API, as Confluent documents it.</summary>
internal static class RestV2
{
    public const string Plain = "application/vnd.kafka.v2+json";
    public const string Binary = "application/vnd.kafka.binary.v2+json";
    public const string Json = "application/vnd.kafka.json.v2+json";
    public const string Avro = "application/vnd.kafka.avro.v2+json";

    /// <summary>A name that no other test uses.</summary>
    public static string NewName(string prefix) => $"{prefix}-{Guid.NewGuid():N}";

    public static async Task<string> NewTopicAsync(this MilenaTestBroker broker, int partitions = 1)
    {
        var topic = NewName("topic");
        await broker.Client.Admin.CreateTopicAsync(topic, partitions);
        return topic;
    }

    public static JsonNode Parse(string json) => JsonNode.Parse(json)!;

    /// <returns>The path of the new instance.</returns>
    public static async Task<string> CreateInstanceAsync(
        this RestInTest rest, string group, string settings = """{"format":"json","auto.offset.reset":"earliest"}""")
    {
        var created = (await rest.PostAsync($"/consumers/{group}", Parse(settings), Plain)).Expect(200);
        var uri = (string)created["base_uri"]!;
        Assert.StartsWith(rest.Url, uri, StringComparison.Ordinal);
        Assert.EndsWith(
            $"/instances/{Uri.EscapeDataString((string)created["instance_id"]!)}", uri, StringComparison.Ordinal);
        return uri[rest.Url.Length..];
    }

    public static async Task<string> SubscribeAsync(
        this RestInTest rest,
        string group,
        string topic,
        string settings = """{"format":"json","auto.offset.reset":"earliest"}""")
    {
        var instance = await rest.CreateInstanceAsync(group, settings);
        (await rest.PostAsync($"{instance}/subscription", Parse($$"""{"topics":["{{topic}}"]}"""), Plain)).Expect(204);
        return instance;
    }

    /// <summary>Writes JSON values, one record each.</summary>
    public static async Task SendAsync(this RestInTest rest, string topic, params string[] values)
    {
        var records = string.Join(',', values.Select(value => $$"""{"value":{{value}}}"""));
        var response = await rest.PostAsync($"/topics/{topic}", Parse($$"""{"records":[{{records}}]}"""), Json);
        response.Expect(200);
    }

    /// <summary>Polls until at least <paramref name="count"/> records have arrived.</summary>
    public static async Task<IReadOnlyList<JsonNode>> ReadAsync(
        this RestInTest rest, string instance, int count, string accept = Json, string query = "")
    {
        var records = new List<JsonNode>();
        await Wait.UntilAsync(
            async () =>
            {
                records.AddRange((await rest.GetAsync($"{instance}/records{query}", accept)).Expect(200).AsArray()!);
                return records.Count >= count;
            },
            () => $"{records.Count} of {count} records have come.");
        return records;
    }

    public static IEnumerable<string> Values(this IEnumerable<JsonNode> records) =>
        records.Select(record => record["value"]?.ToJsonString() ?? "null");
}
