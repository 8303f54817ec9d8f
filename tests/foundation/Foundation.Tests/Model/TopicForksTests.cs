using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class TopicForksTests
{
    [Fact]
    public void Offsets_that_do_not_fit_into_the_setting_are_left_out_from_the_oldest_fork_on()
    {
        List<long> ends = [.. Enumerable.Range(0, 2000).Select(partition => 5_000_000_000L + partition)];

        var forks = TopicForks.Parse(
            TopicForks.None.Add(DateTimeOffset.UnixEpoch, ends).Add(DateTimeOffset.UnixEpoch, ends).ToString()).All;

        Assert.Equal(ends, forks[1].StartOffsets);
        Assert.Equal((ends[800], 0), (forks[0].StartOf(800), forks[0].StartOf(1999)));
    }
}
