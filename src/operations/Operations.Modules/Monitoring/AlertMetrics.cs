using Milena.Host.Metrics;
using Milena.Host.Modules;
using Milena.Metrics;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// The cluster's alerts. The quorum's leader reports them; other nodes report only that there is no leader.
/// </summary>
/// <remarks>A node without a broker reports the alerts of its connectors and queries.</remarks>
internal sealed class AlertMetrics(IClusterAccess cluster, AlertsService alerts) : IMetricsSource
{
    /// <summary>Limits the output to the most severe alerts, because thousands of groups may lag at once.</summary>
    private const int MaxAlerts = 500;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    public Task RefreshAsync(CancellationToken cancellation) =>
        cluster.ReportsForCluster ? alerts.GetHealthAsync(Timeout, CancellationToken.None) : Task.CompletedTask;

    public void Write(MetricsText text)
    {
        var reportable = cluster.ReportsForCluster ? alerts.Present : alerts.OfNode;
        var present = reportable.Take(MaxAlerts).ToList();
        text.Gauge("milena_alert", "1 for each thing that is wrong with the cluster.");
        present.ForEach(alert => text.Add(1, ("id", alert.Id), ("danger", alert.Finding.DangerName)));
        // The texts go in a separate metric, because they may change while an alert is active, and Prometheus treats
        // changed labels as a new alert.
        text.Gauge("milena_alert_info", "What is wrong and what to do, for each alert.");
        present.ForEach(
            alert =>
                text.Add(1, ("id", alert.Id), ("problem", alert.Finding.Problem), ("remedy", alert.Finding.Remedy)));
    }
}
