using Milena.Model;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Isolates or pauses a leader until it is replaced, and lets it return. A client keeps writing to it with
/// <c>acks=1</c>. The successor lacks those records, so the former leader must not acknowledge them.
/// </summary>
internal sealed class ReplacedLeaderScenario(SimulationLoop loop) : IScenario
{
    private const int NodeCount = 4;
    private const int MaxTopicsCreatedMeanwhile = 30;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Absence = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SlowReturn = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan MaxPauseBetweenWrites = TimeSpan.FromMilliseconds(10);

    private readonly Phases _phases = new(loop.World);
    private TimeSpan _mustRefuseFrom = TimeSpan.MaxValue;
    private int _acknowledgedWrites;

    public int FaultCount { get; private set; }

    public async Task RunAsync()
    {
        var hasLease = loop.Random.Chance(0.6);
        var cluster = await StartClusterAsync(hasLease);
        var admin = new TopicAdmin(cluster.CreateClient("setup"));
        var partition = loop.Random.Pick(await admin.CreateTopicAsync("orders", NodeCount));
        var leader = cluster.NodeOf(FindLeaderId());
        loop.World.Spawn(() => KeepWritingAsync(cluster.CreateClient("producer"), leader.Id, partition));
        await loop.World.DelayAsync(WarmUp);
        if (_acknowledgedWrites == 0)
        {
            throw new ViolationException($"Broker {leader.Id} leads {partition}, and acknowledges no write.");
        }

        var isPaused = loop.Random.Chance(0.5);
        var absence = isPaused
            ? new NodeFaults(cluster).PauseProcessAsync(leader.Process!, Absence)
            : new NetworkFaults(cluster).IsolateNodeAsync(leader.Machine, Absence);
        FaultCount++;
        await _phases.WaitForNoProblemAsync("the failover", () => FindLeaderId() == leader.Id ? "no successor" : null);
        _mustRefuseFrom = loop.Now;

        loop.World.Spawn(() => GrowMetadataLogAsync(admin));
        await absence;
        await SlowDownReturnAsync(cluster, leader);
        await _phases.WaitForNoProblemAsync("the recovery", cluster.FindMissingRedundancy);
        await _phases.WaitForNoProblemAsync(
            "the return", () => leader.Broker!.Replicas.Contact.IsLost ? "its contact stays lost" : null);

        int FindLeaderId() => cluster.NewestImage.FindTopic(partition.TopicId)!.Find(partition.Index)!.Leader;
    }

    private async Task<SimulatedCluster> StartClusterAsync(bool hasLease)
    {
        List<string> settings = [.. BrokerSettings.ShortIntervals, "auto.leader.rebalance.enable=false"];
        if (hasLease)
        {
            settings.Add($"broker.session.timeout.ms={loop.Random.Pick([3500, 6000])}");
        }

        var cluster = new SimulatedCluster(loop, new ClusterOptions(NodeCount, settings));
        loop.World.Log($"{cluster.Options}");
        cluster.StartNodes();
        await _phases.WaitForNoProblemAsync("the start", cluster.FindMissingRedundancy);
        return cluster;
    }

    /// <summary>With enough new metadata, the returning broker needs a snapshot.</summary>
    private async Task GrowMetadataLogAsync(TopicAdmin admin)
    {
        var topicCount = loop.Random.Next(MaxTopicsCreatedMeanwhile);
        for (var number = 0; number < topicCount; number++)
        {
            await admin.CreateTopicAsync($"other-{number}", partitionCount: 4);
        }
    }

    private Task SlowDownReturnAsync(SimulatedCluster cluster, SimulatedNode node)
    {
        FaultCount++;
        return loop.Random.Chance(0.5)
            ? new NodeFaults(cluster).SlowDownDiskAsync(node.Broker!, SlowReturn)
            : new NetworkFaults(cluster).DelayPacketsAsync(SlowReturn);
    }

    private async Task KeepWritingAsync(SimulatedClient client, int brokerId, SimulatedPartition partition)
    {
        var route = client.RouteToBroker(brokerId);
        while (true)
        {
            await client.PauseAsync(MaxPauseBetweenWrites);
            var batch = RecordContent.BuildBatch(new RecordBatchBuilder(), client.NowMs, new RecordContent("k", "v"));
            var request = partition.CreateProduceRequest(batch);
            request.Acks = 1;
            var mustRefuse = loop.Now >= _mustRefuseFrom;
            var response = await route.TrySendAsync(request, BrokerRoute.RequestTimeout);
            if (response is null || SimulatedPartition.ResultOf(response).ErrorCode != ErrorCode.None)
            {
                continue;
            }

            if (mustRefuse)
            {
                throw new ViolationException($"Broker {brokerId} no longer leads {partition}, and acknowledges a write.");
            }

            _acknowledgedWrites++;
        }
    }
}
