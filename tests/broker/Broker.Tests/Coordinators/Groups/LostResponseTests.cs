using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>Tests consumer, share and streams groups over a network that drops or delays heartbeat responses.</summary>
public sealed class LostResponseTests
{
    private const int Rounds = 12;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Allows several 5 s heartbeats per reconciliation step. It is far below the rebalance timeout, so the group
    /// cannot settle by removing a stuck member.
    /// </summary>
    private static readonly TimeSpan SettlesWithin = TimeSpan.FromSeconds(90);

    public static TheoryData<string, int> Cases()
    {
        var cases = new TheoryData<string, int>();
        foreach (var seed in TestProfile.Seeds(usual: 8, nightly: 300))
        {
            cases.Add("consumer", seed);
            cases.Add("share", seed);
            cases.Add("streams", seed);
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Set", "Full")]
    public void No_member_is_fenced_and_the_group_settles_after_each_change(string protocol, int seed)
    {
        var random = new Random(seed);
        var partitions = random.Next(1, 30);
        var harness = new GroupHarness(seed: seed) { Cluster = TestCluster.With((LossyMember.Topic, partitions)) };
        var members = new List<LossyMember>();
        for (var round = 0; round < Rounds; round++)
        {
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                MakeRandomChange($"m{round}-{changes}");
                for (var ticks = random.Next(1, 150); ticks > 0; ticks--)
                {
                    Step(lossRate: 0.4);
                }
            }

            var deadline = harness.Now + SettlesWithin;
            while (!IsSettled())
            {
                Assert.True(
                    harness.Now < deadline,
                    $"GroupSettles: {string.Join("; ", members)} in {harness.Group(LossyMember.Group)}");
                Step(lossRate: 0);
            }
        }

        void MakeRandomChange(string newId)
        {
            switch (members.Count < 2 ? 0 : random.Next(6))
            {
                case < 3 when members.Count < 6:
                    members.Add(new LossyMember(harness, protocol, newId, random));
                    break;
                case 3:
                    harness.Cluster = harness.Cluster.WithTopic(LossyMember.Topic, ++partitions);
                    break;
                case 4:
                    harness.FailOver();
                    members.ForEach(member => member.Reconnect());
                    break;
                default:
                    var leaving = members[random.Next(members.Count)];
                    leaving.Leave();
                    members.Remove(leaving);
                    break;
            }
        }

        void Step(double lossRate)
        {
            harness.Advance(Tick);
            if (random.Next(10) == 0)
            {
                harness.FinishCalls();
            }

            members.ForEach(member => member.Run(lossRate));
            var owned = members.SelectMany(member => member.Owned).ToList();
            Assert.True(
                protocol == "share" || owned.Count == owned.Distinct().Count(),
                $"OneOwnerPerPartition: {string.Join("; ", members)}");
        }

        bool IsSettled() => members.SelectMany(member => member.Owned).Distinct().Count() == partitions
            && members.TrueForAll(member => member.HasEpoch(harness.Group(LossyMember.Group).Generation))
            && harness.Group(LossyMember.Group).State == GroupState.Stable;
    }

    [Theory]
    [InlineData("apache-kafka-java", 200)]
    [InlineData("milena", 200)]
    [InlineData("librdkafka", 5_000)]
    [InlineData("confluent-kafka-python", 5_000)]
    [InlineData("unknown", 5_000)]
    public void Only_clients_that_do_not_use_it_as_a_request_timeout_get_a_short_heartbeat_interval(
        string software, int intervalMs)
    {
        foreach (var protocol in (string[])["consumer", "share", "streams"])
        {
            var cluster = TestCluster.With((LossyMember.Topic, 2))
                .WithGroupSetting(LossyMember.Group, "streams.initial.rebalance.delay.ms", "0");
            var harness = new GroupHarness { Cluster = cluster, ClientSoftwareName = software };
            var response = new LossyMember(harness, protocol, "m", new Random(1)).Heartbeat();
            Assert.Equal((protocol, ErrorCode.None, intervalMs), (protocol, response.Error, response.IntervalMs));
        }
    }
}
