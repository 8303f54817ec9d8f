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
public sealed class WorkerAlertTests(RuledCluster ruled) : IClassFixture<RuledCluster>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-worker-alerts-").FullName;

    [Theory]
    [InlineData("connect-configs")]
    [InlineData("connect-offsets")]
    public async Task A_topic_that_loses_records_under_a_running_worker_raises_an_alert(string topic)
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["lines"] });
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

    [Fact]
    public async Task A_connector_without_an_owner_is_named_until_a_user_takes_it_over()
    {
        var rule = new AclRule(AclResourceType.Topic, "connect-configs", "Service:connect", AclOperation.All);
        AclRule[] rules =
        [
            rule,
            rule with { ResourceName = "connect-offsets" },
            rule with { ResourceName = "connect-status" },
            rule with { ResourceType = AclResourceType.Group, ResourceName = "*" },
        ];
        var ofWorker = rules.Select(granted => granted with { Principal = "User:worker" });
        (await ruled.Broker.Client.Admin.CreateAclsAsync([.. rules, .. ofWorker])).ThrowIfFailed();
        await ruled.Broker.Client.Admin.SetScramPasswordAsync("worker", "secret");
        var login = Path.Combine(_folder, "admin.properties");
        await File.WriteAllLinesAsync(
            login,
            [
                "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=admin",
                "sasl.password=secret",
            ]);
        await using (var open = await StartWorkerAsync(
            ruled.Broker, "--client-config", login, "--set", "milena.client.sasl.username=worker"))
        {
            await ApplyAsync(open, "early");
        }

        await using var node = await StartWorkerAsync(
            ruled.Broker,
            "--client-config", login,
            "--set", "milena.http.authentication=basic",
            "--set", "listener.name.http.plain.sasl.jaas.config=PlainLoginModule required user_admin=secret;",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");

        var alert = await WaitForAlertAsync(node, "ServiceWarnings unowned connectors");
        Assert.EndsWith("Service:connect may: early.", alert.Finding.Problem, StringComparison.Ordinal);

        await File.AppendAllLinesAsync(login, ["basic.auth.user.info=admin:secret"]);
        await ApplyAsync(node, "early", "--config", login);
        await Wait.UntilAsync(() => ReadAlertsAsync(node), alerts => alerts.All(other => other.Id != alert.Id));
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

    private Task<MilenaNode> StartWorkerAsync(MilenaTestBroker broker, params string[] more)
    {
        string[] arguments =
        [
            "--roles", "connect", "--connect-listen", "127.0.0.1:0", "--bootstrap-server", broker.BootstrapServers,
            "--data", Path.Combine(_folder, "data"), "--set", $"milena.connect.files.folders={_folder}",
            "--set", "milena.alerts.interval-ms=1000", .. more,
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        return MilenaNode.StartAsync(configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
    }

    private async Task ApplyAsync(MilenaNode node, string connector, params string[] more)
    {
        var input = Path.Combine(_folder, "input");
        await File.WriteAllTextAsync(input, "");
        var run = await Run.OfAsync(
        [
            "connect", "apply", connector, "--worker", $"{node.AddressOf(ConnectModule.Port)}",
            "--set", "connector.class=FileStreamSource", "--set", $"file={input}", "--set", "topic=lines", .. more,
        ]);
        Assert.True(run.ExitCode == 0, run.Errors);
    }
}
