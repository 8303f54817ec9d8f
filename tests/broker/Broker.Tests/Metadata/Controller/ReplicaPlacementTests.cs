using Milena.Metadata.Controller;
using Milena.Metadata.Image;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class ReplicaPlacementTests
{
    [Fact]
    public void Every_placement_is_balanced_distinct_and_spread_over_racks()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var racks = random.Next(1, 5);
            var perRack = random.Next(1, 4);
            var brokers = Images.WithBrokers(
                [.. Enumerable.Range(0, racks * perRack).Select(id => (id, (string?)$"rack{id % racks}"))]).Brokers;
            var factor = random.Next(1, brokers.Count + 1);
            var rounds = random.Next(1, 5);
            var placed = ReplicaPlacer.Place([.. brokers.Values], rounds * brokers.Count, factor, random.Next(100));
            Assert.Equal(rounds * brokers.Count, placed.Length);
            Assert.All(
                placed, replicas => Assert.Equal((factor, factor), (replicas.Length, replicas.Distinct().Count())));
            // The partition count is a multiple of the broker count, so every broker leads equally many partitions.
            var scenario = $"seed {seed}: {racks} racks of {perRack}, factor {factor}, {rounds} rounds";
            Assert.True(
                brokers.Keys.All(id => placed.Count(replicas => replicas[0] == id) == rounds),
                $"Leaders of {scenario}.");
            Assert.True(
                placed.All(
                    replicas => replicas.Select(id => brokers[id].Rack).Distinct().Count() == Math.Min(racks, factor)),
                $"Racks of {scenario}.");
            var replicaCounts = brokers.Keys.Select(id => placed.Count(replicas => replicas.Contains(id))).ToList();
            // Rack spread takes priority over even replica counts. The bound is the worst case of these seeds.
            Assert.True(
                replicaCounts.Max() - replicaCounts.Min() <= 2 * rounds,
                $"Replicas of {scenario}: {string.Join(' ', replicaCounts)}");
        }
    }

    [Fact]
    public void Leaders_rotate_through_the_brokers_alternating_between_racks()
    {
        var brokers = Images.WithBrokers((1, "a"), (2, "a"), (3, "b"), (4, "b")).Brokers.Values;
        var placed = ReplicaPlacer.Place([.. brokers], 4, 2, start: 0);
        Assert.Equal([1, 3, 2, 4], placed.Select(replicas => replicas[0]));
    }

    [Fact]
    public void Partitions_with_the_same_leader_have_different_followers()
    {
        var brokers = Images.WithBrokers((1, null), (2, null), (3, null), (4, null)).Brokers.Values;
        var placed = ReplicaPlacer.Place([.. brokers], 12, 2, start: 0);
        Assert.Equal([2, 3, 4], placed.Where(replicas => replicas[0] == 1).Select(replicas => replicas[1]).Order());
    }

    [Fact]
    public void Place_throws_if_there_are_more_replicas_than_brokers()
    {
        var brokers = Images.WithBrokers((1, null)).Brokers.Values;
        Assert.Throws<ArgumentOutOfRangeException>(() => ReplicaPlacer.Place([.. brokers], 1, 2, 0));
    }
}
