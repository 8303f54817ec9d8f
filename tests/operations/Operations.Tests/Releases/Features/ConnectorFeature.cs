using System.Net;
using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Connectors, whose settings and states are the facts. Their offsets show in how they continue.</summary>
internal abstract class ConnectorFeature(Fixture fixture, params string[] connectors) : Feature(fixture, "0.2.0")
{
    protected const string StringConverter = "org.apache.kafka.connect.storage.StringConverter";

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var connector in connectors)
        {
            facts[$"connector {connector}"] = await DescribeConnectorAsync(connector);
        }
    }

    protected Task ConfigureAsync(string connector, JsonObject settings) =>
        CallAsync(HttpMethod.Put, $"{connector}/config", settings);

    protected Task<JsonNode> CallAsync(HttpMethod method, string path, JsonNode? body = null) =>
        Node.CallAsync(method, $"{Node.Worker}/connectors/{path}", body);

    /// <summary>Waits until a source has stored an offset in which a field has this value.</summary>
    protected Task WhenOffsetIsAsync(string connector, string field, long value) => Wait.UntilAsync(
        () => CallAsync(HttpMethod.Get, $"{connector}/offsets"),
        stored => stored["offsets"]!.AsArray().Any(entry => (long?)entry!["offset"]?[field] == value));

    private async Task<string[]> DescribeConnectorAsync(string connector)
    {
        try
        {
            var status = await CallAsync(HttpMethod.Get, $"{connector}/status");
            var settings = (await CallAsync(HttpMethod.Get, $"{connector}/config")).AsObject();
            return
            [
                $"{status["connector"]!["state"]}",
                .. status["tasks"]!.AsArray().Select(task => $"task {task!["state"]}{task["trace"]}"),
                .. settings.Select(setting => $"{setting.Key}={setting.Value}").Order(StringComparer.Ordinal),
            ];
        }
        catch (HttpRequestException error) when (error.StatusCode == HttpStatusCode.NotFound)
        {
            // After a restore, the worker may not have read it yet.
            return [error.Message];
        }
    }
}
