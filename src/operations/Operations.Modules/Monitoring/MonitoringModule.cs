using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Alerts, the reports behind <c>milena doctor</c>, and the metrics of the whole cluster.</summary>
/// <remarks>A node without the broker role has only the alerts and metrics of its services.</remarks>
public sealed class MonitoringModule : NodeModule
{
    public override IReadOnlyList<string> Keys => AlertSettings.Keys;

    public override object ReadSettings(GivenSettings given) => AlertSettings.Read(given.Own);

    public override void AddTo(NodeContext node)
    {
        var settings = node.Configuration.SettingsOf<AlertSettings>();
        if (node is { Broker: null, OwnBroker: not null })
        {
            // The parent reports and sends the alerts. The child needs them only for its console.
            node.Add(new AlertsService(settings with { Webhook = null }, node, node.Time, node.Log));
            return;
        }

        var work = node.Add(new WorkService(node));
        node.Add(new WorkMetrics(node.Cluster, work));
        if (node.Broker is not { } broker)
        {
            var workAlerts = node.Add(new AlertsService(settings, node, node.Time, node.Log));
            node.Add(new AlertMetrics(node.Cluster, workAlerts));
            return;
        }

        var usage = node.Add(new UsageRecorder(broker.Replicas.Traffic.All, node.Log));
        var membership = node.Add(new MembershipReporter(broker, node.Configuration.ClusterTls, node.Time));
        node.Add(new NodeReporter(
            broker.ReadCredentialStatus, broker.Replicas, () => broker.Quorum, membership, work,
            new NodeEndpoints(node), settings.Limits, usage, broker.DeadLetterFailures, node.Find<SchedulerService>(),
            new RecentLosses(() => node.All<LossyLog>().Concat(node.Child?.ListLossyLogs() ?? []), node.Time))
        {
            FindSecurityGaps = broker.FindSecurityGaps,
            Child = node.Child,
            LacksChildProcess = node.Configuration.LacksChildProcess,
        });
        var alerts = node.Add(new AlertsService(settings, node, node.Time, node.Log));
        if (node.Configuration.HasMetrics)
        {
            AddMetrics(node, broker, alerts);
        }
    }

    private static void AddMetrics(NodeContext node, LocalBroker broker, AlertsService alerts)
    {
        var client = node.Add(new MetricsClient(node));
        node.Add(new ClusterMetrics(broker.Metadata, () => broker.Quorum, () => client.Current, node.Time));
        node.Add(new MirrorMetrics(broker.Metadata, () => broker.Quorum, () => client.Current));
        node.Add(new AlertMetrics(node.Cluster, alerts));
    }
}
