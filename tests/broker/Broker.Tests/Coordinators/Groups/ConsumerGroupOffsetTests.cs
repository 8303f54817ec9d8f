using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Model;

namespace Milena.Broker.Tests.Coordinators.Groups;

public sealed class ConsumerGroupOffsetTests
{
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(10);

    private readonly GroupHarness _harness = new(
        new GroupSettings { OffsetsRetention = Retention, OffsetsRetentionCheckInterval = CheckInterval })
    {
        Cluster = TestCluster.With(("a", 1)),
    };

    [Fact]
    public void Offsets_of_a_deleted_topic_expire_only_a_full_retention_period_after_the_last_member_leaves()
    {
        var consumer = new SimulatedConsumer(_harness, "group", "m1");
        consumer.Heartbeat();
        consumer.Reconcile();
        consumer.Heartbeat();
        Assert.Equal(
            ErrorCode.None, Commits.Send(_harness, "group", "a", 0, 5, generation: consumer.Epoch, memberId: "m1"));
        for (var waited = TimeSpan.Zero; waited < 2 * Retention; waited += TimeSpan.FromSeconds(30))
        {
            _harness.Advance(TimeSpan.FromSeconds(30));
            consumer.Heartbeat();
        }

        Assert.Equal(5, Commits.Fetch(_harness, "group", "a", 0));
        consumer.Leave();
        _harness.Cluster = _harness.Cluster.WithoutTopic("a");
        _harness.Advance(CheckInterval);
        Assert.Equal(5, Commits.Fetch(_harness, "group", "a", 0));
        _harness.Advance(Retention);
        Assert.Equal(-1, Commits.Fetch(_harness, "group", "a", 0));
    }
}
