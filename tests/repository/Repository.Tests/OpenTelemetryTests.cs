using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Http;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>What a node sends to a collector of OpenTelemetry.</summary>
[Trait("Set", "Full")]
public sealed class OpenTelemetryTests
{
    private readonly ConcurrentDictionary<string, string> _received = [];

    [SkippableFact]
    public async Task Metrics_traces_and_logs_arrive_where_the_standard_variables_say()
    {
        Skip.If(OperatingSystem.IsWindows(), "The variables are set with env.");
        await using var collector = await MockHttpServer.StartAsync(CollectAsync);
        var registry = FreePorts.One();
        using var node = new NodeProcess
        {
            Launcher =
            [
                "env", $"OTEL_EXPORTER_OTLP_ENDPOINT=http://{collector.Address.Authority}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
                "OTEL_SERVICE_NAME=streams-of-a-test",
                "OTEL_METRIC_EXPORT_INTERVAL=200", "OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_BLRP_SCHEDULE_DELAY=100",
            ],
        }.Start("--registry-listen", $"127.0.0.1:{registry}");
        using var client = new WireClient("127.0.0.1", node.Port);
        client.Ask(Protocol.ApiKey.Metadata, 12, new Protocol.MetadataRequest { Topics = [] });
        using var http = new HttpClient();
        Assert.Equal("[]", await http.GetStringAsync(new Uri($"http://127.0.0.1:{registry}/subjects")));

        // Texts stand in these messages as they are.
        Expect("/v1/metrics", "streams-of-a-test", "kafka_controller_kafkacontroller_activecontrollercount", "http.server.request.duration");
        Expect("/v1/traces", "streams-of-a-test", "Milena.Node", "Metadata", "Microsoft.AspNetCore", "http.route", "http.response.status_code");
        Expect("/v1/logs", "streams-of-a-test", "Milena.Metadata", "leads the metadata quorum");
        Assert.Equal(0, node.Stop());
    }

    private void Expect(string path, params string[] texts) => Wait.Until(
        () => _received.TryGetValue(path, out var body) && texts.All(text => body.Contains(text, StringComparison.Ordinal)),
        () =>
            $"{path} gets {string.Join(", ", texts.Where(text => !_received.GetValueOrDefault(path, "").Contains(text, StringComparison.Ordinal)))}");

    private async Task CollectAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var text = Encoding.Latin1.GetString(body.ToArray());
        _received.AddOrUpdate(context.Request.Path, text, (_, before) => before + text);
        context.Response.ContentType = "application/x-protobuf";
    }
}
