namespace Milena.Broker.Tests.BrokerSimulation;

internal enum FaultKind
{
    Delay,
    Loss,
    ConnectionResets,
    Isolation,
    OneWayCut,
    ClientCut,
    Pause,
    Crash,
    CleanRestart,
    CleanRestartOfAll,
    PowerCut,
    PowerCutOfAll,
    PowerCutOfAllWithDamagedJournal,
    PowerCutOfAllWithFullDisks,
    SlowDisk,
    FullDisk,
    FailingWrites,
    FailingWritesOfAll,
    Damage,
    ClockStep,
    Reassignment,
    LeaderElection,
    VoterChange,
}

/// <summary>Starts overlapping faults at random, but none that the cluster does not promise to survive.</summary>
/// <remarks>Most seeds use only some kinds, so that each kind meets the others often.</remarks>
internal sealed class FaultSchedule
{
    /// <summary>Most durations are short: timeouts of one to three seconds decide what a fault causes.</summary>
    private static readonly TimeSpan[] MaxDurations =
        [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(12)];

    private static readonly TimeSpan[] MaxIntervals = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3)];

    /// <summary>
    /// These strike single operations, and seldom one that matters. So most seeds begin with one of them, for half of
    /// the period.
    /// </summary>
    private static readonly FaultKind[] LongKinds = [FaultKind.ConnectionResets, FaultKind.FailingWritesOfAll];

    private readonly SimulatedCluster _cluster;
    private readonly List<Task> _faults = [];
    private readonly NetworkFaults _network;
    private readonly NodeFaults _nodes;
    private readonly AdminChanges _admin;
    private readonly FaultKind[] _kinds;

    /// <summary>The nodes whose process or disk has a fault now. A node has one such fault at a time.</summary>
    private readonly HashSet<SimulatedNode> _busyNodes = [];

    /// <param name="addedKinds">Kinds to use besides those that the seed chooses.</param>
    public FaultSchedule(SimulatedCluster cluster, IEnumerable<FaultKind> addedKinds)
    {
        _cluster = cluster;
        _network = new NetworkFaults(cluster);
        _nodes = new NodeFaults(cluster);
        _admin = new AdminChanges(cluster);
        var allKinds = Enum.GetValues<FaultKind>();
        _kinds = [.. Random.PickSeveral(allKinds, Random.Next(3, allKinds.Length + 1)), .. addedKinds];
    }

    /// <summary>The faults that were started.</summary>
    public int FaultCount => _faults.Count;

    private SimulatedProcess World => _cluster.World;

    private Random Random => World.Random;

    /// <summary>Starts faults for that long.</summary>
    /// <returns>The faults, of which the last ones are still running.</returns>
    public async Task<List<Task>> StartFaultsAsync(TimeSpan period)
    {
        const double longFaultShare = 0.6;
        if (Random.Chance(longFaultShare))
        {
            StartFaultIfAllowed(Random.Pick(LongKinds), period / 2);
        }

        var maxInterval = Random.Pick(MaxIntervals);
        var end = World.Loop.Now + period;
        while (World.Loop.Now < end)
        {
            StartFaultIfAllowed(Random.Pick(_kinds), Random.NextDuration(Random.Pick(MaxDurations)));
            await World.DelayUpToAsync(maxInterval);
        }

        return _faults;
    }

    private void StartFaultIfAllowed(FaultKind kind, TimeSpan duration)
    {
        var node = PickNode();
        if (FindFault(kind, node, duration) is { } fault)
        {
            World.Log($"FAULT {kind}, node {node.Id}, {duration.TotalSeconds:0.00} s");
            _faults.Add(World.ReportFailureOfAsync(fault));
        }
    }

    private SimulatedNode PickNode()
    {
        const double controllerShare = 0.25;
        if (_cluster.NewestQuorumStatus?.LeaderId is { } controllerId && Random.Chance(controllerShare))
        {
            return _cluster.NodeOf(controllerId);
        }

        return Random.Pick(_cluster.Nodes);
    }

    /// <returns>Null if the cluster's state does not allow the fault now.</returns>
    private Func<Task>? FindFault(FaultKind kind, SimulatedNode node, TimeSpan duration) => kind switch
    {
        FaultKind.Delay => () => _network.DelayPacketsAsync(duration),
        FaultKind.Loss => () => _network.LosePacketsAsync(duration),
        FaultKind.ConnectionResets => () => _network.ResetConnectionsAsync(duration),
        FaultKind.Isolation => () => _network.IsolateNodeAsync(node.Machine, duration),
        FaultKind.OneWayCut => () => _network.CutOneWayAsync(node.Machine, duration),
        FaultKind.ClientCut => () => _network.CutClientsOneWayAsync(node.Machine, duration),
        FaultKind.ClockStep => () => _nodes.StepWallClockAsync(node, duration),
        FaultKind.LeaderElection => _admin.ElectPreferredLeadersAsync,
        FaultKind.Reassignment when !_cluster.NewestImage.TopicsById.IsEmpty => _admin.ReassignPartitionAsync,
        FaultKind.VoterChange when _cluster.NewestQuorumStatus is { } quorum =>
            () => _admin.ChangeVoterAsync(node.AsVoter, quorum.Voters),
        FaultKind.Pause when node.Process is { } process =>
            OnIdleNodes([node], () => _nodes.PauseProcessAsync(process, duration)),
        FaultKind.SlowDisk when node.Broker is { } broker =>
            OnIdleNodes([node], () => _nodes.SlowDownDiskAsync(broker, duration)),
        FaultKind.Crash => OnIdleNodes([node], () => _nodes.CrashAsync(node, duration)),
        FaultKind.CleanRestart => OnIdleNodes([node], () => _nodes.RestartCleanlyAsync(node, duration)),
        FaultKind.CleanRestartOfAll => OnAllIdleNodes(_nodes.RestartCleanlyAsync, duration),
        FaultKind.FailingWrites => OnIdleNodes([node], () => _nodes.FailSomeWritesAsync(node, duration)),
        FaultKind.FailingWritesOfAll => OnEachIdleNode(each => _nodes.FailSomeWritesAsync(each, duration)),
        FaultKind.FullDisk => OnIdleNodes([node], () => _nodes.FillDiskAsync(node, duration)),
        FaultKind.PowerCut when !_cluster.Options.AcceptsLoss =>
            OnIdleNodes([node], () => _nodes.CutPowerAsync(node, duration)),
        FaultKind.PowerCutOfAll when !_cluster.Options.AcceptsLoss =>
            OnAllIdleNodes(_nodes.CutPowerAsync, duration),
        FaultKind.PowerCutOfAllWithFullDisks when !_cluster.Options.AcceptsLoss =>
            OnAllIdleNodes(_nodes.FillDiskAndCutPowerAsync, duration),
        FaultKind.PowerCutOfAllWithDamagedJournal when !_cluster.Options.AcceptsLoss =>
            WithFullRedundancy(() => _nodes.CutAllPowerAndDamageJournalAsync(node, duration)),
        FaultKind.PowerCut => WithFullRedundancy(() => _nodes.CutPowerAsync(node, duration)),
        FaultKind.Damage => WithFullRedundancy(() => _nodes.DamageFileAsync(node, duration)),
        _ => null,
    };

    private Func<Task>? OnAllIdleNodes(Func<SimulatedNode, TimeSpan, Task> fault, TimeSpan maxDuration) => OnIdleNodes(
        _cluster.Nodes,
        () => Task.WhenAll(_cluster.Nodes.Select(node => fault(node, Random.NextDuration(maxDuration)))));

    private Func<Task>? OnEachIdleNode(Func<SimulatedNode, Task> fault)
    {
        var idleNodes = _cluster.Nodes.Except(_busyNodes).ToList();
        return idleNodes.Count == 0 ? null : OnIdleNodes(idleNodes, () => Task.WhenAll(idleNodes.Select(fault)));
    }

    private Func<Task>? OnIdleNodes(IReadOnlyList<SimulatedNode> nodes, Func<Task> fault)
    {
        if (_busyNodes.Overlaps(nodes))
        {
            return null;
        }

        return async () =>
        {
            _busyNodes.UnionWith(nodes);
            await fault();
            _busyNodes.ExceptWith(nodes);
        };
    }

    /// <summary>
    /// For a fault that destroys one copy of acknowledged records. No other node's process or disk fails until that
    /// copy is restored.
    /// </summary>
    private Func<Task>? WithFullRedundancy(Func<Task> fault)
    {
        if (_cluster.FindMissingRedundancy() is not null)
        {
            return null;
        }

        return OnIdleNodes(_cluster.Nodes, async () =>
        {
            await fault();
            await World.WaitUntilAsync(() => _cluster.FindMissingRedundancy() is null);
        });
    }
}
