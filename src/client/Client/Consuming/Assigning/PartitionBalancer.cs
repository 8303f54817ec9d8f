namespace Milena.Client;

/// <summary>One partition, or several with the same number that must go to one member.</summary>
/// <param name="Owner">The index of the member that should keep it; -1 for none.</param>
/// <param name="ReplicaRacks">For each of its partitions, the racks that hold a replica.</param>
internal readonly record struct AssignmentUnit(
    string Topic, int Owner, IReadOnlyList<IReadOnlySet<string>> ReplicaRacks);

/// <summary>
/// Finds the best assignment by three goals, in this order: the most even partition counts that the subscriptions allow
/// (KIP-54), the fewest partitions that are read from another rack (KIP-881), and the fewest partitions that leave
/// their owner.
/// </summary>
/// <remarks>
/// <para>
/// Members with the same topics and rack form a cohort. Units (see <see cref="AssignmentUnit"/>) with the same
/// subscribers and racks form a pool. A member's load is its number of units. The problem is split into independent
/// subproblems, called tiers, until the loads in each differ by at most one. Each is then solved as a min-cost flow.
/// </para>
/// <para>
/// The flow networks connect pools to cohorts instead of partitions to members. For a typical group, the running time
/// is therefore linear in the number of members plus partitions.
/// </para>
/// </remarks>
internal sealed class PartitionBalancer
{
    private readonly IReadOnlyList<AssignmentUnit> _units;
    private readonly Cohort[] _cohortByMember;
    private readonly int[] _assignees;

    private PartitionBalancer(IReadOnlyList<AssignmentUnit> units, int members)
    {
        _units = units;
        _cohortByMember = new Cohort[members];
        _assignees = new int[units.Count];
    }

    /// <param name="units">
    /// The units to assign. Each must have a subscriber. Adjacent units go to different members if the goals allow it.
    /// </param>
    /// <returns>For each unit, the index of its member.</returns>
    public static int[] Balance(IReadOnlyList<MemberSubscription> members, IReadOnlyList<AssignmentUnit> units)
    {
        // A member in a rack without replicas is equally far from all partitions, so it counts as a member without a
        // rack.
        var memberRacks = members.Select(member => member.Rack).OfType<string>();
        var replicaRacks = units.SelectMany(unit => unit.ReplicaRacks).SelectMany(replicas => replicas);
        var racks = replicaRacks.Intersect(memberRacks).Where(rack => rack.Length > 0).ToList();

        var balancer = new PartitionBalancer(units, members.Count);
        var cohorts = balancer.GroupMembersIntoCohorts(members, racks);
        var pools = balancer.GroupUnitsIntoPools(cohorts, racks);
        var tiers = new Stack<Tier>([new Tier(cohorts, pools, MinLoad: 0, MaxLoad: units.Count)]);
        while (tiers.TryPop(out var tier))
        {
            if (tier.Pools.Count == 0)
            {
                continue;
            }

            if (tier.MaxLoad - tier.MinLoad > 1)
            {
                Array.ForEach(SplitTier(tier), tiers.Push);
            }
            else
            {
                balancer.AssignTier(tier);
            }
        }

        return balancer._assignees;
    }

    private List<Cohort> GroupMembersIntoCohorts(IReadOnlyList<MemberSubscription> members, List<string> racks)
    {
        var topicNumbers = _units.Select(unit => unit.Topic)
            .Distinct()
            .Index()
            .ToDictionary(topic => topic.Item, topic => topic.Index);
        var cohorts = new OrderedDictionary<(string Topics, int Rack), Cohort>();
        foreach (var (index, member) in members.Index())
        {
            // Most groups have one subscription, and comparing it is much cheaper than building its key.
            if (index > 0
                && members[index - 1].Rack == member.Rack
                && members[index - 1].Topics.SequenceEqual(member.Topics))
            {
                _cohortByMember[index] = _cohortByMember[index - 1];
                _cohortByMember[index].Members.Add(index);
                continue;
            }

            var topics = member.Topics.Where(topicNumbers.ContainsKey).Distinct().ToList();
            var topicsKey = string.Join(',', topics.Select(topic => topicNumbers[topic]).Order());
            var key = (Topics: topicsKey, Rack: racks.IndexOf(member.Rack ?? ""));
            if (!cohorts.TryGetValue(key, out var cohort))
            {
                cohort = new Cohort(cohorts.Count, topics, key.Rack);
                cohorts.Add(key, cohort);
            }

            cohort.Members.Add(index);
            _cohortByMember[index] = cohort;
        }

        return [.. cohorts.Values];
    }

