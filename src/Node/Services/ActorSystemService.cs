using Akka.Actor;

namespace Milena.Node.Services;

/// <summary>The node's actor system, which runs since the node looked for its cluster: notices when other nodes have downed it, and ends it with the node.</summary>
internal sealed class ActorSystemService(ActorSystem system, NodeEnding ending) : INodeService
{
    public const string ServiceName = "actor-system";

    private volatile bool _isStopping;

    public string Name => ServiceName;

    /// <summary>Actors write to the logs until the system has ended.</summary>
    public IReadOnlyList<string> After => [LogDirectoriesService.ServiceName];

    public TimeSpan StopTimeout => NodeBootstrap.SystemTimeout;

    public Task StartAsync(CancellationToken stopping)
    {
        _ = WatchAsync();
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        // No actor starts in an actor system that is ending, so this is the reason where another service failed to start.
        if (CoordinatedShutdown.Get(system).ShutdownReason is not null)
        {
            HasBeenDowned();
        }

        _isStopping = true;
        if (ending.Ended is { IsCompletedSuccessfully: true, Result.StartAgain: true })
        {
            // The cluster has gone on without this node: each phase of a farewell to it would wait for its timeout.
            await CoordinatedShutdown.Get(system)
                .Run(CoordinatedShutdown.ClusterDowningReason.Instance, CoordinatedShutdown.PhaseBeforeActorSystemTerminate);
        }

        await system.Terminate();
    }

    /// <summary>Without a farewell to the Akka cluster.</summary>
    public async Task KillAsync()
    {
        _isStopping = true;
        ((ExtendedActorSystem)system).Abort();
        await system.WhenTerminated;
    }

    /// <summary>Akka ends the actor system of a node that hears that it was downed, as after a time without a connection to the others.</summary>
    private async Task WatchAsync()
    {
        await system.WhenTerminated;
        if (!_isStopping)
        {
            HasBeenDowned();
        }
    }

    private void HasBeenDowned() => ending.StartAgain("the others have downed this node");
}
