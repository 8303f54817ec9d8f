using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Windows;

public sealed class SessionAggregateTests
{
    [Fact]
    public void A_reducer_that_changes_its_argument_does_not_change_the_old_value_that_is_subtracted()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, Amount>("in").GroupByKey().WindowedBy(new SessionWindows(TimeSpan.FromSeconds(10)))
            .Reduce((sum, next) =>
            {
                sum.Total += next.Total;
                return sum;
            })
            .GroupBy((_, sum) => ("all", sum.Total))
            .Reduce((total, added) => total + added, (total, removed) => total - removed)
            .ToStream().To("out");
        using var driver = new TopologyTestDriver(builder.Build(), DateTimeOffset.UnixEpoch);
        foreach (var second in (int[])[1, 2, 3])
        {
            driver.Send("in", "key", new Amount { Total = 10 }, DateTimeOffset.FromUnixTimeSeconds(second));
        }

        Assert.Equal(30, driver.ReadAll<string, long>("out").Last().Value);
    }

    public sealed class Amount
    {
        public long Total { get; set; }
    }
}
