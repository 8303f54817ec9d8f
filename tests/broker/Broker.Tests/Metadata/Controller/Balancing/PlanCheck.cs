using System.Collections.Immutable;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>What is true of every plan, whatever the cluster.</summary>
internal sealed class PlanCheck(MetadataImage image, BalanceGoal goal, ImmutableArray<PartitionMove> plan)
{
    private readonly MetadataImage _after = plan.Aggregate(image, Clusters.After);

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
            ? image.All().SelectMany(entry => entry.Partition.Replicas).Where(id => !image.Brokers.ContainsKey(id))
            : []
    ];

    public void All()
    {
        AssertOneMovePerPartition();
        AssertDeterministic();
        NothingIsLeftToPlan();
        Assert.All(plan, AssertValidMove);
        Assert.All(image.All(), entry => AssertLeavingReplicasAreMoved(entry.Topic, entry.Index, entry.Partition));
        AssertBalanced();
        NotMoreMovesThanNeeded();
    }

    private void AssertOneMovePerPartition() =>
        Assert.Equal(plan.Length, plan.Select(move => (move.TopicId, move.Partition)).Distinct().Count());

    private void AssertDeterministic() =>
        Assert.Equal(plan.Select(FormatMove), BalancePlanner.Plan(image, goal).Select(FormatMove));

    private void NothingIsLeftToPlan() => Assert.Equal([], BalancePlanner.Plan(_after, goal).Select(FormatMove));

    private void AssertValidMove(PartitionMove move)
    {
        var was = image.FindTopic(move.TopicId)!.Partitions[move.Partition];
        Assert.False(Reassignment.IsInProgress(was), "It was on its way.");
        Assert.False(
            was.Leader == PartitionRegistration.NoLeader || goal.IsHeld(move.TopicId, move.Partition),
            "It was to stay.");
        Assert.Equal(was.Replicas, move.From);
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

    private void AssertLeavingReplicasAreMoved(TopicImage topic, int index, PartitionRegistration was)
    {
        var going = was.Replicas.Count(_leaving.Contains);
        var mayMove = !Reassignment.IsInProgress(was)
            && was.Leader != PartitionRegistration.NoLeader
            && !goal.IsHeld(topic.Id, index);
        var isPossible = _eligibleBrokers.Count(id => !was.Replicas.Contains(id)) >= going;
        var now = _after.FindTopic(topic.Id)!.Partitions[index].Replicas.Count(_leaving.Contains);
        Assert.Equal(mayMove && isPossible ? 0 : going, now);
    }

    private void AssertBalanced()
    {
        if (!goal.Even || _eligibleBrokers.Count < 2)
        {
            return;
        }

        var held = _eligibleBrokers.ToDictionary(
            id => id, id => _after.All().Count(entry => Target(entry.Partition).Contains(id)));
        var preferred = _eligibleBrokers.ToDictionary(
            id => id, id => _after.All().Count(entry => Target(entry.Partition)[0] == id));
        var replicas = BalancePlanner.Tolerance(held.Values.Sum(), _eligibleBrokers.Count);
        var leaders = BalancePlanner.Tolerance(preferred.Values.Sum(), _eligibleBrokers.Count);
        foreach (var (topic, index, partition) in _after.All()
            .Where(entry => MayMove(entry.Topic, entry.Index, entry.Partition)))
        {
            foreach (var source in partition.Replicas.Where(_eligibleBrokers.Contains))
            {
                Assert.DoesNotContain(
                    _eligibleBrokers.Except(partition.Replicas), target => held[source] - held[target] > replicas
                        && CountRacks(partition.Replicas.Replace(source, target)) >= CountRacks(partition.Replicas));
                Assert.True(
                    source != partition.Replicas[0]
                        || partition.Replicas.Where(_eligibleBrokers.Contains)
                            .All(other => preferred[source] - preferred[other] <= leaders),
                    $"{topic.Name}-{index}: {source} leads too much.");
            }
        }

        // Where racks and partitions that stay do not stand in the way, all of them are even.
        if (_leaving.Count == 0
            && image.Brokers.Values.Select(broker => broker.Rack).Distinct().Count() == 1
            && image.All()
                .All(entry =>
                    MayMove(entry.Topic, entry.Index, entry.Partition) && entry.Partition.Replicas.Length == 1))
        {
            Assert.True(held.Values.Max() - held.Values.Min() <= replicas, string.Join(' ', held));
        }
    }

    /// <summary>
    /// Each replica that has to go, and each that a broker has above the mean, costs a move; beside them no more than
    /// racks may cost.
    /// </summary>
    private void NotMoreMovesThanNeeded()
    {
        var going = image.All().Count(entry => entry.Partition.Replicas.Any(_leaving.Contains));
        var held = _eligibleBrokers.ToDictionary(
            id => id, id => image.All().Count(entry => Target(entry.Partition).Contains(id)));
        var mean = _eligibleBrokers.Count == 0 ? 0 : (double)held.Values.Sum() / _eligibleBrokers.Count;
        var above = goal.Even ? held.Values.Sum(count => Math.Max(0, count - mean)) : 0;
        var copies = plan.Count(move => move.Copies);
        Assert.True(
            copies <= going + (2 * above) + _eligibleBrokers.Count,
            $"{copies} moves for {going} that have to go and {above} too many.");
        Assert.True(goal.Even || copies <= going, $"{copies} moves for {going}.");
    }

    private bool MayMove(TopicImage topic, int index, PartitionRegistration partition) =>
        !Reassignment.IsInProgress(partition)
        && partition.Leader != PartitionRegistration.NoLeader
        && !goal.IsHeld(topic.Id, index);

    private static ImmutableArray<int> Target(PartitionRegistration partition) =>
        [.. partition.Replicas.Except(partition.RemovingReplicas)];

    private int CountRacks(IEnumerable<int> replicas) =>
        replicas.Where(image.Brokers.ContainsKey).Select(id => image.Brokers[id].Rack).Distinct().Count();

    /// <summary>The most racks that a partition can lie on when what has to go is gone.</summary>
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
