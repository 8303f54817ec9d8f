using Akka.Actor;
using Akka.Configuration;
using Milena.Remoting;

namespace Milena.Bench;

/// <summary>
/// Sends a node's actor system a small request ten times a second, as other nodes do with their heartbeats, on a
/// connection of its own.
/// </summary>
internal sealed class Heartbeats : IAsyncDisposable
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly ActorSystem _system = ActorSystem.Create("heartbeats", ConfigurationFactory.ParseString("""
        akka {
          loggers = []
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp {
            hostname = 127.0.0.1
            port = 0
          }
        }
        """));
    private readonly LatencyHistogram _latency = new(Clock);
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _requestLoop;

    public Heartbeats(string node) => _requestLoop = RequestAsync(ClusterAddress.Parse(node));

    /// <summary>Ends the requests.</summary>
    /// <returns>How long the responses took; null when there was none.</returns>
    public async Task<Percentiles?> EndAsync()
    {
        await _ending.CancelAsync();
        await _requestLoop;
        return _latency.Summary();
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        await _system.Terminate();
        _ending.Dispose();
    }

    private async Task RequestAsync(ClusterAddress node)
    {
        var target = _system.ActorSelection($"{node}/user/{SessionSettings.GatewayName}");
        await target.Ask<ActorIdentity>(new Identify(0), Timeout);
        using var timer = new PeriodicTimer(Interval);
        while (!_ending.IsCancellationRequested)
        {
            await timer.WaitForNextTickAsync();
            var sentAt = Clock.GetTimestamp();
            await target.Ask<ActorIdentity>(new Identify(0), Timeout);
            _latency.Record(sentAt, Clock.GetTimestamp());
        }
    }
}
