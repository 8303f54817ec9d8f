namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Faults of the network. Each method returns when its fault has ended.</summary>
internal sealed class NetworkFaults(SimulatedCluster cluster)
{
    private const double MaxLossShare = 0.2;

    private static readonly TimeSpan MaxExtraDelay = TimeSpan.FromMilliseconds(150);

    private SimulatedNetwork Network => cluster.Network;

    public async Task DelayPacketsAsync(TimeSpan duration)
    {
        Network.MaxExtraDelay = cluster.World.Random.NextDuration(MaxExtraDelay);
        await cluster.World.DelayAsync(duration);
        Network.MaxExtraDelay = TimeSpan.Zero;
    }

    public async Task LosePacketsAsync(TimeSpan duration)
    {
        Network.LossShare = cluster.World.Random.NextDouble() * MaxLossShare;
        await cluster.World.DelayAsync(duration);
        Network.LossShare = 0;
    }

    public Task ResetConnectionsAsync(TimeSpan duration)
    {
        Network.Resets.EnableFor(duration);
        return cluster.World.DelayAsync(duration);
    }

    /// <summary>Cuts a node off from the other nodes. Clients still reach it, so they meet a replaced leader.</summary>
    public Task IsolateNodeAsync(Machine node, TimeSpan duration) =>
        CutLinksAsync([.. OthersOf(node).SelectMany(other => new[] { (node, other), (other, node) })], duration);

    /// <summary>Cuts one direction between a node and one or more others.</summary>
    public Task CutOneWayAsync(Machine node, TimeSpan duration)
    {
        var random = cluster.World.Random;
        return CutOneWayAsync(node, random.PickSeveral(OthersOf(node), random.Next(1, cluster.Nodes.Count)), duration);
    }

    /// <summary>Holds back the clients' requests or the node's responses, so that requests are repeated.</summary>
    public Task CutClientsOneWayAsync(Machine node, TimeSpan duration) =>
        CutOneWayAsync(node, cluster.ClientMachines, duration);

    private Task CutOneWayAsync(Machine node, IEnumerable<Machine> others, TimeSpan duration)
    {
        var isOutgoing = cluster.World.Random.Chance(0.5);
        return CutLinksAsync([.. others.Select(other => isOutgoing ? (node, other) : (other, node))], duration);
    }

    private IEnumerable<Machine> OthersOf(Machine node) =>
        cluster.Nodes.Select(other => other.Machine).Where(other => other != node);

    private async Task CutLinksAsync(List<(Machine From, Machine To)> links, TimeSpan duration)
    {
        cluster.World.Log($"Cuts {string.Join(", ", links.Select(link => $"{link.From.Id}>{link.To.Id}"))}");
        links.ForEach(link => Network.CutLink(link.From, link.To));
        await cluster.World.DelayAsync(duration);
        links.ForEach(link => Network.RepairLink(link.From, link.To));
    }
}
