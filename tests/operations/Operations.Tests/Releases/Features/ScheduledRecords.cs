using Milena.Client;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Delivered, cancelled and pending schedules. The pending one is overdue when this build starts.</summary>
internal sealed class ScheduledRecords(Fixture fixture) : Feature(fixture, "0.4.0")
{
    private const string Topic = "reminders-later";
    private const string Target = "reminders";

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync(Target);
        await Node.CreateTopicAsync(Topic, partitions: 1, "cleanup.policy=compact", $"milena.schedule.target={Target}");
        var nextMonth = ReleaseProgram.Date.AddMonths(1);
        await Node.Client.ScheduleAsync(Topic, "cancelled", "cancelled", nextMonth);
        await Node.Client.ScheduleAsync(Topic, "pending", "replaced", nextMonth);
        await Node.Client.ScheduleAsync(Topic, "pending", "pending", nextMonth);
        await Node.Client.CancelScheduleAsync(Topic, "cancelled");
    }

    public override async Task WorkAsync(int round)
    {
        await Node.Client.ScheduleAsync(Topic, $"{round}", $"round {round}", Node.ClientOptions.Time.GetUtcNow());
        var expected = ListRounds(round, earlier => $"round {earlier}");
        if (round > 0)
        {
            expected.Insert(1, "pending");
        }

        Assert.Equal(expected, await Node.ReadValuesAsync(Target, expected.Count));
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var settings = await Node.Admin.DescribeConfigsAsync(ConfigResource.Topic(Topic));
        facts[$"{Topic}: target"] = [$"{settings["milena.schedule.target"].Value}"];
    }
}
