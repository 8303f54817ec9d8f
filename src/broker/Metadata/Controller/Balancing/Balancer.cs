using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Adds the replicas that topics lack, empties decommissioned brokers, relieves disks that fill, and evens out the
/// brokers after one has joined, a few partitions at a time. It never waits, and has no clock of its own.
/// </summary>
/// <remarks>
/// Lives as long as one controller; its moves are in the metadata. A plan is kept until all its moves have started or
/// the brokers change. Each move is checked again before it starts.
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
    private readonly BalancerMoves _ownMoves = new(log);
    private readonly DiskUsageSampler _sampler = new(log);
    private readonly BalancerReports _reports = new(log);
    private readonly Queue<PartitionMove> _plannedMoves = new();
    private string _membershipKey = "";
    private string _planInputsKey = "";
    private TimeSpan _nextPlanAt;
    private string? _lastBalancedMembershipKey;

    /// <summary>The changes that are due now, as the records of one decision.</summary>
    /// <param name="image">The controller's latest image, including the changes of earlier calls.</param>
    public IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var now = clock();
        _uptimes.TrackPresence(image, now);
        var progress = DecommissionProgress.Of(image);
        _reports.ReportProgress(progress);
        var removals = _ownMoves.Load(image, now).Take(MaxChangesPerCall);
        return [.. removals, .. ChangePartitions(image, context, progress, now)];
    }

    /// <summary>Takes the first step that is due: cancels moves, hands over leaders, or starts moves.</summary>
    private List<IMessage> ChangePartitions(
        MetadataImage image, ControllerContext context, ImmutableArray<DecommissionProgress> progress, TimeSpan now)
    {
        var isDraining = progress.Any(broker => !broker.IsEmpty);
        var growth = new GrowthPlanner(image, context);
        var needsUsage = isDraining || growth.IsDue || BalancerSettings.IsEnabled(image) || _ownMoves.AreRunning;
        var usage = needsUsage ? _sampler.Sample(image, context, now) : null;
        var load = new Lazy<DiskLoad>(() => new DiskLoad(image, usage!));
        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var records = _ownMoves.CancelStuckMoves(
            image, changes, id => usage is not null && load.Value.IsOverbooked(id), now);
        var leaving = progress.Select(broker => broker.BrokerId).ToImmutableSortedSet();
        if (records.Count == 0 && !leaving.IsEmpty)
        {
            records = LeaderDrain.MoveLeadersAway(image, context, leaving, MaxChangesPerCall);
        }

        if (records.Count == 0 && growth.IsDue && usage is not null)
        {
            var moves = growth.PlanMoves(
                (topic, index, broker) => load.Value.Fits(usage.SizeOf(topic, index), broker, DiskLoad.TargetFill));
            records = StartMoves(image, changes, moves, usage, load);
        }

        if (records.Count > 0)
        {
            return records;
        }

        var goal = UpdateGoal(image, leaving, usage, now);
        if (!isDraining && !goal.Even && goal.Filling.IsEmpty)
        {
            return [.. BalancerRecords.WriteUnplaced(image, ImmutableDictionary<int, int>.Empty)];
        }

        if (usage is null)
        {
            return [];
        }

        if (_plannedMoves.Count == 0 && now >= _nextPlanAt)
        {
            records.AddRange(PlanMoves(image, goal, usage, now));
        }

        if (_plannedMoves.Count > 0)
        {
            records.AddRange(StartMoves(image, changes, DequeuePlannedMoves(), usage, load));
        }

        return records;
    }

    /// <summary>
    /// Computes the goal, and discards the plan if its inputs have changed. Brokers are evened out only after all have
    /// been up for the settle time, and only once per membership change, so that neither an outage nor a new topic
    /// causes moves.
    /// </summary>
    private BalanceGoal UpdateGoal(MetadataImage image, ImmutableSortedSet<int> leaving, DiskUsage? usage, TimeSpan now)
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
        _reports.ReportWaiting(isDue ? string.Join(',', unsettled) : "");
        var isReady = unsettled.IsEmpty && usage is not null && staying.TrueForAll(usage.IsMeasured);
        var goal = new BalanceGoal(leaving, isDue && isReady)
        {
            Resting = unsettled,
            IsHeld = _ownMoves.IsHeld,
            HasLeft = _ownMoves.HasLeft,
            Filling = isEnabled && usage is not null ? FindFillingBrokers(staying, usage, now) : [],
        };
        var planInputsKey = $"{_membershipKey} without {string.Join(' ', leaving)}, {goal.Even}, "
            + $"filling {string.Join(' ', goal.Filling)}, measured {string.Join(' ', usage?.MeasuredBrokers ?? [])}";
        if (_planInputsKey != planInputsKey)
        {
            _planInputsKey = planInputsKey;
            _nextPlanAt = now;
            _plannedMoves.Clear();
        }

        return goal;
    }

    /// <summary>
    /// Leaves out a broker that has just lost a replica, because files that await deletion make its disk seem smaller.
    /// </summary>
    private ImmutableSortedSet<int> FindFillingBrokers(List<int> brokers, DiskUsage usage, TimeSpan now) =>
    [
        .. brokers.Where(id => usage.DisksOf(id).Any(disk => disk.Bytes > disk.BytesAt(DiskLoad.ReliefFill)))
            .Where(id => !_ownMoves.MayBeDeleting(id, now)),
    ];

    /// <returns>The records that tell all nodes which replicas have found no room.</returns>
    private IEnumerable<IMessage> PlanMoves(MetadataImage image, BalanceGoal goal, DiskUsage usage, TimeSpan now)
    {
        var plan = BalancePlanner.Plan(image, goal, usage);
        foreach (var move in plan.Moves)
        {
            _plannedMoves.Enqueue(move);
        }

        if (plan.Moves.IsEmpty)
        {
            _nextPlanAt = now + PlanPause;
            // Running moves may free room, and the replicas of an unregistered broker must not be given up.
            if (goal.Even && !_ownMoves.AreRunning && plan.UnplacedByBroker.Count == 0)
            {
                _lastBalancedMembershipKey = _membershipKey;
            }
        }

        _reports.ReportLackOfRoom(image, plan);
        return BalancerRecords.WriteUnplaced(image, plan.UnplacedByBroker);
    }

    private IEnumerable<PartitionMove> DequeuePlannedMoves()
    {
        while (_plannedMoves.TryDequeue(out var move))
        {
            yield return move;
        }
    }

    /// <param name="moves">Read only as far as moves can start.</param>
    private List<IMessage> StartMoves(
        MetadataImage image,
        PartitionChanges changes,
        IEnumerable<PartitionMove> moves,
        DiskUsage usage,
        Lazy<DiskLoad> load)
    {
        var records = new List<IMessage>();
        var freeSlots = BalancerSettings.PartitionsInFlight(image) - CountRunningReassignments(image);
        using var remaining = moves.GetEnumerator();
        while (freeSlots > 0 && records.Count < MaxChangesPerCall && remaining.MoveNext())
        {
            var move = remaining.Current;
            var size = usage.SizeOf(move.TopicId, move.Partition);
            if (CreateStartRecord(image, changes, move) is not { } record
                || !TryBookRoom(image, load.Value, move, size))
            {
                continue;
            }

            records.Add(record);
            if (move.Copies)
            {
                records.Add(_ownMoves.RecordStart(image, move));
                freeSlots--;
            }
        }

        return records;
    }

    /// <returns>Null if the partition has changed since the move was planned.</returns>
    private PartitionChangeRecord? CreateStartRecord(MetadataImage image, PartitionChanges changes, PartitionMove move)
    {
        if (image.FindTopic(move.TopicId) is not { } topic || topic.Find(move.Partition) is not { } partition)
        {
            return null;
        }

        var isAsPlanned = partition.Replicas.SequenceEqual(move.From) && !Reassignment.IsInProgress(partition);
        if (!isAsPlanned
            || partition.Leader == PartitionRegistration.NoLeader
            || _ownMoves.IsHeld(move.TopicId, move.Partition))
        {
            return null;
        }

        return changes.ChangePartition(topic, move.Partition, partition, Reassignment.Begin(partition, move.To));
    }

    /// <returns>False if the partition or a new broker's other logs have grown too much since the plan.</returns>
    private static bool TryBookRoom(MetadataImage image, DiskLoad load, PartitionMove move, PartitionSize size)
    {
        var isDrain = move.From.Any(id => BalancerSettings.IsGoneOrLeaving(image, id));
        var fill = isDrain ? DiskLoad.MaxFill : DiskLoad.TargetFill;
        var newBrokers = move.To.Except(move.From).ToList();
        if (!newBrokers.TrueForAll(id => load.Fits(size, id, fill)))
        {
            return false;
        }

        newBrokers.ForEach(id => load.Add(size, id));
        return true;
    }

    /// <summary>
    /// Counts the running reassignments, including an operator's, because they share the network. A reassignment that
    /// waits for an absent broker uses no network and may wait forever, so it is not counted. The exception is a move
    /// that the balancer started, because the balancer cancels such a move after a timeout.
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
                if (isCopying || _ownMoves.IsRunning(topic.Id, index))
                {
                    count++;
                }
            }
        }

        return count;
    }
}
