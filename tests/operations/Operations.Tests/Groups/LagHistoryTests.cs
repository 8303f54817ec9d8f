using Microsoft.Extensions.Time.Testing;
using Milena.Operations.Groups;

namespace Milena.Operations.Tests.Groups;

public sealed class LagHistoryTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();
    private readonly LagHistory _history;

    public LagHistoryTests() => _history = new LagHistory(_time);

    [Fact]
    public void A_curve_sums_only_the_topics_that_its_reader_sees()
    {
        RecordEachMinute(
            Lag("billing", ("orders", 10), ("salaries", 500)), Lag("billing", ("orders", 30), ("salaries", 700)));

        var all = _history.Read(Lag("billing", ("orders", 0), ("salaries", 0)), LagSeries.MaxAge);
        var orders = _history.Read(Lag("billing", ("orders", 0)), Minute / 2);

        Assert.Equal((Minute, 510, 730), (all.Range, all.Values[0], all.Values[^1]));
        Assert.Equal((Minute / 2, 20, 30), (orders.Range, orders.Values[0], orders.Values[^1]));
    }

    [Fact]
    public void An_unknown_end_offset_is_no_drop_in_lag()
    {
        var lag = Lag("billing", ("orders", 10));
        RecordEachMinute(lag, Lag("billing", ("orders", null)), lag);

        Assert.All(_history.Read(lag, LagSeries.MaxAge).Values, value => Assert.Equal(10, value));
    }

    [Fact]
    public void A_series_keeps_a_day_in_bounded_memory_and_the_last_minutes_whole()
    {
        const int minutes = 3 * 24 * 60;
        var series = new LagSeries(new LagSample(TimeSpan.Zero, 0));
        for (var minute = 1; minute <= minutes; minute++)
        {
            series.Add(new LagSample(Minute * minute, minute));
        }

        Assert.InRange(series.Samples.Count, 2, LagSeries.MaxSamples);
        Assert.InRange(series.Last.At - series.Samples[0].At, LagSeries.MaxAge, LagSeries.MaxAge * 1.1);
        Assert.Equal(minutes - 15, series.Samples[^16].Records);
    }

    [Fact]
    public void A_full_history_takes_a_further_group_only_when_a_user_looks_at_it()
    {
        var crowd = Enumerable.Range(0, LagHistory.MaxSeries).Select(number => Lag($"{number}", ("orders", 1)))
            .ToList();
        var late = Lag("late", ("orders", 1));
        _history.Record(crowd);
        _history.RecordShown(crowd[0]);
        RecordEachMinute(late, late);
        Assert.Empty(_history.Read(late, Minute).Values);

        _history.RecordShown(late);
        _time.Advance(Minute);
        _history.Record([.. crowd, late]);

        Assert.NotEmpty(_history.Read(late, Minute).Values);
        Assert.NotEmpty(_history.Read(crowd[0], Minute).Values);
        Assert.Single(crowd, lag => _history.Read(lag, Minute).Values.Count == 0);
    }

    [Fact]
    public void A_deleted_group_is_forgotten()
    {
        var lag = Lag("billing", ("orders", 10));
        RecordEachMinute(lag, lag);

        _time.Advance(LagHistory.MaxSilence + Minute);
        _history.Record([]);

        Assert.Empty(_history.Read(lag, LagSeries.MaxAge).Values);
    }

    private static GroupLag Lag(string group, params (string Topic, long? End)[] topics) =>
        new(group, [.. topics.Select(topic => new PartitionLag(new(topic.Topic, 0), Committed: 0, topic.End))]);

    private void RecordEachMinute(params GroupLag[] lags)
    {
        foreach (var lag in lags)
        {
            _time.Advance(Minute);
            _history.Record([lag]);
        }
    }
}
