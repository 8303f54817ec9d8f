using System.Collections.Immutable;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>Asserts the invariants that every balance plan must satisfy.</summary>
internal sealed class PlanCheck(MetadataImage image, BalanceGoal goal, ImmutableArray<PartitionMove> plan)
{
    private readonly MetadataImage _imageAfterPlan = plan.Aggregate(image, Clusters.ApplyMove);

    private readonly HashSet<int> _eligibleBrokers = [.. image.Brokers.Values
        .Where(
            broker => !broker.Fenced
                && !broker.InControlledShutdown
                && !goal.Leaving.Contains(broker.Id)
                && !goal.Resting.Contains(broker.Id))
        .Select(broker => broker.Id)];

    private readonly HashSet<int> _leaving =
    [
        .. goal.Leaving,
        .. goal.Even
            ? image.AllPartitions()
                .SelectMany(entry => entry.Partition.Replicas)
                .Where(id => !image.Brokers.ContainsKey(id))
            : []
    ];

    public void AssertAll()
    {
        AssertOneMovePerPartition();
        AssertDeterministic();
        AssertReplanningFindsNoMoves();
        Assert.All(plan, AssertValidMove);
        Assert.All(
            image.AllPartitions(), entry => AssertLeavingReplicasAreMoved(entry.Topic, entry.Index, entry.Partition));
        AssertBalanced();
        AssertNoExcessMoves();
    }

    private void AssertOneMovePerPartition() =>
        Assert.Equal(plan.Length, plan.Select(move => (move.TopicId, move.Partition)).Distinct().Count());

    private void AssertDeterministic() =>
        Assert.Equal(plan.Select(FormatMove), BalancePlanner.Plan(image, goal).Select(FormatMove));

    private void AssertReplanningFindsNoMoves() =>
        Assert.Equal([], BalancePlanner.Plan(_imageAfterPlan, goal).Select(FormatMove));

    private void AssertValidMove(PartitionMove move)
    {
        var original = image.FindTopic(move.TopicId)!.Partitions[move.Partition];
        Assert.False(Reassignment.IsInProgress(original), "It was on its way.");
        Assert.False(
            original.Leader == PartitionRegistration.NoLeader || goal.IsHeld(move.TopicId, move.Partition),
            "It was to stay.");
        Assert.Equal(original.Replicas, move.From);
        Assert.Equal((move.From.Length, move.From.Length), (move.To.Length, move.To.Distinct().Count()));
        Assert.NotEqual(move.From, move.To);
        Assert.All(move.To.Except(move.From), id => Assert.Contains(id, _eligibleBrokers));
        Assert.All(
            move.From.Except(move.To),
            id => Assert.True(
                _leaving.Contains(id) || (goal.Even && _eligibleBrokers.Contains(id)),
                $"{id} had no reason to lose a replica."));
        var racks = move.From.Except(move.To).Any(_leaving.Contains) ? MaxRacks(move) : int.MaxValue;
        Assert.True(
            CountRacks(move.To) >= Math.Min(CountRacks(move.From), racks), $"{FormatMove(move)} lies on fewer racks.");
        Assert.True(goal.Even || move.Copies, "Nobody asked for another order.");
    }

    private void AssertLeavingReplicasAreMoved(TopicImage topic, int index, PartitionRegistration original)
    {
        var leavingBefore = original.Replicas.Count(_leaving.Contains);
        var mayMove = !Reassignment.IsInProgress(original)
            && original.Leader != PartitionRegistration.NoLeader
            && !goal.IsHeld(topic.Id, index);
        var isPossible = _eligibleBrokers.Count(id => !original.Replicas.Contains(id)) >= leavingBefore;
        var leavingAfter = _imageAfterPlan.FindTopic(topic.Id)!.Partitions[index].Replicas.Count(_leaving.Contains);
        Assert.Equal(mayMove && isPossible ? 0 : leavingBefore, leavingAfter);
    }

