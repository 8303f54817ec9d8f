namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>One run: starts a cluster and its workloads, injects faults, and checks the recovered cluster.</summary>
/// <param name="cutsAllPower">Whether to use default durability, and to cut the power of all nodes often.</param>
internal sealed class Scenario(SimulationLoop loop, bool cutsAllPower) : IScenario
{
    private static readonly FaultKind[] PowerCutsOfAll =
        [FaultKind.PowerCutOfAll, FaultKind.PowerCutOfAllWithDamagedJournal, FaultKind.PowerCutOfAllWithFullDisks];

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FaultPeriod = TimeSpan.FromSeconds(40);

    private readonly Phases _phases = new(loop.World);
    private FaultSchedule? _faults;

    public int FaultCount => _faults?.FaultCount ?? 0;

    public async Task RunAsync()
    {
        var options = ClusterOptions.ChooseForFaults(loop.Random);
        var cluster = new SimulatedCluster(loop, cutsAllPower ? options with { AcceptsLoss = false } : options);
        loop.World.Log($"{cluster.Options}");
        cluster.StartNodes();
        await _phases.WaitForNoProblemAsync("the start", cluster.FindMissingRedundancy);
        var creating = CreateWorkloadsAsync(cluster);
        await _phases.AwaitAsync("the creation of topics", creating, cluster.FindMissingRedundancy);
        var workloads = await creating;
        var running = workloads.ToDictionary(
            workload => workload, workload => loop.World.ReportFailureOfAsync(workload.RunAsync));
        loop.World.Spawn(new PowerCutProbe(cluster).RunAsync);
        await loop.World.DelayAsync(WarmUp);

        _faults = new FaultSchedule(cluster, cutsAllPower ? PowerCutsOfAll : []);
        var lastFaults = await _faults.StartFaultsAsync(FaultPeriod);
        await _phases.AwaitAsync("the end of the faults", Task.WhenAll(lastFaults), cluster.FindMissingRedundancy);
        cluster.HaveFaultsEnded = true;
        await _phases.AwaitAsync("the last operations", Task.WhenAll(running.Values), DescribeRunningWorkloads);
        await _phases.WaitForNoProblemAsync("the recovery", () => ReplicaComparison.FindUnfinishedWork(cluster));

        ReplicaComparison.CheckEqualContents(cluster);
        ReplicaComparison.CheckNoLossIsReported(cluster);
        foreach (var workload in workloads)
        {
            await _phases.AwaitAsync("the last reads", workload.CheckAsync(), () => workload.GetType().Name);
        }

        string DescribeRunningWorkloads()
        {
            var names = running.Where(pair => !pair.Value.IsCompleted).Select(pair => pair.Key.GetType().Name);
            return $"{string.Join(", ", names)}; {cluster.FindMissingRedundancy() ?? "all replicas are in sync"}";
        }
    }

    /// <summary>Creates the workloads of plain records and offsets, and a random choice of the others.</summary>
    private async Task<List<IWorkload>> CreateWorkloadsAsync(SimulatedCluster cluster)
    {
        var admin = new TopicAdmin(cluster.CreateClient("setup"));
        var plain = await admin.CreateTopicAsync("plain", partitionCount: 2);
        List<IWorkload> workloads = [.. plain.Select(partition => new PlainRecordsWorkload(cluster, partition))];
        workloads.Add(new OffsetWorkload(cluster, plain[0]));
        if (IsChosen())
        {
            workloads.Add(new TransactionWorkload(cluster, await admin.CreateTopicAsync("transactions", 2)));
        }

        if (IsChosen())
        {
            workloads.Add(new ConsumerGroupWorkload(cluster, plain));
        }

        if (IsChosen())
        {
            workloads.Add(new ClassicGroupWorkload(cluster));
        }

        if (IsChosen())
        {
            var jobs = await admin.CreateTopicAsync("jobs", 1);
            workloads.Add(new ShareGroupWorkload(cluster, jobs[0]));
        }

        if (IsChosen())
        {
            var keys = await admin.CreateTopicAsync("keys", 1, KeyWorkload.TopicConfigs);
            workloads.Add(new KeyWorkload(cluster, keys[0]));
        }

        if (IsChosen())
        {
            var compacted = await admin.CreateTopicAsync("compacted", 1, CompactionWorkload.TopicConfigs);
            workloads.Add(new CompactionWorkload(cluster, compacted[0]));
        }

        if (IsChosen())
        {
            workloads.Add(new RecreationWorkload(cluster));
        }

        return workloads;

        bool IsChosen() => loop.Random.Chance(0.6);
    }
}
