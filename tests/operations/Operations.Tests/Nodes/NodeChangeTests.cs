using Milena.Operations.Diagnostics;
using Milena.Operations.Nodes;

namespace Milena.Operations.Tests.Nodes;

/// <summary>The decisions of <c>milena cluster add</c>, <c>remove</c> and <c>replace</c>.</summary>
public sealed class NodeChangeTests
{
    private static readonly NodeRemoval RemoveThird = new(3, successor: null, mayDropReplicas: false);
    private static readonly NodeRemoval DropThird = new(3, successor: null, mayDropReplicas: true);
    private static readonly NodeRemoval ReplaceThird = new(3, successor: 4, mayDropReplicas: false);

    [Fact]
    public void A_running_node_is_stopped_only_without_replicas_and_vote_and_forgotten_only_after_that()
    {
        var layout = CreateLayout(nodes: 3, Partition(0, 1, 3, 2));
        Assert.Empty(ReplaceThird.FindObstacles(layout));
        Assert.EndsWith("--join host1:4053,host2:4053,host3:4053", ReplaceThird.DescribePlan(layout).First());
        Assert.IsType<NodeStep.AwaitStart>(ReplaceThird.ChooseStep(layout));

        layout = layout.WithRunningNode(4);
        Assert.Equal([1, 4, 2], Assert.IsType<NodeStep.Move>(ReplaceThird.ChooseStep(layout)).Replicas.Single().Value);
        layout = layout with { Partitions = [Partition(0, 1, 4, 2) with { Adding = [4], Removing = [3] }] };
        Assert.IsType<NodeStep.Decommission>(ReplaceThird.ChooseStep(layout));

        // The controller's count decides, because the client may not see every topic.
        layout = Decommission(layout with { Partitions = [] }, node: 3, replicas: 1);
        Assert.Equal("Node 3 still has 1 replica.", ReplaceThird.ChooseStep(layout).Message);
        layout = Decommission(layout, node: 3, replicas: 0);
        Assert.IsType<NodeStep.Wait>(ReplaceThird.ChooseStep(layout));
        Assert.IsType<NodeStep.Wait>(ReplaceThird.ChooseStep(WithVoters(layout, 1, 2)));
        layout = WithVoters(layout, 1, 2, 4);
        Assert.IsType<NodeStep.AwaitStop>(ReplaceThird.ChooseStep(layout));
        Assert.IsType<NodeStep.Forget>(ReplaceThird.ChooseStep(Stop(layout, 3)));
        Assert.IsType<NodeStep.Done>(ReplaceThird.ChooseStep(Forget(layout, 3)));
    }

    [Fact]
    public void The_controller_empties_a_registered_node_and_the_command_a_forgotten_one()
    {
        var layout = CreateLayout(nodes: 6, Partition(0, 1, 3, 4) with { InSync = [1] });
        Assert.IsType<NodeStep.Wait>(RemoveThird.ChooseStep(Decommission(layout, node: 3, replicas: 1)));

        // The controller accepts no assignment that names a forgotten node, so both are replaced at once.
        var move = Assert.IsType<NodeStep.Move>(RemoveThird.ChooseStep(Forget(Forget(layout, 3), 4)));
        Assert.Equal([1, 2, 5], move.Replicas.Single().Value);
    }

    [Fact]
    public void The_last_copy_of_a_partition_is_never_given_up()
    {
        var single = CreateLayout(nodes: 4, Partition(0, 3));
        Assert.Empty(RemoveThird.FindObstacles(single));
        AssertRefused(new DiskReplacement(3), single, "the only complete copy of orders-0");

        var dead = Stop(single with { Partitions = [Partition(0, 3, 1) with { InSync = [] }] }, 3);
        Assert.All<INodeChange>(
            [RemoveThird, DropThird, ReplaceThird, new DiskReplacement(3)],
            change => AssertRefused(change, dead, "may have the last copy"));
    }

