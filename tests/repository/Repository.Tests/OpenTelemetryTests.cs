using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Http;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests a node's export to an OpenTelemetry collector.</summary>
[Trait("Set", "Full")]
public sealed class OpenTelemetryTests
{
    private readonly ConcurrentDictionary<string, string> _received = [];
    private readonly TestSignal _arrived = new();

    [SkippableFact]
    public async Task Metrics_traces_and_logs_are_exported_as_configured_by_the_OTEL_variables()
    {
        Skip.If(OperatingSystem.IsWindows(), "The variables are set with env.");
        await using var collector = await MockHttpServer.StartAsync(CollectAsync);
        var registry = FreePorts.One();
        using var node = new NodeProcess
        {
            Launcher =
            [
                "env",
                $"OTEL_EXPORTER_OTLP_ENDPOINT=http://{collector.Address.Authority}",
                "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
                "OTEL_SERVICE_NAME=streams-of-a-test",
                "OTEL_METRIC_EXPORT_INTERVAL=200",
                "OTEL_BSP_SCHEDULE_DELAY=100",
                "OTEL_BLRP_SCHEDULE_DELAY=100",
                // An export that times out is dropped.
                $"OTEL_EXPORTER_OTLP_TIMEOUT={(int)Wait.Timeout.TotalMilliseconds}",
            ],
        }.Start("--registry-listen", $"127.0.0.1:{registry}");
        using var client = new WireClient("127.0.0.1", node.Port);
        client.Ask(Protocol.ApiKey.Metadata, 12, new Protocol.MetadataRequest { Topics = [] });
        using var http = new HttpClient();
        Assert.Equal("[]", await http.GetStringAsync(new Uri($"http://127.0.0.1:{registry}/subjects")));

        // Protobuf stores strings verbatim, so the messages can be searched without decoding them.
        await WhenReceivedAsync(
            "/v1/metrics",
            "streams-of-a-test",
            "kafka_controller_kafkacontroller_activecontrollercount",
            "http.server.request.duration");
        await WhenReceivedAsync(
            "/v1/traces", "streams-of-a-test", "Milena.Node", "Metadata", "Microsoft.AspNetCore", "http.route",
            "http.response.status_code");
        await WhenReceivedAsync("/v1/logs", "streams-of-a-test", "Milena.Metadata", "leads the metadata quorum");
        Assert.Equal(0, node.Stop());
    }

    private Task WhenReceivedAsync(string path, params string[] texts) => _arrived.WhenAsync(
        () => _received.TryGetValue(path, out var body)
            && texts.All(text => body.Contains(text, StringComparison.Ordinal)),
        () =>
            $"{path} gets {string.Join(", ", texts.Where(text => !_received.GetValueOrDefault(path, "").Contains(text, StringComparison.Ordinal)))}");

    private async Task CollectAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var text = Encoding.Latin1.GetString(body.ToArray());
        _received.AddOrUpdate(context.Request.Path, text, (_, before) => before + text);
        _arrived.Notify();
        context.Response.ContentType = "application/x-protobuf";
    }
}
