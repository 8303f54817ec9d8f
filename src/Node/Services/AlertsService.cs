using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Node.Configuration;
using Milena.Node.Metrics;
using Milena.Operations.Diagnostics;

namespace Milena.Node.Services;

/// <summary>Watches the cluster, and tells a receiver what is wrong and when it has passed.</summary>
/// <remarks>
/// Every node watches, so that the console of each shows the same, and another node can go on telling when the one that leads the metadata quorum, and tells, is gone.
/// Of what only a node itself knows, each tells: its certificates, and that it hears no leader.
/// </remarks>
/// <param name="certificates">Those of this node, with their ends.</param>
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
    /// <summary>For one look at the cluster, and for what is told after it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly AlertBook _cluster = new(settings.Hold);
    private readonly AlertBook _own = new(settings.Hold);
    private readonly AlertWebhook? _webhook = settings.Webhook is { } address ? new AlertWebhook(address, clusterId, nodeId) : null;
    private Task _watching = Task.CompletedTask;
    private Facts _facts = new();

    /// <summary>Whether the log has the reason why the last alert was not taken.</summary>
    private bool _isWaiting;

    public string Name => "alerts";

    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    /// <summary>What is wrong now.</summary>
    public IReadOnlyList<Alert> Present => [.. _cluster.Present, .. _own.Present];

    /// <summary>After how many intervals a node looks again that tells nothing. Each look asks all brokers, and the looks of all nodes add up at each.</summary>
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
        // A node that stops cuts off what was asked.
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
        _own.Enter(new Facts { Certificates = [.. certificates().Select(one => new CertificateFacts(nodeId, one.Listener, one.End - now))], QuorumLeader = quorum().HearsLeader ? null : -1 }, now);
    }

    /// <summary>A cluster without a quorum does not answer: what was wrong before counts as unchanged.</summary>
    private async Task LookAtClusterAsync(FactsReader reader)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        patience.CancelAfter(Patience);
        try
        {
            var (connectors, queries) = (work.ConnectorsAsync(patience.Token), work.QueriesAsync(patience.Token));
            var facts = await reader.ReadAsync(machine: null, patience.Token);
            _facts = facts.Following(_facts) with { Connectors = await connectors ?? _facts.Connectors, Queries = await queries ?? _facts.Queries, MostLag = settings.MostLag, QuorumLeader = null };
            _cluster.Enter(_facts, time.GetUtcNow());
        }
        catch (Exception e) when (!_stopping.IsCancellationRequested)
        {
            // Whatever it is, the node goes on watching: the next look may succeed.
            var problem = e is OperationCanceledException ? $"it has not answered within {Patience.TotalSeconds} s." : e.Message;
            if (_facts.Problem is null)
            {
                NodeLog.AlertsBlind(log, problem);
            }

            _facts = _facts with { Problem = problem };
            _cluster.Enter(_facts, time.GetUtcNow());
        }
    }

    /// <summary>What the receiver does not take is tried again after the next look, if it is still so.</summary>
    private async Task TellAsync(AlertBook book, bool isTeller)
    {
        if (!isTeller || _webhook is null)
        {
            // The node that tells may have ended just before it did: what is too young is kept, in case this node has to.
            foreach (var alert in book.Untold(time.GetUtcNow(), grace: settings.Interval * (1 + Rest)))
            {
                book.MarkTold(alert);
            }

            return;
        }

        // A slow receiver does not keep the node from looking: the rest follows after the next look.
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
                    // The next one would wait as long for nothing, or come too soon as well.
                    return;
                }
            }
        }
    }
}
