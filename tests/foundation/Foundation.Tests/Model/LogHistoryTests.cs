using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class LogHistoryTests
{
    private static readonly Guid Original = Uuid.New(new Random(1));
    private static readonly Guid Copy = Uuid.New(new Random(2));

    [Theory]
    [InlineData("", "", null)]
    [InlineData("1500000000:7", "1500000000:7", null)]
    [InlineData("", "1500000000:7;1600000000:5", 5L)]
    [InlineData("1500000000:7", "1500000000:7;1600000000:9", 9L)]
    [InlineData("1500000000:7", "1600000000:9", 7L)]
    [InlineData("1500000000:7", "1600000000:3", 3L)]
    [InlineData("1500000000:7", "", 7L)]
    public void A_copy_differs_from_the_first_fork_that_only_one_side_has(string before, string after, long? expected)
    {
        var stored = LogHistory.Parse(Original, logId: null, before).GetVersion(0).ToString();
        var copy = LogHistory.Parse(Copy, Uuid.ToText(Original), after);

        Assert.Equal(expected, copy.FindDivergence(0, LogVersion.Parse(stored)));
    }

    [Fact]
    public void A_namesake_differs_from_its_start() =>
        Assert.Equal(0, LogHistory.Parse(Copy, logId: null, forks: null).FindDivergence(0, new(Original, 0)));

    [Fact]
    public void A_topic_that_gets_its_log_id_late_does_not_differ() =>
        Assert.Null(LogHistory.Parse(Copy, Uuid.ToText(Original), forks: null).FindDivergence(0, new(Copy, 0)));

    [Theory]
    [InlineData("", false, null)]
    [InlineData("", true, 0L)]
    [InlineData("1400000000:7", false, null)]
    [InlineData("1400000000:7", true, 7L)]
    [InlineData("1600000000:7", false, 7L)]
    public void A_position_without_a_version_differs_only_on_evidence(string forks, bool isBeyondEnd, long? expected)
    {
        var storedAt = DateTimeOffset.FromUnixTimeSeconds(1_500_000_000);
        var history = LogHistory.Parse(Original, logId: null, forks);

        Assert.Equal(expected, history.InferDivergence(0, isBeyondEnd, storedAt));
    }
}
