using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Runs three brokers through random appends, elections, network partitions, delayed metadata, and crashes and
/// power losses of one node at a time.
/// </summary>
/// <remarks>
/// The seed determines the steps but not the thread interleaving, so reproducing a failure may take several runs.
/// </remarks>
[Trait("Set", "Full")]
public sealed class RandomizedReplicationTests
{
    private const int Steps = 80;
    private const int Partitions = 2;

    /// <summary>Appended when all faults have ended: one batch to each partition.</summary>
    private const int FinalBatchCount = Partitions;

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(12, 250)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Single_node_failures_lose_no_acknowledged_records_and_replicas_converge(
        int seed) =>
        // A seed may be so hard that nothing is acknowledged before all faults have ended.
        Assert.True(await RunAsync(seed) >= FinalBatchCount);

    [Fact]
    public async Task Batches_are_acknowledged_while_nodes_fail()
    {
        // Appends are not awaited, so a busy machine acknowledges few in time and needs more seeds.
        const int seeds = 30;
        const int threshold = 30;
        var acknowledged = 0;
        for (var seed = 1; seed <= seeds && acknowledged <= threshold; seed++)
        {
            acknowledged += await RunAsync(seed) - FinalBatchCount;
        }

        Assert.True(acknowledged > threshold, $"only {acknowledged} batches");
    }

    /// <returns>How many batches were acknowledged.</returns>
    private static async Task<int> RunAsync(int seed)
    {
        var run = new Run(seed);
        await using var cluster = run.Cluster;
        for (var step = 0; step < Steps; step++)
        {
            await run.StepAsync();
            run.Check($"Seed {seed}, step {step}");
        }

        await run.HealAsync();
        run.Check($"Seed {seed}, at the end");
        return run.Acknowledged;
    }

    private sealed class Run
    {
        private static readonly TimeSpan StepDelay = TimeSpan.FromMilliseconds(4);
        private readonly Observations _observations = new();
        private readonly List<Task> _appends = [];
        private readonly Random _random;
        private readonly List<string> _stepLog = [];
        private int? _crashedNodeId;
        private long _nextId;

        public Run(int seed)
        {
            _random = new Random(seed);
            Cluster = TestCluster.Start(
                Partitions,
                seed,
                _observations.Watch,
                keepsEligibleLeaders: seed % 2 == 0,
                settings: [("replica.lag.time.max.ms", "500"), ("replica.socket.timeout.ms", "2000")]);
            Cluster.Network.IsSlow = true;
        }

        public TestCluster Cluster { get; }

        public int Acknowledged => _observations.Acknowledged;

        private static IEnumerable<TopicPartition> AllPartitions =>
            Enumerable.Range(0, Partitions).Select(index => new TopicPartition(TestCluster.Topic, index));

        public async Task StepAsync()
        {
            var partition = new TopicPartition(TestCluster.Topic, _random.Next(Partitions));
            var node = TestCluster.Ids[_random.Next(TestCluster.Ids.Length)];
            switch (_random.Next(20))
            {
                case < 9:
                    Append(partition, _random.Next(1, 6));
                    break;
                case 9 or 10:
                    Elect(partition);
                    break;
                case 11:
                    RunStep($"cut {node} and {(node % 3) + 1}", () => Cluster.Network.Cut(node, (node % 3) + 1));
                    break;
                case 12:
                    RunStep($"cut {node} from the controller", () => Cluster.Network.Cut(node, TestNetwork.Controller));
                    break;
                case 13:
                    Isolate(node);
                    break;
                case 14:
                    Repair();
                    break;
                case 15:
                    RestartCrashedNode();
                    Repair();
                    HoldAll(false);
                    break;
                case 16:
                    RunStep($"{node} hears nothing of the metadata", () => Cluster.Controller.Hold(node, true));
                    break;
                case 17:
                    RunStep("all hear of the metadata", () => HoldAll(false));
                    break;
                default:
                    await CrashOrStartAsync(node);
                    break;
            }

            // Usually pause, so that the step takes effect before the next one.
            await (_random.Next(3) == 0 ? Task.CompletedTask : Task.Delay(StepDelay * _random.Next(1, 6)));
            _appends.RemoveAll(append => append.IsCompletedSuccessfully);
            foreach (var testNode in Cluster.Nodes.Values)
            {
                await _observations.ConsumeAsync(testNode, partition);
            }
        }

