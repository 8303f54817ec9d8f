using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Node.Configuration;
using Milena.Node.Metrics;
using Milena.Operations.Diagnostics;

namespace Milena.Node.Services;

/// <summary>Watches the cluster, and reports problems and their resolution to a webhook.</summary>
/// <remarks>
/// Every node watches, so that all consoles show the same alerts and another node can take over. Only the quorum's leader sends the cluster's alerts.
/// Each node sends the alerts that only it knows: its certificates, and a missing quorum leader.
/// </remarks>
/// <param name="certificates">This node's certificates, with their expiry times.</param>
/// <param name="work">Disposed with this.</param>
/// <param name="connect">Makes a client of this node.</param>
internal sealed class AlertsService(
    AlertSettings settings,
    int nodeId,
    string clusterId,
    Func<QuorumStatus> quorum,
    Func<IEnumerable<(string Listener, DateTimeOffset End)>> certificates,
    WorkStates work,
    Func<MilenaClient> connect,
    TimeProvider time,
    ILogger log) : INodeService
{
    /// <summary>The time limit for one check of the cluster, and for sending the alerts after it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly AlertBook _cluster = new(settings.Hold);
    private readonly AlertBook _own = new(settings.Hold);
    private readonly AlertWebhook? _webhook = settings.Webhook is { } address ? new AlertWebhook(address, clusterId, nodeId) : null;
    private Task _watching = Task.CompletedTask;
    private Facts _facts = new();

    /// <summary>True if the log already explains why the receiver did not accept the last alert.</summary>
    private bool _isWaiting;

    public string Name => "alerts";

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    /// <summary>What is wrong now.</summary>
    public IReadOnlyList<Alert> Present => [.. _cluster.Present, .. _own.Present];

    /// <summary>
    /// The number of intervals between checks on a node that is not the leader. It grows with the cluster, because each check by each node asks all
    /// brokers.
    /// </summary>
    private int Rest => 1 + (_facts.Brokers.Count / 10);

    public Task StartAsync(CancellationToken stopping)
    {
        _watching = SupervisedLoop.GoesOn(NoteFailure).Start(WatchAsync, _stopping.Token);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _watching;
        _webhook?.Dispose();
        work.Dispose();
        _stopping.Dispose();
    }

    private void NoteFailure(Exception error, TimeSpan pause)
    {
        // Do not log the errors of requests that were cut off by the node's stop.
        if (!_stopping.IsCancellationRequested)
        {
            NodeLog.AlertsBlind(log, error.Message);
        }
    }

    private async Task WatchAsync()
    {
        await using var client = connect();
        var reader = new FactsReader(client, security: null);
        using var timer = new PeriodicTimer(settings.Interval, time);
        var round = 0;
        do
        {
            LookAtNode();
            await TellAsync(_own, isTeller: true);
            var leads = quorum().Role == QuorumRole.Leader;
            if (leads || round++ % Rest == 0)
            {
                await LookAtClusterAsync(reader);
            }

            await TellAsync(_cluster, leads && quorum().Role == QuorumRole.Leader);
        }
        while (await timer.WaitForNextTickAsync(_stopping.Token));
    }

    private void LookAtNode()
    {
        var now = time.GetUtcNow();
        _own.Enter(
            new Facts
            {
                Certificates = [.. certificates().Select(one => new CertificateFacts(nodeId, one.Listener, one.End - now))],
                QuorumLeader = quorum().HearsLeader ? null : -1
            },
            now);
    }

    /// <summary>Checks the cluster. Without a quorum the cluster does not answer, and the earlier problems count as unchanged.</summary>
    private async Task LookAtClusterAsync(FactsReader reader)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        patience.CancelAfter(Patience);
        try
        {
            var (connectors, queries) = (work.ConnectorsAsync(patience.Token), work.QueriesAsync(patience.Token));
            var facts = await reader.ReadAsync(machine: null, patience.Token);
            _facts = facts.Following(_facts) with
            {
                Connectors = await connectors ?? _facts.Connectors,
                Queries = await queries ?? _facts.Queries,
                MostLag = settings.MostLag,
                QuorumLeader = null
            };
            _cluster.Enter(_facts, time.GetUtcNow());
        }
        catch (Exception e) when (!_stopping.IsCancellationRequested)
        {
            // Keep watching after any error: the next check may succeed.
            var problem = e is OperationCanceledException ? $"it has not answered within {Patience.TotalSeconds} s." : e.Message;
            if (_facts.Problem is null)
            {
                NodeLog.AlertsBlind(log, problem);
            }

            _facts = _facts with { Problem = problem };
            _cluster.Enter(_facts, time.GetUtcNow());
        }
    }

    /// <summary>Sends the pending alerts. An alert that the receiver does not accept is retried after the next check, if it still applies.</summary>
    private async Task TellAsync(AlertBook book, bool isTeller)
    {
        if (!isTeller || _webhook is null)
        {
            // Keep recent alerts pending: the sending node may have ended just before sending them, and this node may have to take over.
            foreach (var alert in book.Untold(time.GetUtcNow(), grace: settings.Interval * (1 + Rest)))
            {
                book.MarkTold(alert);
            }

            return;
        }

        // Limit the time, so that a slow receiver does not delay the checks. The remaining alerts follow after the next check.
        var start = time.GetTimestamp();
        foreach (var alert in book.Untold(time.GetUtcNow()).TakeWhile(_ => time.GetElapsedTime(start) < Patience))
        {
            try
            {
                await _webhook.SendAsync(alert, _stopping.Token);
                book.MarkTold(alert);
                _isWaiting = false;
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !_stopping.IsCancellationRequested)
            {
                if (!_isWaiting)
                {
                    NodeLog.AlertsWait(log, e.Message);
                }

                _isWaiting = true;
                if (e is not HttpRequestException { StatusCode: not null and not HttpStatusCode.TooManyRequests })
                {
                    // Stop for this round: the next alert would also time out or be rate-limited.
                    return;
                }
            }
        }
    }
}
