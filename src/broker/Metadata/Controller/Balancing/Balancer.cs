using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Empties decommissioned brokers and evens out the others after a broker has joined, a few partitions at a time. No
/// I/O, no clock of its own.
/// </summary>
/// <remarks>
/// Lives as long as one controller, and remembers the moves that this controller started. A plan is kept until all its
/// moves have started or the brokers change. Each move is checked again before it starts.
/// </remarks>
/// <param name="clock">A monotonic clock with any origin.</param>
/// <param name="log">Receives messages for the operator, one sentence each.</param>
public sealed class Balancer(Func<TimeSpan> clock, Action<string> log)
{
    /// <summary>
    /// The pause after an empty plan, because an obstacle seldom disappears at once. A broker that joins, leaves or is
    /// decommissioned ends the pause.
    /// </summary>
    private static readonly TimeSpan PlanPause = TimeSpan.FromSeconds(10);

    /// <summary>The most leaders and replica orders that change in one round.</summary>
    private const int MaxReordered = 500;

    private readonly BrokerUptimes _uptimes = new();
    private readonly BalancerMoves _ownMoves = new();
    private readonly Dictionary<int, string> _reported = [];
    private readonly Queue<PartitionMove> _planned = new();
    private string _membership = "";
    private string _situation = "";
    private string _waitsFor = "";
    private TimeSpan _nextPlan;
    private string? _balancedMembership;

    /// <summary>The changes that are due now, as the records of one decision.</summary>
    /// <param name="image">The controller's latest image, including its decisions of earlier rounds.</param>
    public IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var now = clock();
        _uptimes.TrackPresence(image, now);
        var progress = DecommissionProgress.Of(image);
        var changes = context.Changes(image, _ => true);
        var (records, notes) = _ownMoves.ReconcileMoves(image, changes, now);
        foreach (var note in notes.Concat(ReportProgress(progress)))
        {
            log(note);
        }

        var leaving = progress.Select(broker => broker.BrokerId).ToImmutableSortedSet();
        if (records.Count == 0 && !leaving.IsEmpty)
        {
            records = LeaderDrain.MoveLeadersAway(image, context, leaving, MaxReordered);
        }