    [Fact]
    public void The_quorum_is_never_given_up()
    {
        var degraded = Stop(CreateLayout(nodes: 4), 2);
        AssertRefused(RemoveThird, degraded, "needs the vote of node 3, because it lacks that of node 2");
        AssertRefused(new DiskReplacement(3), degraded, "no majority without the disk of node 3");
        Assert.Empty(new NodeRemoval(2, successor: null, mayDropReplicas: false).FindObstacles(degraded));

        var alone = WithVoters(CreateLayout(nodes: 1), 1);
        AssertRefused(new NodeRemoval(1, successor: null, mayDropReplicas: true), alone, "the last voter");
        Assert.Empty(new NodeRemoval(1, successor: 2, mayDropReplicas: false).FindObstacles(alone));
        Assert.Contains(
            RemoveThird.DescribePlan(CreateLayout(nodes: 3)),
            step => step.EndsWith("The cluster then stops if node 1 or 2 fails.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_replica_is_dropped_only_on_request_and_only_if_enough_stay_in_sync()
    {
        var partition = Partition(0, 1, 2, 3) with { MinInSync = 2 };
        var layout = Decommission(CreateLayout(nodes: 3, partition), node: 3, replicas: 1);
        AssertRefused(RemoveThird, layout, "--fewer-replicas");
        Assert.Empty(DropThird.FindObstacles(layout));
        Assert.Equal([1, 2], Assert.IsType<NodeStep.Move>(DropThird.ChooseStep(layout)).Replicas.Single().Value);

        var lagging = layout with { Partitions = [partition with { InSync = [1, 3] }] };
        AssertRefused(DropThird, lagging, "min.insync.replicas");
        Assert.IsType<NodeStep.Wait>(DropThird.ChooseStep(lagging));
        AssertRefused(DropThird, Stop(layout.WithRunningNode(4), 4), "Start or replace node 4 first");
    }

    [Fact]
    public void A_node_with_a_new_disk_is_awaited_until_it_is_in_sync_and_votes()
    {
        var change = new DiskReplacement(3);
        var layout = CreateLayout(nodes: 3, Partition(0, 1, 2, 3) with { InSync = [1, 2] });
        Assert.Empty(change.FindObstacles(Stop(layout, 3)));
        Assert.IsType<NodeStep.AwaitStart>(change.ChooseStep(Stop(layout, 3)));
        Assert.Equal("Node 3 still copies 1 replica.", change.ChooseStep(layout).Message);
        layout = layout with { Partitions = [Partition(0, 1, 2, 3)] };
        Assert.IsType<NodeStep.Wait>(change.ChooseStep(WithVoters(layout, 1, 2)));
        Assert.IsType<NodeStep.Done>(change.ChooseStep(layout));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_nodes_get_their_share_once_and_no_partition_loses_a_rack(bool hasRacks)
    {
        var partitions = Enumerable.Range(0, 300)
            .Select(index => Partition(index, 1 + (index % 3), 1 + ((index + 1) % 3), 1 + ((index + 2) % 3)));
        var layout = CreateLayout(nodes: 6, [.. partitions]);
        string? RackOf(int id) => hasRacks ? $"{id % 3}" : null;
        layout = layout with { Nodes = [.. layout.Nodes.Select(node => node with { Rack = RackOf(node.Id) })] };
        var change = new NodeAddition([4, 5, 6], movesReplicas: true);

        layout = FinishMoves(change, layout);

        Assert.All(layout.Nodes, node => Assert.Equal(150, layout.CountReplicas(node.Id)));
        Assert.All(
            layout.Partitions,
            partition => Assert.Equal(3, partition.Replicas.DistinctBy(id => RackOf(id) ?? $"{id}").Count()));
        Assert.IsType<NodeStep.Done>(change.ChooseStep(layout));
    }

    [Fact]
    public void A_new_node_gets_only_what_fits_on_its_disk()
    {
        var partitions = Enumerable.Range(0, 40).Select(index => Partition(index, 1, 2, 3) with { Bytes = 100 });
        var layout = WithDisk(CreateLayout(nodes: 4, [.. partitions]), node: 4, capacity: 1000);
        var change = new NodeAddition([4], movesReplicas: true);

        layout = FinishMoves(change, layout);

        Assert.Equal(7, layout.CountReplicas(4));
        Assert.IsType<NodeStep.Done>(change.ChooseStep(layout));
    }

    [Fact]
    public void A_lack_of_room_sends_a_replica_to_another_node_or_stops_its_move_but_never_drops_it()
    {
        var layout = Forget(CreateLayout(nodes: 5, Partition(0, 1, 2, 3) with { Bytes = 100 }), 3);
        layout = WithDisk(layout, node: 4, capacity: 100);
        Assert.Equal([1, 2, 5], Assert.IsType<NodeStep.Move>(ReplaceThird.ChooseStep(layout)).Replicas.Single().Value);

        layout = WithDisk(layout, node: 5, capacity: 100);
        Assert.All(
            [ReplaceThird.ChooseStep(layout), DropThird.ChooseStep(layout)],
            step => Assert.StartsWith("No disk has room for 1 partition.", step.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void Running_copies_delay_further_moves_but_not_the_vote_of_a_dead_node()
    {
        var copying = Enumerable.Range(1, 10)
            .Select(index => Partition(index, 1, 2, 4) with { Adding = [4], Removing = [3] });
        var layout = CreateLayout(nodes: 4, [Partition(0, 1, 2, 3), .. copying]);
        Assert.Equal("Still copying 10 partitions, and 1 wait.", ReplaceThird.ChooseStep(layout).Message);
        Assert.IsType<NodeStep.Decommission>(ReplaceThird.ChooseStep(Stop(layout, 3)));
    }

    private static ClusterLayout FinishMoves(NodeAddition change, ClusterLayout layout)
    {
        while (change.ChooseStep(layout) is NodeStep.Move move)
        {
            Assert.InRange(move.Replicas.Count, 1, layout.Membership.PartitionsInFlight);
            var partitions = layout.Partitions
                .Select(partition => Place(partition, move.Replicas.GetValueOrDefault(partition.Name)))
                .ToList();
            layout = layout with { Partitions = partitions, Nodes = [.. layout.Nodes.Select(Measure)] };

            NodeLayout Measure(NodeLayout node)
            {
                var bytes = partitions.Where(partition => partition.IsOn(node.Id)).Sum(partition => partition.Bytes);
                return node with { Disks = [.. node.Disks.Select(disk => disk with { Bytes = bytes })] };
            }
        }

        return layout;
    }

    private static PartitionLayout Place(PartitionLayout partition, IReadOnlyList<int>? replicas) =>
        replicas is null ? partition : partition with { Replicas = replicas, InSync = replicas };

    private static ClusterLayout WithDisk(ClusterLayout layout, int node, long capacity) =>
        layout with { Nodes = [.. Forget(layout, node).Nodes, new(node) { Disks = [new(Bytes: 0, capacity)] }] };

    private static void AssertRefused(INodeChange change, ClusterLayout layout, string reason) =>
        Assert.Contains(reason, string.Join('\n', change.FindObstacles(layout)), StringComparison.Ordinal);

    private static PartitionLayout Partition(int index, params int[] replicas) =>
        new(new("orders", index), replicas, InSync: replicas);

    private static ClusterLayout CreateLayout(int nodes, params PartitionLayout[] partitions)
    {
        var running = Enumerable.Range(1, nodes).Select(id => new NodeLayout(id) { CanBecomeVoter = true });
        return WithVoters(new ClusterLayout([.. running], partitions, new MembershipFacts()), 1, 2, 3);
    }

    private static ClusterLayout WithVoters(ClusterLayout layout, params int[] ids) => layout with
    {
        Membership = layout.Membership with { Voters = [.. ids.Select(id => new VoterFacts(id, $"host{id}:4053"))] },
    };

    private static ClusterLayout Decommission(ClusterLayout layout, int node, int replicas) =>
        layout with { Membership = layout.Membership with { Decommissions = [new(node, replicas)] } };

    private static ClusterLayout Stop(ClusterLayout layout, int id) =>
        layout with { Nodes = [.. Forget(layout, id).Nodes, new(id) { IsFenced = true, Responds = false }] };

    private static ClusterLayout Forget(ClusterLayout layout, int id) =>
        layout with { Nodes = [.. layout.Nodes.Where(node => node.Id != id)] };
}
