using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Replication;

namespace Milena.Host.Services;

/// <summary>The actors of this broker's replicas, which lead and follow partitions as the metadata says.</summary>
internal sealed class ReplicasService(NodeBootstrap node, ReplicaHost replicas, MetadataStore metadata) : INodeService
{
    public const string ServiceName = "replicas";

    public string Name => ServiceName;

    /// <summary>The coordinator services must be running when a replica of their topic becomes a leader.</summary>
    public IReadOnlyList<string> After =>
    [
        PartitionLogsService.ServiceName,
        GroupCoordinatorsService.ServiceName,
        TransactionCoordinatorsService.ServiceName,
        ShareCoordinatorsService.ServiceName
    ];

    /// <summary>Starts the actors. They need no stop, because they end with the actor system.</summary>
    public async Task StartAsync(CancellationToken stopping)
    {
        var region = await ReplicaSharding.StartAsync(node.System, replicas);
        var manager = node.System.ActorOf(
            ReplicaManager.Props(replicas, region, node.Configuration.Kafka), "replica-manager");
        metadata.ObserveAll(change => manager.Tell(new ReplicaManager.Changed(change), ActorRefs.NoSender));
    }
}