        return records.Count == 0
            ? StartPlannedMoves(image, changes, UpdateGoal(image, leaving, now), progress, now)
            : records;
    }

    /// <summary>
    /// Evens out only when all brokers have been present for a while, and only once per change of brokers. Neither a
    /// broker that is down nor a new topic should cause a move.
    /// </summary>
    private BalanceGoal UpdateGoal(MetadataImage image, ImmutableSortedSet<int> leaving, TimeSpan now)
    {
        var settled = _uptimes.GetBrokersPresentSince(now - BalancerSettings.Settle(image));
        var staying = image.Brokers.Keys.Where(id => !leaving.Contains(id)).ToList();
        _membership = string.Join(' ',
            staying.Select(
                id => $"{id}@{settled.GetValueOrDefault(id, -1)}{(image.Brokers[id].IsCordoned ? " cordoned" : "")}"));
        var isEnabled = BalancerSettings.IsEnabled(image);
        if (!isEnabled)
        {
            _balancedMembership = null;
        }

        var isDue = isEnabled && _balancedMembership != _membership;
        ImmutableSortedSet<int> resting = [.. staying.Where(id => !settled.ContainsKey(id))];
        ReportWaiting(isDue ? string.Join(',', resting) : "");
        var goal = new BalanceGoal(leaving, isDue && resting.IsEmpty) { Resting = resting, IsHeld = _ownMoves.IsHeld };
        var situation = $"{_membership} without {string.Join(' ', leaving)}, {goal.Even}";
        if (_situation != situation)
        {
            _situation = situation;
            _nextPlan = now;
            _planned.Clear();
        }

        return goal;
    }

    private List<IMessage> StartPlannedMoves(
        MetadataImage image,
        PartitionChanges changes,
        BalanceGoal goal,
        ImmutableArray<DecommissionProgress> progress,
        TimeSpan now)
    {
        if (!goal.Even && progress.All(broker => broker.IsEmpty))
        {
            return [];
        }

        if (_planned.Count == 0 && now >= _nextPlan)
        {
            PlanMoves(image, goal, now);
        }

        var records = new List<IMessage>();
        var freeSlots = _planned.Count == 0
            ? 0
            : BalancerSettings.PartitionsInFlight(image) - CountRunningReassignments(image);
        while (freeSlots > 0 && records.Count < MaxReordered && _planned.TryDequeue(out var move))
        {
            if (TryStartMove(image, changes, goal, move) is { } record)
            {
                records.Add(record);
                if (move.Copies)
                {
                    freeSlots--;
                }
            }
        }

        return records;
    }

    private void PlanMoves(MetadataImage image, BalanceGoal goal, TimeSpan now)
    {
        var plan = BalancePlanner.Plan(image, goal);
        foreach (var move in plan)
        {
            _planned.Enqueue(move);
        }

        if (plan.IsEmpty)
        {
            _nextPlan = now + PlanPause;
            if (goal.Even)
            {
                _balancedMembership = _membership;
            }
        }
    }

    /// <returns>Null if the partition has changed since the move was planned.</returns>
    private PartitionChangeRecord? TryStartMove(
        MetadataImage image, PartitionChanges changes, BalanceGoal goal, PartitionMove move)
    {
        if (image.FindTopic(move.TopicId) is not { } topic || topic.Find(move.Partition) is not { } partition)
        {
            return null;
        }

        var isAsPlanned = partition.Replicas.SequenceEqual(move.From) && !Reassignment.IsInProgress(partition);
        if (!isAsPlanned
            || partition.Leader == PartitionRegistration.NoLeader
            || goal.IsHeld(move.TopicId, move.Partition))
        {
            return null;
        }

        var begun = Reassignment.Begin(partition, move.To);
        var record = changes.ChangePartition(topic, move.Partition, partition, begun);
        if (record is not null && move.Copies)
        {
            _ownMoves.Add(move, begun);
        }

        return record;
    }

    /// <summary>
    /// Counts the running reassignments, including an operator's, because they share the network. A reassignment that
    /// waits for an absent broker uses no network and may wait forever. It counts only if this controller started it,
    /// because the controller cancels its own in time.
    /// </summary>
    private int CountRunningReassignments(MetadataImage image)
    {
        var count = 0;
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var adding = topic.Partitions[index].AddingReplicas;
                if (adding.IsEmpty)
                {
                    continue;
                }

                var isCopying = adding.All(id => image.Brokers.TryGetValue(id, out var broker) && !broker.Fenced);
                if (isCopying || _ownMoves.Has(topic.Id, index))
                {
                    count++;
                }
            }
        }

        return count;
    }

    private void ReportWaiting(string brokers)
    {
        if (_waitsFor != brokers && brokers.Length > 0)
        {
            log($"Evening out waits until the brokers {brokers} have been there for a while");
        }

        _waitsFor = brokers;
    }

    /// <summary>Reports each decommissioned broker's state once, and again when it changes.</summary>
    private IEnumerable<string> ReportProgress(ImmutableArray<DecommissionProgress> progress)
    {
        foreach (var id in _reported.Keys.Where(id => progress.All(broker => broker.BrokerId != id)).ToList())
        {
            _reported.Remove(id);
            yield return $"Broker {id} is not to be emptied any more";
        }

        foreach (var broker in progress)
        {
            var (state, sentence) = broker switch
            {
                { IsEmpty: true } =>
                    ("empty",
                        $"Broker {broker.BrokerId} holds no replica any more: it can be stopped and unregistered"),
                { IsStuck: true } =>
                    ("stuck",
                        $"Broker {broker.BrokerId} cannot be emptied of its last {broker.Replicas} replicas: {string.Join("; ", broker.Reasons)}"),
                _ => ("leaving", $"Broker {broker.BrokerId} is to be emptied, of {broker.Replicas} replicas"),
            };
            if (_reported.GetValueOrDefault(broker.BrokerId) != state)
            {
                _reported[broker.BrokerId] = state;
                yield return sentence;
            }
        }
    }
}
