using Milena.Coordinators.Groups;
using Milena.Metadata.Image;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Groups.Consumer;

/// <summary>
/// Consumers join, leave, crash and lose responses at random, while topics grow and coordinators fail over.
/// A failure names its seed.
/// </summary>
/// <remarks>
/// The harness replays each record into a second coordinator, which must agree with the first after each step.
/// </remarks>
[Trait("Set", "Full")]
public sealed class RandomizedConsumerGroupTests
{
    private const int Steps = 1_500;

    private static readonly string[] TopicNames = ["a", "b", "c"];

    /// <summary>The time within which a group must stabilize from any state: twice the 45 s session timeout.</summary>
    private static readonly TimeSpan SettlesWithin = TimeSpan.FromSeconds(90);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 4, nightly: 200)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_partition_ever_has_two_owners_and_each_eventually_has_one(int seed)
    {
        var random = new Random(seed);
        var harness = new GroupHarness(seed: seed) { Cluster = TestCluster.With(("a", 7), ("b", 3)) };
        var nextMemberNumber = 0;
        var consumers = new List<SimulatedConsumer>();
        var consumerCount = 2 + (seed % 7);
        for (var index = 0; index < consumerCount; index++)
        {
            var instanceId = index % 3 == 1 ? $"static{index}" : null;
            string[] topics = seed % 2 == 0
                ? ["a", "b"]
                : [.. TopicNames.Where(_ => random.Next(2) == 0).DefaultIfEmpty("a")];
            consumers.Add(new SimulatedConsumer(harness, "group", $"m{nextMemberNumber++}", instanceId)
            {
                Topics = topics,
                Assignor = seed % 3 == 0 ? "range" : null,
            });
        }

        var groupEpoch = 0;
        for (var step = 0; step < Steps; step++)
        {
            var consumer = consumers[random.Next(consumers.Count)];
            switch (random.Next(100))
            {
                case 0:
                    harness.FailOver();
                    break;
                case 1:
                    consumer.Restart($"m{nextMemberNumber++}");
                    break;
                case 2 or 3 when consumer.IsMember:
                    // Epoch -2 is a static member's temporary leave; -1 is a permanent leave.
                    consumer.Leave(consumer.IsStatic && random.Next(2) == 0 ? -2 : -1);
                    break;
                case 4 when consumer.IsMember:
                    consumer.Subscribe([.. TopicNames.Where(_ => random.Next(2) == 0).DefaultIfEmpty("b")]);
                    break;
                case 5:
                    var name = TopicNames[random.Next(TopicNames.Length)];
                    harness.Cluster = harness.Cluster.WithTopic(
                        name, (harness.Cluster.FindTopic(name)?.Partitions.Length ?? 0) + 1);
                    break;
                case < 30:
                    consumer.Reconcile();
                    break;
                case < 33:
                    consumer.Heartbeat(isResponseLost: true);
                    break;
                default:
                    consumer.Heartbeat();
                    break;
            }

            CheckInvariants(consumers, harness, ref groupEpoch);
            KeepAlive(consumers, harness, TimeSpan.FromMilliseconds(random.Next(400)));
        }

        HeartbeatUntilStable(consumers, harness, ref groupEpoch);
        Assert.True(groupEpoch > 10, $"Only {groupEpoch} epochs: the consumers did next to nothing.");
    }

    /// <summary>Advances time, and sends a heartbeat for each member that has been silent for over 5 s.</summary>
    private static void KeepAlive(List<SimulatedConsumer> consumers, GroupHarness harness, TimeSpan time)
    {
        harness.Advance(time);
        foreach (var consumer in consumers.Where(
            consumer => consumer.IsMember && harness.Now - consumer.LastHeartbeatAt > TimeSpan.FromSeconds(5)))
        {
            consumer.Reconcile();
            consumer.Heartbeat();
        }
    }

    private static void HeartbeatUntilStable(
        List<SimulatedConsumer> consumers, GroupHarness harness, ref int groupEpoch)
    {
        var until = harness.Now + SettlesWithin;
        while (!AreAllPartitionsOwned(consumers, harness.Cluster) || harness.Group("group").State != GroupState.Stable)
        {
            Assert.True(harness.Now < until, $"GroupsGetStable: {harness.Group("group")}");
            foreach (var consumer in consumers)
            {
                consumer.Reconcile();
                consumer.Heartbeat();
                CheckInvariants(consumers, harness, ref groupEpoch);
            }

            harness.Advance(TimeSpan.FromMilliseconds(200));
        }
    }

    private static bool AreAllPartitionsOwned(List<SimulatedConsumer> consumers, MetadataImage cluster)
    {
        var subscribed = SimulatedConsumer.GetAllPartitions(
            cluster, consumers.SelectMany(consumer => consumer.Topics).Distinct())
            .ToHashSet();
        return consumers.TrueForAll(consumer => consumer.IsReconciled)
            && subscribed.SetEquals(consumers.SelectMany(consumer => consumer.Owned));
    }

    private static void CheckInvariants(List<SimulatedConsumer> consumers, GroupHarness harness, ref int groupEpoch)
    {
        var owned = consumers.SelectMany(consumer => consumer.Owned).ToList();
        Assert.True(owned.Count == owned.Distinct().Count(), "OneOwnerPerPartition");
        var epoch = harness.Live.Snapshot().SingleOrDefault()?.Generation ?? groupEpoch;
        Assert.True(epoch >= groupEpoch, $"EpochsOnlyGrow: the group had {groupEpoch} and has {epoch}.");
        groupEpoch = epoch;
    }
}
