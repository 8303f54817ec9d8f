using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// The planner's mutable model of which broker holds which replicas. Brokers are numbered from 0 in the order of their
/// ids.
/// </summary>
/// <remarks>
/// A partition that is being reassigned is counted on its target brokers. It must not move again, so it is not among
/// <see cref="Partitions"/>.
/// </remarks>
internal sealed class ReplicaMap
{
    private readonly ImmutableArray<int> _ids;
    private readonly int[] _racks;
    private readonly BalanceGoal _goal;
    private readonly DiskUsage _usage;

    public ReplicaMap(MetadataImage image, BalanceGoal goal, DiskUsage usage)
    {
        _goal = goal;
        _usage = usage;
        Load = new DiskLoad(image, usage);
        _ids = [.. image.Brokers.Keys.Union(ListReplicaBrokers(image)).Order()];
        var racks = image.Brokers.Values.Select(broker => broker.Rack ?? "")
            .Distinct()
            .Order(StringComparer.Ordinal)
            .ToList();
        _racks = [.. _ids.Select(id =>
            image.Brokers.TryGetValue(id, out var broker)
                ? racks.BinarySearch(broker.Rack ?? "", StringComparer.Ordinal)
                : NoRack)];
        IsLeaving = [.. _ids.Select(id => goal.Leaving.Contains(id) || (goal.Even && !image.Brokers.ContainsKey(id)))];
        Targets = [.. Enumerable.Range(0, _ids.Length).Where(broker => AcceptsReplicas(image, goal, _ids[broker]))];
        IsTarget = [.. Enumerable.Range(0, _ids.Length).Select(Targets.Contains)];
        ReplicaCounts = new int[_ids.Length];
        PreferredLeaderCounts = new int[_ids.Length];
        Partitions = LoadMovablePartitions(image, goal);
    }

    private const int NoRack = -1;

    /// <summary>The disks with the planned moves. It knows brokers by their ids.</summary>
    public DiskLoad Load { get; }

    /// <summary>
    /// Whether each broker must be emptied. When evening out, this includes unregistered brokers, which are not just
    /// down but permanently removed.
    /// </summary>
    public ImmutableArray<bool> IsLeaving { get; }

    /// <summary>The brokers that replicas may move to.</summary>
    public ImmutableArray<int> Targets { get; }

    public ImmutableArray<bool> IsTarget { get; }

    /// <summary>How many replicas each broker holds.</summary>
    public int[] ReplicaCounts { get; }

    /// <summary>For each broker, the number of partitions that have it as their preferred leader.</summary>
    public int[] PreferredLeaderCounts { get; }

    /// <summary>
    /// The partitions that may move, interleaved so that each part of the list holds every topic in proportion to its
    /// size.
    /// </summary>
    public IReadOnlyList<Place> Partitions { get; }

    /// <summary>A partition and the brokers that it has in the plan, the preferred leader first.</summary>
    public sealed class Place(TopicImage topic, int index, int[] replicas, PartitionSize size)
    {
        public int[] Replicas { get; } = replicas;

        public PartitionSize Size => size;

        public Guid TopicId => topic.Id;

        public int Index => index;

        public ulong SortKey { get; } = ComputeSortKey(topic, index);

        public bool HasReplicaOn(int broker) => Array.IndexOf(Replicas, broker) >= 0;

        public ImmutableArray<int> OriginalReplicas => topic.Partitions[index].Replicas;

        public PartitionMove CreateMove(ImmutableArray<int> target) =>
            new(topic.Id, topic.Name, index, OriginalReplicas, target);

        public (string, int) Name => (topic.Name, index);

        /// <summary>
        /// Spreads a topic's partitions evenly over the 64-bit range, wrapping around. Each topic starts at a hash of
        /// its id, so sorting by this key interleaves the topics.
        /// </summary>
        private static ulong ComputeSortKey(TopicImage topic, int index)
        {
            Span<byte> id = stackalloc byte[16];
            topic.Id.TryWriteBytes(id);
            const ulong fibonacciHashMultiplier = 0x9E3779B97F4A7C15;
            var start = (BitConverter.ToUInt64(id) ^ BitConverter.ToUInt64(id[8..])) * fibonacciHashMultiplier;
            var spacing = (UInt128.One << 64) / (ulong)topic.Partitions.Length;
            return start + (ulong)(spacing * (ulong)index);
        }
    }

    public int IdOf(int broker) => _ids[broker];

    public int IndexOf(int id) => _ids.BinarySearch(id);

    public bool IsMeasured(int broker) => _usage.IsMeasured(_ids[broker]);

    public IReadOnlyList<MeasuredDisk> DisksOf(int broker) => _usage.DisksOf(_ids[broker]);

    public long GetAssignedBytes(int broker) => Load.GetAssignedBytes(_ids[broker]);

    public bool Fits(Place partition, int broker, double fill) => Load.Fits(partition.Size, _ids[broker], fill);

    /// <summary>Whether a replica may move for the sake of balance.</summary>
    public bool MayMove(Place partition, int source, int target) =>
        partition.HasReplicaOn(source)
        && !partition.HasReplicaOn(target)
        && KeepsRackSpread(partition.Replicas, source, target)
        && Fits(partition, target, DiskLoad.TargetFill)
        && !_goal.HasLeft(partition.TopicId, partition.Index, _ids[target]);

