using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Sites;

/// <summary>
/// One run's part of a Kafka that all runs share. A node without a broker stands in for ksqlDB and for Kafka's Connect
/// worker.
/// </summary>
/// <param name="run">Stands in the names of all its topics and groups.</param>
internal sealed class KafkaSite(int port, string run, IEnumerable<ServicePort> services) : Site(port, services)
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-failover-");
    private MilenaNode? _node;

    public override string SqlServiceId => $"{run}_";

    public override string Groups => $".*{run}.*";

    public override async Task StartAsync()
    {
        if (!Services.Any())
        {
            return;
        }

        string[] settings =
        [
            $"ksql.service.id={SqlServiceId}",
            $"connect.group.id=workers-{run}",
            $"connect.config.storage.topic=configs-{run}",
            $"connect.offset.storage.topic=offsets-{run}",
            $"connect.status.storage.topic=status-{run}",
        ];
        string[] arguments =
        [
            "--roles", string.Join(',', Services.Select(service => service == ConnectModule.Port ? "connect" : "sql")),
            "--bootstrap-server", Address, "--data", _folder.FullName, .. ArgumentsWith(settings),
        ];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, arguments), []);
        _node = await MilenaNode.StartAsync(
            configuration, NullLoggerFactory.Instance, TimeProvider.System, Wait.Token());
    }

    /// <summary>Ends the services. The broker goes on, for the other runs.</summary>
    public override async Task KillAsync()
    {
        await (_node?.KillAsync() ?? Task.CompletedTask);
        _node = null;
    }

    public override async ValueTask DisposeAsync()
    {
        await KillAsync();
        var topics = (await Admin.ListTopicsAsync())
            .Select(topic => topic.Name)
            .Where(name => name.Contains(run, StringComparison.Ordinal));
        (await Admin.DeleteTopicsAsync(topics)).ThrowIfFailed();
        _folder.Delete(recursive: true);
        await base.DisposeAsync();
    }
}
