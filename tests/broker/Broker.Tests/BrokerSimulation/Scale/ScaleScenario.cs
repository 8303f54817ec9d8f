namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Measures a cluster with default settings and three replicas on each broker: at rest, and during a restart.
/// </summary>
internal sealed class ScaleScenario(SimulationLoop loop, int nodeCount)
{
    private const double BytesPerKilobyte = 1000;

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PhaseDuration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(1);

    private readonly Phases _phases = new(loop.World);

    public List<WorkPerBroker> Results { get; } = [];

    public async Task RunAsync()
    {
        var cluster = new SimulatedCluster(loop, new ClusterOptions(nodeCount, Settings: []));
        cluster.StartNodes();
        await _phases.WaitForNoProblemAsync("the start", cluster.FindMissingRedundancy);
        var creating = new TopicAdmin(cluster.CreateClient("setup")).CreateTopicAsync("spread", nodeCount);
        await _phases.AwaitAsync("the creation of the topic", creating, cluster.FindMissingRedundancy);
        await loop.World.DelayAsync(SettlingTime);
        await MeasurePhaseAsync(cluster, "at rest", () => Task.CompletedTask);
        var faults = new NodeFaults(cluster);
        await MeasurePhaseAsync(cluster, "one restart", () => faults.RestartCleanlyAsync(cluster.Nodes[^1], Downtime));
    }

    private async Task MeasurePhaseAsync(SimulatedCluster cluster, string phase, Func<Task> change)
    {
        var quorum = cluster.NewestQuorumStatus!;
        var controller = new WorkMeter();
        cluster.NodeOf(quorum.LeaderId!.Value).Process!.Meter = controller;
        var messagesBefore = cluster.Network.MessageCount;
        var bytesBefore = cluster.Network.FrameBytes;
        var stepsBefore = loop.StepCount;

        await Task.WhenAll(change(), loop.World.DelayAsync(PhaseDuration));
        await _phases.WaitForNoProblemAsync(phase, cluster.FindMissingRedundancy);

        if (cluster.NewestQuorumStatus!.Epoch != quorum.Epoch)
        {
            throw new ViolationException($"The quorum has had an election in the phase '{phase}'.");
        }

        double[] totals =
        [
            cluster.Network.MessageCount - messagesBefore,
            (cluster.Network.FrameBytes - bytesBefore) / BytesPerKilobyte,
            loop.StepCount - stepsBefore,
            controller.StepCount,
            controller.AllocatedBytes / BytesPerKilobyte,
        ];
        var counts = Array.ConvertAll(totals, total => total / nodeCount);
        Results.Add(new WorkPerBroker(phase, nodeCount, counts, controller.CpuTime / nodeCount));
    }
}
