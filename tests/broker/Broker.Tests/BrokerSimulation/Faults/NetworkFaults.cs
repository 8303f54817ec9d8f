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

    /// <summary>Cuts a node off from the other nodes. Clients still reach it, so they meet a replaced leader.</summary>
    public Task IsolateNodeAsync(SimulatedNode node, TimeSpan duration) =>
        CutLinksAsync([.. OthersOf(node).SelectMany(other => new[] { (node, other), (other, node) })], duration);

    /// <summary>Cuts one direction between a node and one or more others.</summary>
    public Task CutOneWayAsync(SimulatedNode node, TimeSpan duration)
    {
        var random = cluster.World.Random;
        var others = random.PickSeveral(OthersOf(node), random.Next(1, cluster.Nodes.Count));
        var isOutgoing = random.Chance(0.5);
        return CutLinksAsync([.. others.Select(other => isOutgoing ? (node, other) : (other, node))], duration);
    }

    private IEnumerable<SimulatedNode> OthersOf(SimulatedNode node) => cluster.Nodes.Where(other => other != node);

    private async Task CutLinksAsync(List<(SimulatedNode From, SimulatedNode To)> links, TimeSpan duration)
    {
        cluster.World.Log($"Cuts {string.Join(", ", links.Select(link => $"{link.From.Id}>{link.To.Id}"))}");
        links.ForEach(link => Network.CutLink(link.From.Machine, link.To.Machine));
        await cluster.World.DelayAsync(duration);
        links.ForEach(link => Network.RepairLink(link.From.Machine, link.To.Machine));
    }
}
