using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors;

[Trait("Set", "Full")]
public sealed class MirrorHealthTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);
    private static readonly MirrorPartition CaughtUpPartition = new(0, 10, 10, false, Moment, Moment, null, false);
    private static readonly MirrorRound HealthyRound = new("topics", Moment, null, []);

    [Fact]
    public void Lag_is_reported_only_if_all_partitions_have_recent_responses()
    {
        var minute = TimeSpan.FromMinutes(1);
        Assert.Equal((MirrorHealth.InStep, 0, TimeSpan.Zero), Judge(CaughtUpPartition));
        Assert.Equal(
            (MirrorHealth.Behind, 5, minute),
            Judge(CaughtUpPartition with { SourceEndOffset = 15, CaughtUpAgo = minute }));
        Assert.Equal(
            (MirrorHealth.Behind, 5, null), Judge(CaughtUpPartition with { SourceEndOffset = 15, CaughtUpAgo = null }));
        Assert.Equal((MirrorHealth.Unknown, null, null), Judge(CaughtUpPartition with { HeardAgo = minute }));
        Assert.Equal(
            (MirrorHealth.Unknown, null, null),
            Judge(CaughtUpPartition with { HeardAgo = null, SourceEndOffset = null }));
        Assert.Equal((MirrorHealth.Unknown, null, null), Judge());
        Assert.Equal((MirrorHealth.Failing, null, null), Judge(CaughtUpPartition with { Error = "No right to read." }));

        static (MirrorHealth, long?, TimeSpan?) Judge(params MirrorPartition[] reported)
        {
            var status = CreateStatus([Topic(MirrorState.Following, reported)], HealthyRound);
            return (status.Health, status.Topics[0].RecordsBehind, status.Topics[0].TimeBehind);
        }
    }

    [Fact]
    public void A_mirror_is_not_in_sync_while_its_supervisor_is_silent_stuck_or_failing()
    {
        MirrorTopic[] topics = [Topic(MirrorState.Following, CaughtUpPartition)];
        Assert.Equal(MirrorHealth.Unknown, CreateStatus(topics).Health);
        Assert.Equal(MirrorHealth.Unknown, CreateStatus(topics, HealthyRound with { Age = null }).Health);
        Assert.Equal(
            MirrorHealth.Unknown, CreateStatus(topics, HealthyRound with { Age = TimeSpan.FromHours(1) }).Health);
        Assert.Equal(MirrorHealth.Failing, CreateStatus(topics, HealthyRound with { Error = "No response." }).Health);
        Assert.Equal(
            MirrorHealth.Failing,
            CreateStatus(topics, HealthyRound with { Notes = [new("other", "It is not mirrored.", IsWarning: true)] })
                .Health);
    }

    [Fact]
    public void A_mirror_whose_patterns_match_nothing_is_not_in_sync() =>
        Assert.Equal(MirrorHealth.Unknown, CreateStatus([], HealthyRound).Health);

    [Fact]
    public void After_cutover_a_lost_source_is_not_a_failure_but_a_failback_warning_is()
    {
        MirrorTopic[] topics = [Topic(MirrorState.Switched)];
        MirrorNote[] warning = [new("orders", "Something is wrong.", IsWarning: true)];
        Assert.Equal(
            MirrorHealth.Switched,
            CreateStatus(topics, HealthyRound with { Error = "No response.", Notes = warning }).Health);
        Assert.Equal(
            MirrorHealth.Failing,
            CreateStatus(topics, HealthyRound, HealthyRound with { Kind = "back", Notes = warning }).Health);
    }

    [Theory]
    [InlineData("*", "orders", true)]
    [InlineData("*", "__consumer_offsets", false)]
    [InlineData("_schemas", "_schemas", false)]
    [InlineData("*", "docker-connect-offsets", false)]
    [InlineData("a,_confluent-metrics", "_confluent-metrics", true)]
    [InlineData("orders", "orders-eu", false)]
    [InlineData("payments, eu-[0-9]{1,2}", "eu-12", true)]
    public void Patterns_match_whole_names_and_exclude_internal_topics(
        string patterns, string topic, bool isTaken) =>
        Assert.Equal(
            isTaken, new MirrorSettings(new Dictionary<string, string> { ["topics"] = patterns }).TakesTopic(topic));

    [Theory]
    [InlineData("shop.orders.region{0}.v1", 20_000)]
    [InlineData("shop.orders.region{0}.v[0-9]+", 1_000)]
    public void A_long_list_chooses_what_each_of_its_patterns_chooses(string pattern, int count)
    {
        var patterns = Enumerable.Range(0, count)
            .Select(number => pattern.Replace("{0}", $"{2 * number}", StringComparison.Ordinal));
        var settings = new MirrorSettings(
            new Dictionary<string, string> { ["bootstrap.servers"] = "a:1", ["topics"] = string.Join(',', patterns) });
        Assert.Null(settings.Check());
        for (var number = 0; number < 2 * count; number++)
        {
            Assert.Equal(number % 2 == 0, settings.TakesTopic($"shop.orders.region{number}.v1"));
            Assert.Equal(number % 2 == 0, settings.TakesTopic($"shop-orders.region{number}_v1"));
            Assert.False(settings.TakesTopic($"shop.ordersxregion{number}.w1"));
        }
    }

    private static MirrorStatus CreateStatus(MirrorTopic[] topics, params MirrorRound[] rounds) =>
        MirrorStatus.Of(
            new MirrorDescription("old", new Dictionary<string, string?>(), "cluster", false, topics, rounds));

    private static MirrorTopic Topic(MirrorState state, params MirrorPartition[] reported) =>
        new("orders", Guid.Empty, Guid.Empty, 1, state, 0, default, false, false, null, [], reported);
}
