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
    /// The pause after a plan without moves, because whatever blocks the moves is unlikely to clear immediately. The
    /// pause ends early when a broker joins, leaves or is decommissioned.
    /// </summary>
    private static readonly TimeSpan PlanPause = TimeSpan.FromSeconds(10);

    /// <summary>The maximum number of partition changes in one call of <see cref="Reconcile"/>.</summary>
    private const int MaxChangesPerCall = 500;

    private readonly BrokerUptimes _uptimes = new();
    private readonly BalancerMoves _ownMoves = new();
    private readonly Dictionary<int, string> _reportedStateByBroker = [];
    private readonly Queue<PartitionMove> _plannedMoves = new();
    private string _membershipKey = "";
    private string _planInputsKey = "";
    private string _reportedUnsettledBrokers = "";
    private TimeSpan _nextPlanAt;
    private string? _lastBalancedMembershipKey;

    /// <summary>The changes that are due now, as the records of one decision.</summary>
    /// <param name="image">The controller's latest image, including the changes of earlier calls.</param>
    public IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var now = clock();
        _uptimes.TrackPresence(image, now);
        var progress = DecommissionProgress.Of(image);
        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var (records, notes) = _ownMoves.ReconcileMoves(image, changes, now);
        foreach (var note in notes.Concat(ReportProgress(progress)))
        {
            log(note);
        }

        var leaving = progress.Select(broker => broker.BrokerId).ToImmutableSortedSet();
        if (records.Count == 0 && !leaving.IsEmpty)
        {
            records = LeaderDrain.MoveLeadersAway(image, context, leaving, MaxChangesPerCall);
        }

        return records.Count == 0
            ? StartPlannedMoves(image, changes, UpdateGoal(image, leaving, now), progress, now)
            : records;
    }

    /// <summary>
    /// Computes the goal, and discards the plan if its inputs have changed. Brokers are evened out only after all have
    /// been up for the settle time, and only once per membership change, so that neither an outage nor a new topic
    /// causes moves.
    /// </summary>
    private BalanceGoal UpdateGoal(MetadataImage image, ImmutableSortedSet<int> leaving, TimeSpan now)
    {
        var settled = _uptimes.GetBrokersPresentSince(now - BalancerSettings.Settle(image));
        var staying = image.Brokers.Keys.Where(id => !leaving.Contains(id)).ToList();
        // This key changes whenever a broker joins, leaves, restarts, settles or is cordoned.
        _membershipKey = string.Join(' ',
            staying.Select(
                id => $"{id}@{settled.GetValueOrDefault(id, -1)}{(image.Brokers[id].IsCordoned ? " cordoned" : "")}"));
        var isEnabled = BalancerSettings.IsEnabled(image);
        if (!isEnabled)
        {
            _lastBalancedMembershipKey = null;
        }

        var isDue = isEnabled && _lastBalancedMembershipKey != _membershipKey;
        ImmutableSortedSet<int> unsettled = [.. staying.Where(id => !settled.ContainsKey(id))];
        ReportWaiting(isDue ? string.Join(',', unsettled) : "");
        var goal = new BalanceGoal(leaving, isDue && unsettled.IsEmpty)
        {
            Resting = unsettled,
            IsHeld = _ownMoves.IsHeld,
        };
        var planInputsKey = $"{_membershipKey} without {string.Join(' ', leaving)}, {goal.Even}";
        if (_planInputsKey != planInputsKey)
        {
            _planInputsKey = planInputsKey;
            _nextPlanAt = now;
            _plannedMoves.Clear();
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

        if (_plannedMoves.Count == 0 && now >= _nextPlanAt)
        {
            PlanMoves(image, goal, now);
        }

        var records = new List<IMessage>();
        var freeSlots = _plannedMoves.Count == 0
            ? 0
            : BalancerSettings.PartitionsInFlight(image) - CountRunningReassignments(image);
        while (freeSlots > 0 && records.Count < MaxChangesPerCall && _plannedMoves.TryDequeue(out var move))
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
            _plannedMoves.Enqueue(move);
        }

        if (plan.IsEmpty)
        {
            _nextPlanAt = now + PlanPause;
            if (goal.Even)
            {
                _lastBalancedMembershipKey = _membershipKey;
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

        var reassigning = Reassignment.Begin(partition, move.To);
        var record = changes.ChangePartition(topic, move.Partition, partition, reassigning);
        if (record is not null && move.Copies)
        {
            _ownMoves.Add(move, reassigning);
        }

        return record;
    }

    /// <summary>
    /// Counts the running reassignments, including an operator's, because they share the network. A reassignment that
    /// waits for an absent broker uses no network and may wait forever, so it is not counted. The exception is a move
    /// that this balancer started, because the balancer cancels such a move after a timeout.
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
        if (_reportedUnsettledBrokers != brokers && brokers.Length > 0)
        {
            log($"Evening out waits until the brokers {brokers} have been there for a while");
        }

        _reportedUnsettledBrokers = brokers;
    }

    /// <summary>Reports each decommissioned broker's state once, and again when it changes.</summary>
    private IEnumerable<string> ReportProgress(ImmutableArray<DecommissionProgress> progress)
    {
        foreach (var id in _reportedStateByBroker.Keys.Where(id => progress.All(broker => broker.BrokerId != id))
            .ToList())
        {
            _reportedStateByBroker.Remove(id);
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
            if (_reportedStateByBroker.GetValueOrDefault(broker.BrokerId) != state)
            {
                _reportedStateByBroker[broker.BrokerId] = state;
                yield return sentence;
            }
        }
    }
}
