using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;

namespace Milena.Replication;

/// <summary>
/// Places each shard on the broker with the shard's id. Shards do not move when a broker is down: leadership moves,
/// replicas do not.
/// </summary>
/// <param name="brokerAddress">The Akka address of a broker; null while the broker is unknown or down.</param>
public sealed class BrokerPinnedAllocation(Cluster cluster, Func<int, Address?> brokerAddress)
    : IShardAllocationStrategy
{
    public Task<IActorRef> AllocateShard(
        IActorRef requester,
        string shardId,
        IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations)
    {
        IActorRef? region = null;
        if (FindPinnedAddress(shardId) is { } pinnedAddress)
        {
            region = currentShardAllocations.Keys.FirstOrDefault(
                candidate => GetRegionAddress(candidate) == pinnedAddress);
        }

        // Returning Nobody leaves the shard unallocated and its messages buffered; the region asks again until the
        // broker is there. A failed task would do the same, but would log an error whenever a node asks just before the
        // shard coordinator knows it.
        return Task.FromResult(region ?? ActorRefs.Nobody);
    }

    public Task<IImmutableSet<string>> Rebalance(
        IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations,
        IImmutableSet<string> rebalanceInProgress)
    {
        // Consider only regions that are up: rebalancing a dead region's shard can stall the coordinator for the
        // hand-off timeout.
        var misplaced =
            from allocation in currentShardAllocations
            where IsUp(GetRegionAddress(allocation.Key))
            from shardId in allocation.Value
            where !rebalanceInProgress.Contains(shardId) && ShouldMoveShard(shardId, allocation.Key)
            select shardId;
        return Task.FromResult<IImmutableSet<string>>(misplaced.ToImmutableHashSet());
    }

    private bool ShouldMoveShard(string shardId, IActorRef region) =>
        FindPinnedAddress(shardId) is { } pinnedAddress
        && pinnedAddress != GetRegionAddress(region)
        && IsUp(pinnedAddress);

    private Address? FindPinnedAddress(string shardId) =>
        int.TryParse(shardId, out var brokerId) ? brokerAddress(brokerId) : null;

    // The coordinator's own region has an address without a host.
    private Address GetRegionAddress(IActorRef region) =>
        region.Path.Address.HasLocalScope ? cluster.SelfAddress : region.Path.Address;

    private bool IsUp(Address address) =>
        cluster.State.Members.Any(member => member.Address == address && member.Status == MemberStatus.Up)
        && cluster.State.Unreachable.All(member => member.Address != address);
}
