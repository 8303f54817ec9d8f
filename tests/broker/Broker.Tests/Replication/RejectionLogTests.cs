using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Producing;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

public sealed class RejectionLogTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Each_cause_is_logged_once_a_minute_whatever_its_numbers()
    {
        using var logs = new CapturedLogs();
        var rejections = new RejectionLog(logs, _time);

        for (var second = 0; second < 120; second++)
        {
            rejections.ReportOutcome("orders", "shop", ErrorCode.InvalidRecord, $"It belongs in partition {second}.");
            rejections.ReportOutcome("orders", "shop", ErrorCode.InvalidRecord, "It needs a key.");
            rejections.ReportOutcome("orders", "shop", ErrorCode.NotLeaderOrFollower, reason: null);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(4, logs.Messages.Count);
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(300, 100)]
    public void Ever_new_causes_fill_a_bounded_number_of_lines(int topics, int lines)
    {
        using var logs = new CapturedLogs();
        var rejections = new RejectionLog(logs, _time);

        for (var i = 0; i < 300; i++)
        {
            rejections.ReportOutcome($"topic-{i % topics}", "two\nlines", ErrorCode.InvalidRecord, new string('x', i));
        }

        Assert.Equal(lines, logs.Messages.Count);
        Assert.All(logs.Messages, line => Assert.Contains("'two lines'", line, StringComparison.Ordinal));
    }
}
