using Milena.Streams.Tests.Tasks;

namespace Milena.Streams.Tests.Windows;

/// <summary>
/// A crash between the changes of a store and the commit has records processed again, with the later state.
/// </summary>
public sealed class UncommittedStoreTests
{
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 1_000_000)]
    [InlineData(true, 1_000_000)]
    public void A_window_that_the_store_has_released_is_not_counted_from_zero(bool sessions, int taskTimeMs)
    {
        var builder = new StreamsBuilder();
        var second = TimeSpan.FromSeconds(1);
        var groups = builder.Stream<string, string>("in").Filter((_, value) => value != "skipped").GroupByKey();
        var counts = sessions
            ? groups.WindowedBy(new SessionWindows(second, TimeSpan.Zero)).Count("counts")
            : groups.WindowedBy(TimeWindows.Tumbling(second, TimeSpan.Zero)).Count("counts");
        counts.ToStream().Map((key, count) => (key.Key, $"{count}")).To("out");
        using var crashed = new TestTask(builder.Build());
        crashed.Task.Open();
        crashed.Add("in", "tea", "skipped", taskTimeMs);
        crashed.Run();
        var committed = crashed.Task.Positions.Single().Value.Metadata;
        crashed.Add("in", "tea", "x", 1000);
        crashed.Add("in", "tea", "x", 1000);
        crashed.Add("in", "milk", "x", 60_000);
        crashed.Run();

        using var next = new TestTask(builder.Build());
        crashed.Logged.ForEach(
            change => next.Task.Stores["counts"].Restore(change.Key, change.Value, change.TimestampMs));
        TaskTimes.Read(committed, next.Task.Context);
        next.Task.Open();
        next.Add("in", "tea", "x", 1000);
        next.Run();
        Assert.Empty(next.Sent);
    }
}
