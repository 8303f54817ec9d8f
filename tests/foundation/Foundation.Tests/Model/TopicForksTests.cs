using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class TopicForksTests
{
    [Fact]
    public void Start_offsets_of_the_oldest_fork_are_dropped_first_when_the_setting_is_too_long()
    {
        List<long> ends = [.. Enumerable.Range(0, 2000).Select(partition => 5_000_000_000L + partition)];

        var forks = TopicForks.Parse(
            TopicForks.None.Add(DateTimeOffset.UnixEpoch, ends).Add(DateTimeOffset.UnixEpoch, ends).ToSetting()).All;

        Assert.Equal(ends, forks[1].StartOffsets);
        Assert.Equal((ends[800], 0), (forks[0].GetStartOffset(800), forks[0].GetStartOffset(1999)));
    }
}
