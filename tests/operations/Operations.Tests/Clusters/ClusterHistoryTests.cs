using Milena.Operations.Clusters;
using Milena.Support;

namespace Milena.Operations.Tests.Clusters;

/// <summary>Tests the rates computed from successive surveys, which are snapshots of the cluster.</summary>
public sealed class ClusterHistoryTests
{
    private static readonly Guid Id = Guid.Parse("11111111-1111-1111-1111-111111111111");

    private readonly SettableClock _time = new(DateTimeOffset.UnixEpoch);
    private long _endOffset;
    private int _surveyCount;

    [Fact]
    public async Task Rates_are_computed_from_the_previous_snapshot()
    {
        await using var history = CreateHistory();
        await AdvanceAndSurveyAsync(history, seconds: 0, written: 0);
        var survey = await AdvanceAndSurveyAsync(history, seconds: 20, written: 100);
        Assert.Equal(5, Assert.Single(survey.Topics).RecordsPerSecond);
        Assert.Equal(50, survey.BytesPerSecond);
    }

    [Fact]
    public async Task Rates_use_an_older_snapshot_if_the_previous_one_is_too_recent()
    {
        await using var history = CreateHistory();
        await AdvanceAndSurveyAsync(history, seconds: 0, written: 0);
        await AdvanceAndSurveyAsync(history, seconds: 20, written: 100);
        var survey = await AdvanceAndSurveyAsync(history, seconds: 5, written: 100);
        // 200 records in 25 seconds, not 100 in 5.
        Assert.Equal(8, survey.RecordsPerSecond);
    }

    [Fact]
    public async Task A_snapshot_is_cached_until_the_cluster_changes()
    {
        await using var history = CreateHistory();
        var first = await history.SurveyAsync();
        Assert.Same(first, await history.SurveyAsync());
        history.Changed();
        Assert.NotSame(first, await history.SurveyAsync());
        Assert.Equal(2, Volatile.Read(ref _surveyCount));
    }

    [Fact]
    public async Task The_last_hour_is_reported_in_equal_steps()
    {
        await using var history = CreateHistory();
        await AdvanceAndSurveyAsync(history, seconds: 0, written: 0);
        Assert.Empty(history.LastHour());
        await AdvanceAndSurveyAsync(history, seconds: 60, written: 600);
        await AdvanceAndSurveyAsync(history, seconds: 60, written: 1200);
        Assert.Equal([10, 10, 20, 20], history.LastHour(steps: 4).Select(step => step.RecordsPerSecond));

        // What is older than an hour is forgotten.
        for (var minute = 0; minute < 60; minute++)
        {
            await AdvanceAndSurveyAsync(history, seconds: 60, written: 60);
        }

        Assert.All(history.LastHour(), step => Assert.Equal(1, step.RecordsPerSecond, 9));
    }

    [Fact]
    public async Task A_topic_that_was_created_again_begins_without_a_rate()
    {
        var id = Id;
        await using var history = new ClusterHistory((_, _) => Task.FromResult(CreateSnapshot(id, 100)), _time);
        await history.SurveyAsync();
        id = Guid.Parse("22222222-2222-2222-2222-222222222222");
        var survey = await AdvanceAndSurveyAsync(history, seconds: 20, written: 0);
        Assert.Null(Assert.Single(survey.Topics).RecordsPerSecond);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_without_topics_or_leaders_is_not_used_for_rates(bool hasTopic)
    {
        ClusterSnapshot CreateFirstSnapshot() =>
            hasTopic ? CreateSnapshot(Id, -1) : CreateSnapshot(Id, 0) with { Topics = [] };

        await using var history = new ClusterHistory(
            (before, _) => Task.FromResult(before is null ? CreateFirstSnapshot() : CreateSnapshot(Id, _endOffset)),
            _time);
        Assert.Null((await history.SurveyAsync()).RecordsPerSecond);
        var survey = await AdvanceAndSurveyAsync(history, seconds: 20, written: 1000);
        Assert.Null(survey.RecordsPerSecond);
        Assert.Null(Assert.Single(survey.Topics).RecordsPerSecond);
        Assert.Empty(history.LastHour());

        Assert.Equal(50, (await AdvanceAndSurveyAsync(history, seconds: 2, written: 100)).RecordsPerSecond);
        Assert.All(history.LastHour(), step => Assert.Equal(50, step.RecordsPerSecond, 9));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task Surveys_and_rates_continue_when_the_wall_clock_is_set(int days)
    {
        await using var history = CreateHistory();
        await history.SurveyAsync();
        await AdvanceAndSurveyAsync(history, seconds: 20, written: 1000);

        _time.StepWallClock(TimeSpan.FromDays(days));
        _time.Advance(TimeSpan.FromSeconds(20));
        _endOffset += 1000;

        Assert.Equal(50, (await history.SurveyAsync()).RecordsPerSecond);
        Assert.Equal(3, _surveyCount);
        Assert.All(history.LastHour(), step => Assert.Equal(50, step.RecordsPerSecond, 9));
    }

    private ClusterHistory CreateHistory() => new(
        (_, _) =>
        {
            Interlocked.Increment(ref _surveyCount);
            return Task.FromResult(CreateSnapshot(Id, Interlocked.Read(ref _endOffset)));
        },
        _time);

    private Task<ClusterSnapshot> AdvanceAndSurveyAsync(ClusterHistory history, int seconds, long written)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Interlocked.Add(ref _endOffset, written);
        history.Changed();
        return history.SurveyAsync();
    }

    private ClusterSnapshot CreateSnapshot(Guid id, long end) => new(
        _time.GetUtcNow(),
        "cluster",
        1,
        [],
        [new TopicState("orders", id, false, 1, 0, 0) { Numbers = [new PartitionNumbers(1, 0, end, end * 10)] }],
        HasNumbers: true);
}