        public void Check(string when)
        {
            foreach (var node in Cluster.Nodes.Values)
            {
                foreach (var partition in AllPartitions)
                {
                    _observations.CheckHighWatermark(node, partition);
                }
            }

            Assert.True(
                _observations.Violations.Count == 0,
                $"{when}: {string.Join('\n', _observations.Violations)}\nafter {string.Join("; ", _stepLog)}");
        }

        public async Task HealAsync()
        {
            RestartCrashedNode();
            Cluster.Network.IsSlow = false;
            Repair();
            HoldAll(false);
            foreach (var partition in AllPartitions)
            {
                var id = ++_nextId;
                _observations.RecordAppend(
                    partition, await Cluster.AppendAsync(partition, Observations.Batch([id])), [id]);
                await Cluster.WaitUntilInSyncAsync(partition);
                FollowerTests.AssertEqualBytes(Cluster, partition: partition.Partition);
                _observations.CheckAcknowledged(Cluster.Nodes[1].Find(partition)!, "At the end every broker");
            }

            await Task.WhenAll(_appends).InTime();
        }

        private void RestartCrashedNode()
        {
            if (_crashedNodeId is { } down)
            {
                RunStep($"start {down}", () => Cluster.StartNode(down));
                _crashedNodeId = null;
            }
        }

        private void RunStep(string what, Action action)
        {
            _stepLog.Add(what);
            action();
        }

        private void Append(TopicPartition partition, int batches)
        {
            // Append to the controller's leader, or to a broker that still considers itself the leader.
            var leaders = Cluster.Nodes.Values.Where(node => node.Find(partition) is { Leadership.IsLeader: true })
                .ToList();
            if (leaders.Count == 0)
            {
                return;
            }

            var node = leaders[_random.Next(leaders.Count)];
            _stepLog.Add($"{batches} batches to {partition} on {node.Id}");
            for (var i = 0; i < batches; i++)
            {
                List<long> ids = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => ++_nextId)];
                _appends.Add(AppendAsync(node, partition, ids));
            }
        }

        private async Task AppendAsync(TestNode node, TopicPartition partition, List<long> ids) =>
            _observations.RecordAppend(
                partition, await node.AppendAsync(partition, Observations.Batch(ids), timeoutMs: 500), ids);

        private void Elect(TopicPartition partition)
        {
            var candidates = Cluster.Controller.Find(partition).Isr.Where(IsRunningAndUnfenced).ToList();
            if (candidates.Count > 0)
            {
                var leader = candidates[_random.Next(candidates.Count)];
                RunStep($"{leader} leads {partition}", () => Cluster.Controller.Elect(partition, leader));
            }
        }

        private void Isolate(int node)
        {
            // At most one node may be unavailable at a time.
            if (_crashedNodeId is null && TestCluster.Ids.All(IsRunningAndUnfenced))
            {
                RunStep($"isolate {node}", () =>
                {
                    Cluster.Network.Isolate(node, [TestNetwork.Controller, .. TestCluster.Ids]);
                    Cluster.Controller.Hold(node, true);
                    Cluster.Controller.Fence(node);
                });
            }
        }

        private void Repair() => RunStep("heal", () =>
        {
            Cluster.Network.HealAll();
            foreach (var node in Cluster.Nodes.Keys.Where(node => !IsRunningAndUnfenced(node)))
            {
                Cluster.Controller.Hold(node, false);
                Cluster.Controller.Unfence(node);
            }
        });

        private void HoldAll(bool isHeld)
        {
            foreach (var node in Cluster.Nodes.Keys.Where(IsRunningAndUnfenced))
            {
                Cluster.Controller.Hold(node, isHeld);
            }
        }

        private bool IsRunningAndUnfenced(int node) =>
            Cluster.Nodes.ContainsKey(node)
            && Cluster.Controller.Image.Brokers.TryGetValue(node, out BrokerRegistration? broker)
            && !broker.Fenced;

        private async Task CrashOrStartAsync(int node)
        {
            if (_crashedNodeId is not null)
            {
                RestartCrashedNode();
            }
            else if (AllPartitions.All(
                partition => Cluster.Controller.Find(partition).Isr.Any(
                    member => member != node && IsRunningAndUnfenced(member))))
            {
                var losesPower = _random.Next(2) == 0;
                _stepLog.Add($"{(losesPower ? "power loss" : "kill")} of {node}");
                _crashedNodeId = node;
                await Cluster.CrashAsync(node, losesPower);
                Cluster.Controller.Fence(node);
            }
        }
    }
}
