using System.Collections.Immutable;
using System.Text;
using Akka;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace Milena.Replication;

/// <summary>
/// Replica actors as sharded entities: shard = broker id, entity = replica, placed where the metadata says and nowhere
/// else.
/// </summary>
public static class ReplicaSharding
{
    public const string TypeName = "replica";

    // Akka's types for these messages are internal. Their wire format is public, and stays the same across versions.
    private const int ShardingSerializerId = 13;
    private const string HostShardManifest = "BF";

    /// <summary>
    /// Starts this node's shard region with its one shard. Messages to replicas go in an <see cref="Envelope"/>.
    /// </summary>
    /// <remarks>
    /// The shard's home is known, so the region does not ask the shard coordinator, which decides only with a majority
    /// of all nodes.
    /// </remarks>
    public static async Task<IActorRef> StartAsync(ActorSystem system, ReplicaHost host)
    {
        var region = await ClusterSharding.Get(system).StartAsync(
            TypeName,
            entityId => ReplicaActor.Props(host, ReplicaId.Parse(entityId)),
            ClusterShardingSettings.Create(system),
            new ReplicaMessageExtractor(),
            new NoAllocation(),
            PoisonPill.Instance).ConfigureAwait(false);
        region.Tell(CreateHostShardMessage(system, ReplicaId.ShardIdOf(host.BrokerId)), ActorRefs.NoSender);
        // Akka's own task in this phase waits for the coordinator to move the shard, or for the region's end.
        CoordinatedShutdown.Get(system).AddTask(
            CoordinatedShutdown.PhaseClusterShardingShutdownRegion, "stop-replicas", StopRegion);
        return region;

        Task<Done> StopRegion()
        {
            region.Tell(PoisonPill.Instance, ActorRefs.NoSender);
            return Task.FromResult(Done.Instance);
        }
    }

    /// <summary>The message with which a shard coordinator gives a shard to a region.</summary>
    private static object CreateHostShardMessage(ActorSystem system, string shardId)
    {
        // A Protobuf message whose first field is a string. An id has fewer than 128 bytes, so its length takes one.
        const byte firstFieldTag = 0x0a;
        byte[] bytes = [firstFieldTag, (byte)shardId.Length, .. Encoding.ASCII.GetBytes(shardId)];
        return system.Serialization.Deserialize(bytes, ShardingSerializerId, HostShardManifest);
    }

    /// <summary>A message and the replica it is for.</summary>
    public sealed record Envelope(ReplicaId Id, object Message) : INoSerializationVerificationNeeded;

    /// <summary>Akka always runs a coordinator, whose default strategy could move a shard off its disk.</summary>
    private sealed class NoAllocation : IShardAllocationStrategy
    {
        public Task<IActorRef> AllocateShard(
            IActorRef requester,
            string shardId,
            IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations) =>
            Task.FromResult<IActorRef>(ActorRefs.Nobody);

        public Task<IImmutableSet<string>> Rebalance(
            IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations,
            IImmutableSet<string> rebalanceInProgress) =>
            Task.FromResult<IImmutableSet<string>>(ImmutableHashSet<string>.Empty);
    }

    private sealed class ReplicaMessageExtractor : IMessageExtractor
    {
        public string? EntityId(object message) => (message as Envelope)?.Id.ToString();

        public object? EntityMessage(object message) => (message as Envelope)?.Message;

        public string? ShardId(object message) => (message as Envelope)?.Id.ShardId;

        public string ShardId(string entityId, object? messageHint = null) => ReplicaId.Parse(entityId).ShardId;
    }
}
