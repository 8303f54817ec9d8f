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
/// One test run's view of the Kafka broker that all runs share. A Milena node without the broker role replaces ksqlDB
/// and Kafka Connect.
/// </summary>
/// <param name="run">The run's ID, which is part of all its topic and group names.</param>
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

    /// <summary>Kills only the services. The broker keeps running for the other test runs.</summary>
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
