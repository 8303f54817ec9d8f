using Akka.Cluster;
using Microsoft.Extensions.Logging;
using Milena.Host.Membership;
using Milena.Metadata.Image;
using Milena.Platform;

namespace Milena.Host.Services;

/// <summary>Reads the clocks of a few other brokers for this broker's <see cref="ExpiryClock"/>.</summary>
/// <remarks>A reading stays valid while its broker is down, because the monotonic clock carries it forward.</remarks>
internal sealed partial class ClockComparisonService(
    NodeBootstrap node, MetadataStore metadata, TimeProvider time, ILogger log) : INodeService
{
    /// <summary>With five clocks, two wrong ones are outvoted.</summary>
    private const int MaxWitnesses = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ChangeSignal _witnessesChanged = new();
    private readonly Dictionary<int, ExpiryClock.Reading> _readings = [];
    private volatile List<BrokerRegistration> _witnesses = [];
    private Task _comparing = Task.CompletedTask;

    public string Name => "clock-comparison";

    /// <summary>The node's list of brokers is current by then.</summary>
    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        metadata.ObserveAll(change => ChooseWitnesses(change.Image));
        _comparing = SupervisedLoop.Restarts((error, pause) => NotCompared(log, error, pause))
            .Start(CompareRepeatedlyAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    public Task StopAsync()
    {
        _ending.TrySetResult();
        return _comparing;
    }

    private void ChooseWitnesses(MetadataImage image)
    {
        var witnesses = image.Brokers.Values
            .Where(broker => broker.Id != node.Identity.NodeId)
            .OrderBy(broker => (broker.Fenced, broker.Id))
            .Take(MaxWitnesses)
            .ToList();
        if (!witnesses.SequenceEqual(_witnesses))
        {
            _witnesses = witnesses;
            _witnessesChanged.Notify();
        }
    }

    private async Task CompareRepeatedlyAsync()
    {
        while (!_ending.Task.IsCompleted)
        {
            var changed = _witnessesChanged.Next();
            var pause = await TryCompareAsync(_witnesses) ? Interval : RetryBackoff;
            using var waiting = new CancellationTokenSource();
            await Task.WhenAny(changed, _ending.Task, Task.Delay(pause, time, waiting.Token));
            await waiting.CancelAsync();
        }
    }

    /// <returns>False if other brokers run, and this broker knows none of their clocks.</returns>
    private async Task<bool> TryCompareAsync(List<BrokerRegistration> witnesses)
    {
        // A broker stays fenced while it loads its logs.
        var presence = new Presence(Cluster.Get(node.System));
        var running = witnesses.FindAll(broker => !broker.Fenced || presence.IsReachable(broker));
        var requestedAt = time.GetTimestamp();
        var requests = Task.WhenAll(running.Select(RequestHandshakeAsync));
        if (await Task.WhenAny(requests, _ending.Task) != requests)
        {
            return false;
        }

        var responses = await requests;
        foreach (var (broker, response) in running.Zip(responses))
        {
            if (response is { Time: { } reported } && response.ClusterId == node.Identity.ClusterId)
            {
                _readings[broker.Id] = new ExpiryClock.Reading(reported, requestedAt);
            }
        }

        foreach (var id in _readings.Keys.Except(witnesses.Select(broker => broker.Id)).ToList())
        {
            _readings.Remove(id);
        }

        if (_readings.Count == 0 && running.Count > 0 && Array.TrueForAll(responses, response => response is null))
        {
            return false;
        }

        node.Self.Clock.CompareWith(_readings.Values);
        return true;
    }

    private async Task<HandshakeResponse?> RequestHandshakeAsync(BrokerRegistration broker)
    {
        if (NodeAddress.Of(broker) is not { } address)
        {
            return null;
        }

        return await HandshakeActor.RequestAsync(node.System, address, RequestTimeout);
    }

    [LoggerMessage(
        Level = LogLevel.Error, Message = "The brokers' clocks could not be compared. The next attempt is in {Pause}")]
    private static partial void NotCompared(ILogger log, Exception error, TimeSpan pause);
}
