using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>Runs the balancer on a simulated cluster. The test controls time, and when replicas catch up.</summary>
internal sealed class BalancedCluster
{
    private Balancer _balancer;
    private PreferredLeaderRestorer _leaderRestorer;
    private TimeSpan _now;

    private BalancedCluster(MetadataImage image)
    {
        Image = image;
        _balancer = CreateBalancer();
        _leaderRestorer = CreateLeaderRestorer();
    }

    public MetadataImage Image { get; private set; }

    public List<string> LogMessages { get; } = [];

    /// <summary>What each broker reports of its disks. By default, they have no limits.</summary>
    public Func<int, DescribeLogDirsResponse?> DescribeLogDirs { get; set; } = _ => new DescribeLogDirsResponse();

    public IEnumerable<(TopicImage Topic, int Index, PartitionRegistration Partition)> Reassignments =>
        Image.AllPartitions().Where(entry => Reassignment.IsInProgress(entry.Partition));

    /// <summary>The topics are on the first three brokers. A broker that joins needs no settling time.</summary>
    public static BalancedCluster Of(int brokers, int topics = 2, int partitions = 12) => new(
        Images.Of(
        [
            .. Enumerable.Range(1, brokers).Select(id => Images.Broker(id, epoch: id)),
            Clusters.Setting(OwnBrokerSettings.SettleMs, "0"),
        ])
            .WithTopics(topics, partitions, 1, 2, 3));

    public static BalancedCluster Of(MetadataImage image) =>
        new(image.Apply(Clusters.Setting(OwnBrokerSettings.SettleMs, "0")));

    public BalancedCluster EnableBalancer()
    {
        Apply(Clusters.Setting(OwnBrokerSettings.BalancerEnable, "true"));
        return this;
    }

    public void Apply(params IMessage[] records) => Image = Image.Apply(records);

    public void AdvanceTime(TimeSpan time) => _now += time;

    /// <summary>Simulates a controller failover, which loses the balancer's in-memory state.</summary>
    public void FailOver()
    {
        _balancer = CreateBalancer();
        _leaderRestorer = CreateLeaderRestorer();
    }

    /// <summary>Advances time by one second, and runs the balancer once.</summary>
    /// <returns>The number of partitions that changed.</returns>
    public int RunBalancer()
    {
        AdvanceTime(TimeSpan.FromSeconds(1));
        var context = Decisions.Context() with { DescribeLogDirsAsync = id => Task.FromResult(DescribeLogDirs(id)) };
        var records = _balancer.Reconcile(Image, context);
        Apply([.. records]);
        return records.Count(record => record is PartitionChangeRecord);
    }

    /// <summary>Advances time by one second, and runs only the preferred leader restorer.</summary>
    /// <returns>The number of partitions whose leader changed.</returns>
    public int RestorePreferredLeaders(StaticSettings? settings = null)
    {
        AdvanceTime(TimeSpan.FromSeconds(1));
        var records = _leaderRestorer.Reconcile(Image, Decisions.Context(settings));
        Apply([.. records]);
        return records.Count;
    }

    /// <summary>Adds all replicas on unfenced brokers to the ISR. Optionally filters by partition index.</summary>
    public void Synchronize(Func<int, bool>? partitions = null)
    {
        foreach (var (topic, index, partition)
            in Image.AllPartitions()
                .Where(entry => IsUnfenced(entry.Partition.Leader) && partitions?.Invoke(entry.Index) != false)
                .ToList())
        {
            Synchronize(topic, index, partition);
        }
    }

    /// <summary>
    /// Completes up to <paramref name="max"/> reassignments by adding their new replicas to the ISR. Skips partitions
    /// whose leader or new replicas are fenced.
    /// </summary>
    public void CompleteReassignments(int max = int.MaxValue)
    {
        foreach (var (topic, index, partition)
            in Reassignments.Where(
                entry => entry.Partition.AddingReplicas.All(IsUnfenced) && IsUnfenced(entry.Partition.Leader))
                .Take(max)
                .ToList())
        {
            Synchronize(topic, index, partition);
        }
    }

    /// <summary>Runs the balancer and completes its reassignments, until 15 consecutive runs change nothing.</summary>
    public void RunUntilIdle(int maxUnderWay = int.MaxValue, bool completesMoves = true)
    {
        var idleRounds = 0;
        for (var round = 0; idleRounds < 15; round++)
        {
            Assert.True(round < 1000, "It never ends.");
            var records = RunBalancer();
            Assert.InRange(Reassignments.Count(), 0, maxUnderWay);
            CompleteReassignments(completesMoves ? int.MaxValue : 0);
            idleRounds = records == 0 ? idleRounds + 1 : 0;
        }
    }

    /// <summary>Reassigns a partition as an administrator would. A null target cancels its reassignment.</summary>
    public ErrorCode Reassign(string topic, int partition, int[]? target)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions = [new() { PartitionIndex = partition, Replicas = target is null ? null : [.. target] }],
                },
            ],
        };
        var decision = AlterPartitionReassignmentsDecision.Decide(Image, request, Decisions.Context());
        Apply([.. decision.Records]);
        return ((AlterPartitionReassignmentsResponse)decision.Response).Responses[0].Partitions[0].ErrorCode;
    }

    public void FenceBroker(int broker) => SendHeartbeat(broker, beat => beat.WantFence = true);

    public void UnfenceBroker(int broker) => SendHeartbeat(broker, beat => beat.CurrentMetadataOffset = Image.Offset);

    public void Synchronize(TopicImage topic, int index, PartitionRegistration partition)
    {
        var request = new AlterPartitionRequest
        {
            BrokerId = partition.Leader,
            BrokerEpoch = Image.Brokers[partition.Leader].Epoch,
            Topics =
            [
                new()
                {
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = index,
                            LeaderEpoch = partition.LeaderEpoch,
                            PartitionEpoch = partition.PartitionEpoch,
                            NewIsrWithEpochs =
                            [
                                .. partition.Replicas.Where(IsUnfenced)
                                    .Select(
                                        id => new AlterPartitionRequest.BrokerState
                                        {
                                            BrokerId = id,
                                            BrokerEpoch = Image.Brokers[id].Epoch,
                                        })
                            ],
                        },
                    ],
                },
            ],
        };
        Apply([.. AlterPartitionDecision.Decide(Image, request, Decisions.Context()).Records]);
    }

    private PreferredLeaderRestorer CreateLeaderRestorer() => new(() => _now);

    private Balancer CreateBalancer() => new(() => _now, LogMessages.Add);

    private void SendHeartbeat(int broker, Action<BrokerHeartbeatRequest> configure)
    {
        var beat = new BrokerHeartbeatRequest { BrokerId = broker, BrokerEpoch = Image.Brokers[broker].Epoch };
        configure(beat);
        Apply([.. BrokerHeartbeatDecision.Decide(Image, beat, Decisions.Context()).Records]);
    }

    private bool IsUnfenced(int id) => Image.Brokers.TryGetValue(id, out var broker) && !broker.Fenced;
}