    private List<Pool> GroupUnitsIntoPools(List<Cohort> cohorts, List<string> racks)
    {
        var unitsByTopic = Enumerable.Range(0, _units.Count).ToLookup(unit => _units[unit].Topic);
        var subscribersByTopic = cohorts
            .SelectMany(cohort => cohort.Topics, (cohort, topic) => (cohort, topic))
            .ToLookup(pair => pair.topic, pair => pair.cohort);

        var pools = new List<Pool>();
        foreach (var topics in unitsByTopic.GroupBy(topic => GetSubscribersKey(topic.Key)))
        {
            foreach (var units in topics.SelectMany(topic => topic).GroupBy(GetRacksKey))
            {
                var firstUnit = units.First();
                var subscribers = subscribersByTopic[_units[firstUnit].Topic];
                pools.Add(new Pool([.. units], [.. subscribers], CountRemoteReadsByRack(firstUnit)));
            }
        }

        return pools;

        string GetSubscribersKey(string topic) =>
            string.Join(',', subscribersByTopic[topic].Select(cohort => cohort.Number));

        string GetRacksKey(int unit) => racks.Count == 0 ? "" : string.Join(',', CountRemoteReadsByRack(unit));

        int[] CountRemoteReadsByRack(int unit) => [.. racks.Select(rack => CountRemoteReads(unit, rack))];

        int CountRemoteReads(int unit, string rack) =>
            _units[unit].ReplicaRacks.Count(replicas => replicas.Count > 0 && !replicas.Contains(rack));
    }

    /// <summary>
    /// Splits a tier at a pivot load. Members of the upper tier must take at least that load, and members of the lower
    /// tier take at most that load.
    /// </summary>
    /// <remarks>
    /// Computes a maximum flow with every member limited to the pivot load. The pools on the source side of the minimum
    /// cut have more units than their subscribers can take. Those subscribers are already full, so a balanced
    /// assignment never gives them a unit of another pool. The two sides can therefore be solved independently.
    /// </remarks>
    private static Tier[] SplitTier(Tier tier)
    {
        var pivotLoad = Math.Clamp(tier.UnitCount / tier.MemberCount, tier.MinLoad + 1, tier.MaxLoad - 1);
        var network = new FlowNetwork();
        var cohortNodes = tier.Cohorts.ToDictionary(cohort => cohort, _ => network.AddNode());
        var poolNodes = tier.Pools.ToDictionary(pool => pool, _ => network.AddNode());
        foreach (var cohort in tier.Cohorts)
        {
            var capacity = (int)Math.Min(int.MaxValue, (long)pivotLoad * cohort.Members.Count);
            network.AddEdge(cohortNodes[cohort], FlowNetwork.Sink, capacity);
        }

        foreach (var pool in tier.Pools)
        {
            network.AddEdge(FlowNetwork.Source, poolNodes[pool], pool.Units.Count);
            foreach (var cohort in pool.Subscribers.Where(cohortNodes.ContainsKey))
            {
                network.AddEdge(poolNodes[pool], cohortNodes[cohort], int.MaxValue);
            }
        }

        network.Solve();
        var cohorts = tier.Cohorts.ToLookup(cohort => network.IsOnSourceSideOfMinCut(cohortNodes[cohort]));
        var pools = tier.Pools.ToLookup(pool => network.IsOnSourceSideOfMinCut(poolNodes[pool]));
        var upperTier = new Tier([.. cohorts[true]], [.. pools[true]], MinLoad: pivotLoad, tier.MaxLoad);
        var lowerTier = new Tier([.. cohorts[false]], [.. pools[false]], tier.MinLoad, MaxLoad: pivotLoad);
        return [upperTier, lowerTier];
    }

