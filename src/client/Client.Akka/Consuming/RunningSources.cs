using Akka;
using Akka.Actor;
using Akka.Streams;

namespace Milena.Client.Akka;

/// <summary>
/// The running sources of an actor system. They leave their groups before the system terminates, so that the next
/// reader need not wait for a session timeout.
/// </summary>
internal sealed class RunningSources : IExtension
{
    /// <summary>
    /// The fraction of the shutdown phase's timeout (5 s by default) in which streams may finish. The remaining time
    /// is reserved for leaving the groups.
    /// </summary>
    private const double DrainShare = 0.6;

    private readonly HashSet<IConsumerControl> _running = [];
    private readonly TimeSpan _drainTimeout;

    private RunningSources(ExtendedActorSystem system)
    {
        var shutdown = CoordinatedShutdown.Get(system);
        _drainTimeout = shutdown.Timeout(CoordinatedShutdown.PhaseServiceStop) * DrainShare;
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceStop, "milena-sources", StopAllAsync);
    }

    public static RunningSources Of(IMaterializer materializer) =>
        ((ActorMaterializer)materializer).System.WithExtension<RunningSources, Provider>();

    /// <summary>Tracks a source until it has shut down.</summary>
    public async void Add(IConsumerControl source)
    {
        lock (_running)
        {
            _running.Add(source);
        }

        await source.IsShutdown.ConfigureAwait(false);
        lock (_running)
        {
            _running.Remove(source);
        }
    }

    private async Task<Done> StopAllAsync()
    {
        List<IConsumerControl> running;
        lock (_running)
        {
            running = [.. _running];
        }

        await Task.WhenAll(running.Select(DrainSourceAsync)).ConfigureAwait(false);
        return Done.Instance;
    }

    private async Task DrainSourceAsync(IConsumerControl source)
    {
        await source.StopAsync().ConfigureAwait(false);
        await Task.WhenAny(source.IsShutdown, Task.Delay(_drainTimeout)).ConfigureAwait(false);
        await source.ShutdownAsync().ConfigureAwait(false);
    }

    private sealed class Provider : ExtensionIdProvider<RunningSources>
    {
        public override RunningSources CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
