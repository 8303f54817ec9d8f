using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Node;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules.Monitoring;
using Milena.Operations.Tests.Cli;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>The alerts of a Connect worker on a node without a broker.</summary>
[Trait("Set", "Full")]
public sealed class WorkerAlertTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-worker-alerts-").FullName;

    [Theory]
    [InlineData("connect-configs")]
    [InlineData("connect-offsets")]
    public async Task A_topic_that_loses_records_under_a_running_worker_raises_an_alert(string topic)
    {
        // After a checkpoint, the broker itself would report the loss, and the log would keep its end.
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions
        {
            Topics = ["lines"],
            Settings = new Dictionary<string, string>
            {
                ["replica.high.watermark.checkpoint.interval.ms"] = "3600000",
                ["log.flush.offset.checkpoint.interval.ms"] = "3600000",
            },
        });
        await broker.Client.Admin.CreateTopicAsync(
            topic, partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await using var node = await StartWorkerAsync(broker);
        await ApplyAsync(node, "first");
        await broker.Client.SendAsync(topic, "unknown", "{}");
        await broker.Client.SendAsync(topic, "unknown", "{}");

        // The worker reads both topics to their ends before it lists a source's offsets.
        using var http = new HttpClient { BaseAddress = node.AddressOf(ConnectModule.Port) };
        await http.GetStringAsync(new Uri("connectors/first/offsets", UriKind.Relative));
        Assert.Empty(node.Context.ListServiceWarnings());

        var directory = (await broker.Client.Admin.DescribeLogDirectoriesAsync())[1][0].Path;
        await broker.KillAsync();
        foreach (var segment in Directory.GetFiles(Path.Combine(directory, $"{topic}-0"), "*.log"))
        {
            await File.WriteAllBytesAsync(segment, []);
        }

        // Without its marker, the journal puts none of the records back.
        Array.ForEach(Directory.GetFiles(Path.Combine(directory, $"{topic}-0"), "*.journal"), File.Delete);
        await broker.RestartAsync();

        var alert = await WaitForAlertAsync(node, $"ServiceWarnings lost records of {topic}");
        Assert.Equal(Danger.Warning, alert.Finding.Danger);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static async Task<IReadOnlyList<Alert>> ReadAlertsAsync(MilenaNode node) =>
        (await node.Context.Get<AlertsService>().GetHealthAsync(Wait.Timeout, Wait.Token())).Alerts;

    private static async Task<Alert> WaitForAlertAsync(MilenaNode node, string id)
    {
        var found = await Wait.UntilAsync(
            () => ReadAlertsAsync(node),
            alerts => alerts.Any(alert => alert.Id == id),
            alerts => string.Join('\n', alerts));
        return found.Single(alert => alert.Id == id);
    }

    private Task<MilenaNode> StartWorkerAsync(MilenaTestBroker broker)
    {
        string[] arguments =
        [
            "--roles", "connect", "--connect-listen", "127.0.0.1:0", "--bootstrap-server", broker.BootstrapServers,
            "--data", Path.Combine(_folder, "data"), "--set", $"milena.connect.files.folders={_folder}",
            "--set", "milena.alerts.interval-ms=1000",
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        return MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
    }

    private async Task ApplyAsync(MilenaNode node, string connector)
    {
        var input = Path.Combine(_folder, "input");
        await File.WriteAllTextAsync(input, "");
        var run = await Run.OfAsync(
        [
            "connect", "apply", connector, "--worker", $"{node.AddressOf(ConnectModule.Port)}",
            "--set", "connector.class=FileStreamSource", "--set", $"file={input}", "--set", "topic=lines",
        ]);
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
