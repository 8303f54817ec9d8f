using Akka.Actor;

namespace Milena.Host.Services;

/// <summary>
/// The node's actor system, which has run since the bootstrap. Restarts the node when other nodes have downed it, and
/// ends the system with the node.
/// </summary>
internal sealed class ActorSystemService(ActorSystem system, NodeTerminator terminator) : INodeService
{
    public const string ServiceName = "actor-system";

    private volatile bool _isStopping;

    public string Name => ServiceName;

    /// <summary>
    /// The log directories must stay open until the actor system has ended, because actors write logs.
    /// </summary>
    public IReadOnlyList<string> After => [LogDirectoriesService.ServiceName];

    public TimeSpan StopTimeout => NodeBootstrap.SystemTimeout;

    public Task StartAsync(CancellationToken stopping)
    {
        _ = WatchTerminationAsync();
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        // If Akka is already shutting down, this node was downed and must restart. This also covers a service that
        // failed to start because no actors can be created during that shutdown.
        if (CoordinatedShutdown.Get(system).ShutdownReason is not null)
        {
            RestartDownedNode();
        }

        _isStopping = true;
        if (terminator.Ended is { IsCompletedSuccessfully: true, Result.StartAgain: true })
        {
            // Skip the phases that leave the cluster: it has continued without this node, so each phase would wait for
            // its timeout.
            await CoordinatedShutdown.Get(system)
                .Run(CoordinatedShutdown.ClusterDowningReason.Instance, CoordinatedShutdown.PhaseBeforeActorSystemTerminate);
        }

        await system.Terminate();
    }

    /// <summary>Aborts the actor system without leaving the Akka cluster.</summary>
    public async Task KillAsync()
    {
        _isStopping = true;
        ((ExtendedActorSystem)system).Abort();
        await system.WhenTerminated;
    }

    /// <summary>
    /// Akka ends the actor system when a node learns that it was downed, for example after losing its connection to the
    /// others.
    /// </summary>
    private async Task WatchTerminationAsync()
    {
        await system.WhenTerminated;
        if (!_isStopping)
        {
            RestartDownedNode();
        }
    }

    private void RestartDownedNode() => terminator.RequestRestart("the others have downed this node");
}
