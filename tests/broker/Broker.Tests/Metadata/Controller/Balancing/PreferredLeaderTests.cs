using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>
/// Tests how a returning broker regains leadership. Each of three brokers is the preferred leader of 8 partitions.
/// </summary>
public sealed class PreferredLeaderTests
{
    private const int LeadersPerBroker = 8;

    private readonly BalancedCluster _cluster;

    public PreferredLeaderTests() => _cluster = CreateCluster(partitions: 12);

    [Fact]
    public void A_broker_that_is_in_sync_everywhere_gets_its_leaders_back_at_once()
    {
        Leave(1);
        _cluster.UnfenceBroker(1);
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        _cluster.Synchronize();
        Assert.Equal(LeadersPerBroker, _cluster.RestorePreferredLeaders());
        Assert.Equal(LeadersPerBroker, CountLedPartitions(1));
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void A_broker_regains_no_leadership_until_all_its_replicas_are_in_sync()
    {
        Leave(1);
        _cluster.UnfenceBroker(1);
        _cluster.Synchronize(index => index != 3);
        for (var second = 0; second < 20; second++)
        {
            Assert.Equal(0, _cluster.RestorePreferredLeaders());
        }

        _cluster.Synchronize();
        Assert.Equal(LeadersPerBroker, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void A_broker_that_catches_up_too_slowly_is_left_to_the_periodic_imbalance_check()
    {
        Leave(1);
        _cluster.UnfenceBroker(1);
        _cluster.RestorePreferredLeaders();
        _cluster.AdvanceTime(
            TimeSpan.FromSeconds(StaticSettings.Defaults.GetLong("leader.imbalance.check.interval.seconds")));
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        _cluster.Synchronize();
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void The_delay_doubles_each_time_a_broker_flaps()
    {
        Assert.Equal([1, 2, 4, 8, 16], Enumerable.Range(0, 5).Select(_ => BounceAndMeasureLeaderDelay()));
        _cluster.AdvanceTime(TimeSpan.FromMinutes(1));
        Assert.Equal([1, 2], Enumerable.Range(0, 2).Select(_ => BounceAndMeasureLeaderDelay()));
    }

    [Fact]
    public void The_delay_for_a_flapping_broker_is_capped_at_the_imbalance_check_interval()
    {
        for (var time = 0; time < 20; time++)
        {
            _cluster.AdvanceTime(TimeSpan.FromSeconds(10));
            Leave(1);
            RejoinInSync(1);
            Assert.Equal(0, _cluster.RestorePreferredLeaders());
        }

        _cluster.AdvanceTime(
            TimeSpan.FromSeconds(StaticSettings.Defaults.GetLong("leader.imbalance.check.interval.seconds") - 2));
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        Assert.Equal(LeadersPerBroker, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void A_new_controller_restores_preferred_leaders()
    {
        Leave(1);
        RejoinInSync(1);
        _cluster.FailOver();
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        Assert.Equal(LeadersPerBroker, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void Leaders_are_not_restored_when_auto_leader_rebalance_is_disabled()
    {
        var settings =
            new StaticSettings(new Dictionary<string, string> { ["auto.leader.rebalance.enable"] = "false" });
        Leave(1);
        RejoinInSync(1);
        Assert.Equal(
            0,
            _cluster.RestorePreferredLeaders(settings) + _cluster.RestorePreferredLeaders(settings)
                + _cluster.RestorePreferredLeaders(settings));
    }

    [Fact]
    public void A_negative_delay_disables_the_early_restoration_of_leaders()
    {
        _cluster.Apply(Clusters.Setting(OwnBrokerSettings.LeaderReturnMs, "-1"));
        Leave(1);
        RejoinInSync(1);
        Assert.Equal(
            0,
            _cluster.RestorePreferredLeaders() + _cluster.RestorePreferredLeaders()
                + _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void A_broker_restart_between_two_checks_is_detected()
    {
        _cluster.FenceBroker(1);
        _cluster.Apply(Images.Broker(1, epoch: 100));
        RejoinInSync(1);
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        Assert.Equal(LeadersPerBroker, _cluster.RestorePreferredLeaders());
    }

    [Fact]
    public void At_most_500_leaders_are_restored_per_check()
    {
        var large = CreateCluster(partitions: 900);
        large.FenceBroker(1);
        Assert.Equal(0, large.RestorePreferredLeaders());
        large.UnfenceBroker(1);
        large.Synchronize();
        Assert.Equal([0, 500, 100, 0], Enumerable.Range(0, 4).Select(_ => large.RestorePreferredLeaders()));
    }

    private static BalancedCluster CreateCluster(int partitions)
    {
        var cluster = BalancedCluster.Of(3, partitions: partitions);
        Assert.Equal(0, cluster.RestorePreferredLeaders());
        return cluster;
    }

    private void Leave(int broker)
    {
        _cluster.FenceBroker(broker);
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        Assert.Equal(0, CountLedPartitions(broker));
    }

    private void RejoinInSync(int broker)
    {
        _cluster.UnfenceBroker(broker);
        _cluster.Synchronize();
    }

    /// <summary>Fences and unfences broker 1, and returns the seconds until it leads partitions again.</summary>
    private int BounceAndMeasureLeaderDelay()
    {
        Leave(1);
        RejoinInSync(1);
        // In this first check, the controller only notices that the broker is back.
        Assert.Equal(0, _cluster.RestorePreferredLeaders());
        var seconds = 1;
        for (; _cluster.RestorePreferredLeaders() == 0; seconds++)
        {
            Assert.True(seconds < 100, "It never leads again.");
        }

        return seconds;
    }

    private int CountLedPartitions(int broker) =>
        _cluster.Image.AllPartitions().Count(entry => entry.Partition.Leader == broker);
}