    private void AssertBalanced()
    {
        if (!goal.Even || _eligibleBrokers.Count < 2)
        {
            return;
        }

        var replicaCounts = _eligibleBrokers.ToDictionary(
            id => id, id => _imageAfterPlan.AllPartitions().Count(entry => Target(entry.Partition).Contains(id)));
        var leaderCounts = _eligibleBrokers.ToDictionary(
            id => id, id => _imageAfterPlan.AllPartitions().Count(entry => Target(entry.Partition)[0] == id));
        var replicaTolerance = BalancePlanner.Tolerance(replicaCounts.Values.Sum(), _eligibleBrokers.Count);
        var leaderTolerance = BalancePlanner.Tolerance(leaderCounts.Values.Sum(), _eligibleBrokers.Count);
        foreach (var (topic, index, partition) in _imageAfterPlan.AllPartitions()
            .Where(entry => MayMove(entry.Topic, entry.Index, entry.Partition)))
        {
            foreach (var source in partition.Replicas.Where(_eligibleBrokers.Contains))
            {
                Assert.DoesNotContain(
                    _eligibleBrokers.Except(partition.Replicas),
                    target => replicaCounts[source] - replicaCounts[target] > replicaTolerance
                        && CountRacks(partition.Replicas.Replace(source, target)) >= CountRacks(partition.Replicas));
                Assert.True(
                    source != partition.Replicas[0]
                        || partition.Replicas.Where(_eligibleBrokers.Contains)
                            .All(other => leaderCounts[source] - leaderCounts[other] <= leaderTolerance),
                    $"{topic.Name}-{index}: {source} leads too much.");
            }
        }

        // Without rack constraints or immovable partitions, all replica counts must be within the tolerance.
        if (_leaving.Count == 0
            && image.Brokers.Values.Select(broker => broker.Rack).Distinct().Count() == 1
            && image.AllPartitions()
                .All(entry =>
                    MayMove(entry.Topic, entry.Index, entry.Partition) && entry.Partition.Replicas.Length == 1))
        {
            Assert.True(
                replicaCounts.Values.Max() - replicaCounts.Values.Min() <= replicaTolerance,
                string.Join(' ', replicaCounts));
        }
    }

    /// <summary>
    /// Allows one move per partition on a leaving broker, one per replica above a broker's mean, and a margin for rack
    /// constraints.
    /// </summary>
    private void AssertNoExcessMoves()
    {
        var partitionsToDrain = image.AllPartitions().Count(entry => entry.Partition.Replicas.Any(_leaving.Contains));
        var replicaCounts = _eligibleBrokers.ToDictionary(
            id => id, id => image.AllPartitions().Count(entry => Target(entry.Partition).Contains(id)));
        var mean = _eligibleBrokers.Count == 0 ? 0 : (double)replicaCounts.Values.Sum() / _eligibleBrokers.Count;
        var excessReplicas = goal.Even ? replicaCounts.Values.Sum(count => Math.Max(0, count - mean)) : 0;
        var copies = plan.Count(move => move.Copies);
        Assert.True(
            copies <= partitionsToDrain + (2 * excessReplicas) + _eligibleBrokers.Count,
            $"{copies} moves for {partitionsToDrain} that have to go and {excessReplicas} too many.");
        Assert.True(goal.Even || copies <= partitionsToDrain, $"{copies} moves for {partitionsToDrain}.");
    }

    private bool MayMove(TopicImage topic, int index, PartitionRegistration partition) =>
        !Reassignment.IsInProgress(partition)
        && partition.Leader != PartitionRegistration.NoLeader
        && !goal.IsHeld(topic.Id, index);

    private static ImmutableArray<int> Target(PartitionRegistration partition) =>
        [.. partition.Replicas.Except(partition.RemovingReplicas)];

    private int CountRacks(IEnumerable<int> replicas) =>
        replicas.Where(image.Brokers.ContainsKey).Select(id => image.Brokers[id].Rack).Distinct().Count();

    /// <summary>The maximum number of racks that a partition can span without the leaving brokers.</summary>
    private int MaxRacks(PartitionMove move)
    {
        var staying = move.From.Where(id => !_leaving.Contains(id)).ToList();
        var racks = staying.Where(image.Brokers.ContainsKey).Select(id => image.Brokers[id].Rack);
        var further = _eligibleBrokers.Select(id => image.Brokers[id].Rack).Except(racks).Count();
        return CountRacks(staying) + Math.Min(further, move.From.Length - staying.Count);
    }

    private static string FormatMove(PartitionMove move) =>
        $"{move.Topic}-{move.Partition}: {string.Join(',', move.From)} to {string.Join(',', move.To)}";
}
