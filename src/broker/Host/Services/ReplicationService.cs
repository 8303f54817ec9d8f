using Akka.Actor;
using Milena.Replication;

namespace Milena.Host.Services;

/// <summary>This broker's replication traffic: fetches from leaders, and ISR proposals to the controller.</summary>
internal sealed class ReplicationService(ActorSystem system, ReplicaHost replicas) : INodeService
{
    public const string ServiceName = "replication";

    public string Name => ServiceName;

    /// <summary>The controller must stay reachable until the last proposal is sent.</summary>
    public IReadOnlyList<string> After => [QuorumService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        ReplicaHostExtension.Install(system, replicas);
        return Task.CompletedTask;
    }

    public Task StopAsync()
    {
        replicas.StopCommunication();
        return Task.CompletedTask;
    }
}