    /// <summary>
    /// Assigns a tier whose loads differ by at most one. Every maximum flow is then a balanced assignment, and the edge
    /// costs select the one with the fewest cross-rack reads and moves.
    /// </summary>
    /// <remarks>
    /// A unit flows from its pool to its owner, or through a cohort to any of its members at the cost of a move.
    /// </remarks>
    private void AssignTier(Tier tier)
    {
        const int moveCost = 1;
        var remoteReadCost = tier.UnitCount + 1L; // More than all moves together.
        var network = new FlowNetwork();

        // Each member takes the minimum load, and at most one of the remaining units.
        var remainder = network.AddNode();
        network.AddEdge(remainder, FlowNetwork.Sink, tier.UnitCount - (tier.MinLoad * tier.MemberCount));
        var cohortNodes = tier.Cohorts.ToDictionary(cohort => cohort, _ => network.AddNode());
        var memberNodes = new Dictionary<int, int>();
        var memberEdges = new Dictionary<int, int>();
        foreach (var member in tier.Cohorts.SelectMany(cohort => cohort.Members))
        {
            memberNodes[member] = network.AddNode();
            memberEdges[member] = network.AddEdge(
                cohortNodes[_cohortByMember[member]], memberNodes[member], int.MaxValue);
            network.AddEdge(memberNodes[member], FlowNetwork.Sink, tier.MinLoad);
            network.AddEdge(memberNodes[member], remainder, 1);
        }

        var routes = tier.Pools.ConvertAll(AddPoolEdges);
        network.Solve();

        // Read the assignment from the flow: units stay with their owners, or move to a cohort and then to a member.
        var movedUnitsByCohort = tier.Cohorts.ToDictionary(cohort => cohort, _ => new List<int>());
        foreach (var (pool, toOwners, toCohorts) in routes)
        {
            var unmovedUnits = toOwners.SelectMany(route => PickEvenly(route.Units, network.GetFlow(route.Edge)))
                .ToList();
            unmovedUnits.ForEach(unit => _assignees[unit] = _units[unit].Owner);
            var quotas = toCohorts.Select(route => (route.Cohort, network.GetFlow(route.Edge)));
            DistributeRoundRobin(
                pool.Units.Except(unmovedUnits), quotas, (unit, cohort) => movedUnitsByCohort[cohort].Add(unit));
        }

        foreach (var cohort in tier.Cohorts)
        {
            var quotas = cohort.Members.Select(member => (member, network.GetFlow(memberEdges[member])));
            DistributeRoundRobin(
                movedUnitsByCohort[cohort].Order(), quotas, (unit, member) => _assignees[unit] = member);
        }

        Routes AddPoolEdges(Pool pool)
        {
            var node = network.AddNode();
            network.AddEdge(FlowNetwork.Source, node, pool.Units.Count);
            var costs = pool.Subscribers.Where(cohortNodes.ContainsKey)
                .ToDictionary(
                    cohort => cohort, cohort => cohort.Rack < 0 ? 0 : pool.RemoteReads[cohort.Rack] * remoteReadCost);
            var poolRoutes = new Routes(pool, ToOwners: [], ToCohorts: []);
            foreach (var ownedUnits in pool.Units.GroupBy(unit => _units[unit].Owner))
            {
                var owner = ownedUnits.Key;
                if (owner >= 0 && costs.TryGetValue(_cohortByMember[owner], out var cost))
                {
                    var edge = network.AddEdge(node, memberNodes[owner], ownedUnits.Count(), cost);
                    poolRoutes.ToOwners.Add((ownedUnits.ToList(), edge));
                }
            }

            foreach (var (cohort, cost) in costs)
            {
                var edge = network.AddEdge(node, cohortNodes[cohort], int.MaxValue, cost + moveCost);
                poolRoutes.ToCohorts.Add((cohort, edge));
            }

            return poolRoutes;
        }
    }

    /// <summary>
    /// Picks evenly spaced units, so that a member that must release some keeps a part of each topic.
    /// </summary>
    private static IEnumerable<int> PickEvenly(List<int> units, int count) =>
        Enumerable.Range(0, count).Select(index => units[(int)((long)index * units.Count / count)]);

    /// <summary>Gives the units to the recipients in turn, until each has its quota.</summary>
    private static void DistributeRoundRobin<T>(
        IEnumerable<int> units, IEnumerable<(T Recipient, int Quota)> quotas, Action<int, T> assign)
    {
        var turns = new Queue<(T Recipient, int Quota)>(quotas.Where(turn => turn.Quota > 0));
        foreach (var unit in units)
        {
            var (recipient, quota) = turns.Dequeue();
            assign(unit, recipient);
            if (quota > 1)
            {
                turns.Enqueue((recipient, quota - 1));
            }
        }
    }

    /// <summary>The members that have the same topics and rack.</summary>
    /// <param name="rack">An index into <see cref="Pool.RemoteReads"/>; -1 for none.</param>
    private sealed class Cohort(int number, List<string> topics, int rack)
    {
        public int Number => number;

        public List<string> Topics => topics;

        public int Rack => rack;

        public List<int> Members { get; } = [];
    }

    /// <summary>The units that have the same subscribers and replica racks.</summary>
    /// <param name="RemoteReads">For each rack, how many partitions of a unit have no replica there.</param>
    private sealed record Pool(List<int> Units, List<Cohort> Subscribers, int[] RemoteReads);

    /// <summary>The edges that leave a pool.</summary>
    private sealed record Routes(
        Pool Pool, List<(List<int> Units, int Edge)> ToOwners, List<(Cohort Cohort, int Edge)> ToCohorts);

    /// <summary>
    /// An independent subproblem. In every balanced assignment, the members of its cohorts get exactly the units of its
    /// pools, and each member gets between MinLoad and MaxLoad units.
    /// </summary>
    private sealed record Tier(List<Cohort> Cohorts, List<Pool> Pools, int MinLoad, int MaxLoad)
    {
        public int UnitCount { get; } = Pools.Sum(pool => pool.Units.Count);

        public int MemberCount { get; } = Cohorts.Sum(cohort => cohort.Members.Count);
    }
}
