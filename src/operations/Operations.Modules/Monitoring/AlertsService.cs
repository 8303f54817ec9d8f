using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Operations.Diagnostics;
using Milena.Platform;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>
/// Checks the cluster's health for the console, the metrics and the probes, and reports problems and their end to a
/// webhook.
/// </summary>
/// <remarks>
/// Every node runs the checks, so that all consoles show the same alerts and another node can take over. Only the
/// quorum's leader sends the cluster's alerts. Each node sends its own alert when the quorum has no leader.
/// A node without a broker checks only connectors, queries and its own logs.
/// </remarks>
public sealed class AlertsService(AlertSettings settings, NodeContext node, TimeProvider time, ILogger log)
    : INodeService, IHealthCheck
{
    private const int MaxWarnings = 20;

    /// <summary>The time limit for sending the alerts after one check of the cluster.</summary>
    private static readonly TimeSpan SendTimeLimit = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly AlertTracker _clusterAlerts = new(settings.Hold, time);
    private readonly AlertTracker _nodeAlerts = new(settings.Hold, time);
    private readonly RecentLosses _losses = new(node.All<LossyLog>, time);
    private AlertWebhook? _webhook;
    private Task _watching = Task.CompletedTask;
    private MilenaClient? _client;
    private ClusterMonitor? _monitor;
    private bool _isRunning;
    private bool _hasClient;

    /// <summary>True if the log already explains why the receiver did not accept the last alert.</summary>
    private bool _hasLoggedSendFailure;

    public string Name => "alerts";

    /// <summary>Updates and returns the alerts that this node can detect without querying the cluster.</summary>
    public IReadOnlyList<Alert> OfNode
    {
        get
        {
            var lacksLeader = node.OwnBroker is { HasLeaderContact: false };
            _nodeAlerts.Enter(new Facts
            {
                QuorumLeader = lacksLeader ? -1 : null,
                // A broker's losses are in its report, and so among the cluster's alerts.
                LostLogEntries = node.OwnBroker is null ? _losses.Find() : [],
            });
            return _nodeAlerts.Present;
        }
    }

    /// <summary>The alerts of the last check, the most severe first.</summary>
    public IReadOnlyList<Alert> Present => [.. OfNode, .. _clusterAlerts.Present];

    /// <inheritdoc cref="ClusterMonitor.GetHealthAsync"/>
    public async Task<HealthReport> GetHealthAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (GetOrCreateMonitor() is not { } monitor)
        {
            return new HealthReport(Present, IsCurrent: false);
        }

        var report = await monitor.GetHealthAsync(timeout, cancellation);
        return report with { Alerts = Present };
    }

    /// <summary>
    /// Reports alerts as warnings only. Failing readiness would take all nodes out of service at once.
    /// </summary>
    public async Task<IReadOnlyList<string>> FindWarningsAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var (alerts, isCurrent, _) = await GetHealthAsync(timeout, cancellation);
        List<string> warnings = [.. alerts.Take(MaxWarnings).Select(alert => $"{alert.Finding}")];
        if (alerts.Count > MaxWarnings)
        {
            warnings.Add($"And {alerts.Count - MaxWarnings} more: milena doctor");
        }

        if (!isCurrent)
        {
            warnings.Add("The cluster is still being checked. These warnings may be out of date.");
        }

        return warnings;
    }

    public Task StartAsync(CancellationToken stopping)
    {
        _isRunning = true;
        if (settings.Webhook is { } address)
        {
            // A node without a broker learns the cluster's id only during its start.
            _webhook = new AlertWebhook(address, node.Cluster.ClusterId, node.Cluster.NodeId);
            _watching = SupervisedLoop.Restarts(OnFailure).Start(WatchAsync, _stopping.Token);
        }

        return Task.CompletedTask;
    }

    /// <summary>Stops the checks before the node's other services, so that their shutdown raises no alerts.</summary>
    public async Task DrainAsync()
    {
        await _stopping.CancelAsync();
        ClusterMonitor? monitor;
        lock (_gate)
        {
            _isRunning = false;
            monitor = _monitor;
            _monitor = null;
        }

        if (monitor is not null)
        {
            await monitor.DisposeAsync();
        }

        await _watching;
    }

    public async Task StopAsync()
    {
        await DrainAsync();
        if (_hasClient || _webhook is not null)
        {
            await DisposeClientsAsync();
        }

        _stopping.Dispose();
    }

    /// <summary>
    /// Kept separate, so that stopping a node that never used these clients does not load their assemblies.
    /// </summary>
    private async Task DisposeClientsAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        _webhook?.Dispose();
    }

    /// <returns>Null before the start and after the drain.</returns>
    private ClusterMonitor? GetOrCreateMonitor()
    {
        lock (_gate)
        {
            if (!_isRunning)
            {
                return null;
            }

            _monitor ??= new ClusterMonitor(ReadFactsAsync, _clusterAlerts, settings.Interval, time);
            return _monitor;
        }
    }

    private void OnFailure(Exception error, TimeSpan pause)
    {
        // Do not log the errors of requests that were cut off by the node's stop.
        if (!_stopping.IsCancellationRequested)
        {
            ModuleLog.AlertsBlind(log, error.Message);
        }
    }

    /// <remarks>
    /// The first check creates the client, so a node that is never asked for its health does not load that code.
    /// </remarks>
    private async Task<Facts> ReadFactsAsync(CancellationToken cancellation)
    {
        if (node.OwnBroker is null)
        {
            return await ReadWorkFactsAsync(cancellation);
        }

        // Alerts need the same rights as metrics.
        _client ??= node.CreateClient(MetricsClient.Service);
        _hasClient = true;
        return await new FactsReader(_client, security: null).ReadAsync(machine: null, cancellation) with
        {
            QuorumLeader = null,
        };
    }

    private async Task<Facts> ReadWorkFactsAsync(CancellationToken cancellation)
    {
        var reader = node.Get<WorkService>().Reader;
        var connectors = await reader.ConnectorsAsync(cancellation);
        var queries = await reader.QueriesAsync(cancellation);
        return new Facts
        {
            At = time.GetUtcNow(),
            Connectors = connectors.Select(ConnectorFacts.Of),
            Queries = queries.Select(QueryFacts.Of),
            HeldStatement = node.Get<WorkService>().FindHeldStatement(),
            ServiceWarnings = node.Get<WorkService>().ListWarnings(),
        };
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(settings.Interval, time);
        for (var round = 0; GetOrCreateMonitor() is { } monitor; round++)
        {
            // Reading the property updates this node's alerts.
            _ = OfNode;
            await SendPendingAlertsAsync(_nodeAlerts, isSender: true, monitor.Slowdown);
            var isLeader = node.Cluster.ReportsForCluster;
            if (isLeader || round % monitor.Slowdown == 0)
            {
                var wasFailing = monitor.Problem is not null;
                await monitor.CheckAsync();
                if (!wasFailing && monitor.Problem is { } problem)
                {
                    ModuleLog.AlertsBlind(log, problem);
                }
            }

            await SendPendingAlertsAsync(_clusterAlerts, isLeader && node.Cluster.ReportsForCluster, monitor.Slowdown);
            await timer.WaitForNextTickAsync(_stopping.Token);
        }

        _stopping.Token.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Sends the pending alerts. An alert that the receiver does not accept is retried after the next check, if it
    /// still applies.
    /// </summary>
    private async Task SendPendingAlertsAsync(AlertTracker tracker, bool isSender, int slowdown)
    {
        if (!isSender)
        {
            // Keep recent alerts pending: the sending node may have ended just before sending them, and this node may
            // have to take over.
            foreach (var alert in tracker.Unreported(grace: settings.Interval * (1 + slowdown)))
            {
                tracker.MarkReported(alert);
            }

            return;
        }

        // Limit the time, so that a slow receiver does not delay the checks. The remaining alerts follow after the next
        // check.
        var start = time.GetTimestamp();
        foreach (var alert in tracker.Unreported().TakeWhile(_ => time.GetElapsedTime(start) < SendTimeLimit))
        {
            try
            {
                await _webhook!.SendAsync(alert, _stopping.Token);
                tracker.MarkReported(alert);
                _hasLoggedSendFailure = false;
            }
            catch (Exception e)
                when (e is HttpRequestException or OperationCanceledException && !_stopping.IsCancellationRequested)
            {
                if (!_hasLoggedSendFailure)
                {
                    ModuleLog.AlertsWait(log, e.Message);
                }

                _hasLoggedSendFailure = true;
                var isAlertRejected =
                    e is HttpRequestException { StatusCode: { } status } && status != HttpStatusCode.TooManyRequests;
                if (!isAlertRejected)
                {
                    // Stop for this round: the next alert would also time out or be rate-limited.
                    return;
                }
            }
        }
    }
}