    /// <summary>The movable partitions of each broker; null for a broker that is no target.</summary>
    public List<Place>[] ListPartitionsByTarget()
    {
        var lists = new List<Place>[_ids.Length];
        foreach (var broker in Targets)
        {
            lists[broker] = [];
        }

        foreach (var partition in Partitions)
        {
            foreach (var broker in partition.Replicas)
            {
                lists[broker]?.Add(partition);
            }
        }

        return lists;
    }

    /// <summary>Counts the distinct racks of the replicas.</summary>
    public int CountRacks(ReadOnlySpan<int> replicas)
    {
        var rackCount = 0;
        for (var at = 0; at < replicas.Length; at++)
        {
            if (_racks[replicas[at]] != NoRack && !IsOnRackOf(replicas[..at], replicas[at]))
            {
                rackCount++;
            }
        }

        return rackCount;
    }

    public bool IsOnRackOf(ReadOnlySpan<int> replicas, int broker)
    {
        foreach (var replica in replicas)
        {
            if (_racks[replica] == _racks[broker])
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Moves a replica to another broker, which takes its position in the replica list.</summary>
    public void MoveReplica(Place partition, int source, int target)
    {
        var position = Array.IndexOf(partition.Replicas, source);
        partition.Replicas[position] = target;
        ReplicaCounts[source]--;
        ReplicaCounts[target]++;
        Load.Remove(partition.Size, _ids[source]);
        Load.Add(partition.Size, _ids[target]);
        if (position == 0)
        {
            PreferredLeaderCounts[source]--;
            PreferredLeaderCounts[target]++;
        }
    }

    /// <summary>Makes the replica at a position the preferred leader.</summary>
    public void MakePreferredLeader(Place partition, int position)
    {
        var replicas = partition.Replicas;
        var before = replicas[0];
        var next = replicas[position];
        Array.Copy(replicas, 0, replicas, 1, position);
        replicas[0] = next;
        PreferredLeaderCounts[before]--;
        PreferredLeaderCounts[next]++;
    }

    /// <summary>
    /// The changed partitions: first those that move off a filling disk, then off a leaving broker, and last those
    /// whose replicas are only reordered.
    /// </summary>
    public ImmutableArray<PartitionMove> ListMoves()
    {
        var changed = Partitions
            .Select(place => place.CreateMove([.. place.Replicas.Select(broker => _ids[broker])]))
            .Where(move => !move.To.AsSpan().SequenceEqual(move.From.AsSpan()));
        return [.. changed.OrderBy(RankByUrgency)];
    }

    private bool KeepsRackSpread(ReadOnlySpan<int> replicas, int source, int target)
    {
        Span<int> after = stackalloc int[replicas.Length];
        replicas.Replace(after, source, target);
        return CountRacks(after) >= CountRacks(replicas);
    }

    private int RankByUrgency(PartitionMove move)
    {
        if (!move.Copies)
        {
            return 3;
        }

        if (move.From.Except(move.To).Any(_goal.Filling.Contains))
        {
            return 0;
        }

        var drainsLeavingBroker = move.From.Any(id => IsLeaving[IndexOf(id)]);
        return drainsLeavingBroker ? 1 : 2;
    }

    private static IEnumerable<int> ListReplicaBrokers(MetadataImage image) =>
        image.TopicsById.Values.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.Replicas);

    private static bool AcceptsReplicas(MetadataImage image, BalanceGoal goal, int id) =>
        image.Brokers.TryGetValue(id, out var broker)
            && PartitionAssignment.AcceptsReplicas(image, broker)
            && !goal.Leaving.Contains(id)
            && !goal.Resting.Contains(id);

    private bool IsLeaderSilent(MetadataImage image, PartitionRegistration partition) =>
        image.Brokers.ContainsKey(partition.Leader) && !_usage.IsMeasured(partition.Leader);

    private List<Place> LoadMovablePartitions(MetadataImage image, BalanceGoal goal)
    {
        var places = new List<Place>();
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = topic.Partitions[index];
                var target = Reassignment.GetTarget(partition);
                var replicas = new int[target.Length];
                for (var at = 0; at < replicas.Length; at++)
                {
                    replicas[at] = _ids.BinarySearch(target[at]);
                    ReplicaCounts[replicas[at]]++;
                }

                PreferredLeaderCounts[replicas[0]]++;
                // A partition without a leader cannot move: new replicas copy from the leader. Nor can one whose
                // leader has not reported its size.
                if (!Reassignment.IsInProgress(partition)
                    && partition.Leader != PartitionRegistration.NoLeader
                    && !IsLeaderSilent(image, partition)
                    && !goal.IsHeld(topic.Id, index))
                {
                    places.Add(new Place(topic, index, replicas, _usage.SizeOf(topic.Id, index)));
                }
            }
        }

        places.Sort(
            (left, right) =>
                left.SortKey == right.SortKey
                    ? left.Name.CompareTo(right.Name)
                    : left.SortKey.CompareTo(right.SortKey));
        return places;
    }
}
