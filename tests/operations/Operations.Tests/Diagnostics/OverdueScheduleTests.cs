using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Topics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class OverdueScheduleTests
{
    private const string Paused = "milena.schedule.paused";

    [Fact]
    public void Stalled_partitions_give_one_finding_per_topic_unless_the_stall_is_brief()
    {
        var late = new ScheduleFacts("later", 0, Pending: 9, Overdue: 3, TimeSpan.FromDays(1), Problem: null)
        {
            Stall = TimeSpan.FromMinutes(3),
        };

        Assert.Empty(Check(late with { Stall = TimeSpan.FromMinutes(2) }));
        Assert.Contains("End the transaction", Assert.Single(Check(late)).Remedy, StringComparison.Ordinal);
        Assert.Equal(
            "The schedule topic later has 6 overdue records. Its target is away.",
            Assert.Single(Check(late, late with { Partition = 1, Problem = "Its target is away" })).Problem);
        Assert.Equal(
            "The schedule topic later has no index of partition 0. The disk is full.",
            Assert.Single(Check(late with { Overdue = 0, Problem = "The disk is full." })).Problem);

        static IEnumerable<Finding> Check(params ScheduleFacts[] partitions) => new OverdueSchedules().Check(new Facts
        {
            Brokers =
            [
                .. partitions.Select(
                    facts => new BrokerFacts(facts.Partition) { Report = new() { StalledSchedules = [facts] } }),
            ],
        });
    }

    [Fact]
    [Trait("Set", "Full")]
    [FollowsAdvice(typeof(OverdueSchedules))]
    public async Task Records_without_a_target_are_reported_unless_their_topic_is_paused()
    {
        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);
        var commands = new NodeCommands(node);
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);
        await CreatePausedAsync(client, partitions: 1);
        await client.ScheduleAsync("later", "order-7", "value", DateTimeOffset.UtcNow.AddHours(-1));
        await client.Admin.DeleteTopicAsync("orders");
        var details = await TopicDetails.LoadAsync(client.Admin, "later");
        await Wait.UntilAsync(
            () => TopicSchedules.ReadAsync(client.Admin, details),
            schedules => schedules!.Partitions is [{ Overdue: 1 }]);
        Assert.DoesNotContain("overdue", (await commands.RunAsync("status")).Errors, StringComparison.Ordinal);

        await client.Admin.AlterConfigAsync(ConfigResource.Topic("later"), Paused, "false");
        const string problem = "The schedule topic later has 1 overdue record. The target topic orders does not exist.";
        var finding = await alerts.WaitForAlertAsync<OverdueSchedules>($"{problem} Remove that cause");
        await Wait.UntilAsync(
            () => commands.RunAsync("status"),
            run => run.ExitCode == ExitCodes.Success && run.Errors.Contains(problem, StringComparison.Ordinal));
        await Wait.UntilAsync(
            () => commands.RunAsync("doctor"), run => run.Output.Contains(problem, StringComparison.Ordinal));
        Assert.Matches("Z +0 +0 +order-7", await commands.SucceedAsync(NodeCommands.ExtractCommand(finding)));

        await client.Admin.CreateTopicAsync("orders", 1);
        await alerts.AllClearedAsync();
        await Wait.UntilAsync(
            () => commands.SucceedAsync("topic schedules later"), output => output == "No record is pending.\n");
        Assert.Contains(
            "no schedule topic", (await commands.RunAsync("topic schedules orders")).Errors, StringComparison.Ordinal);
        Assert.Contains(
            "from 1 to 100000",
            (await commands.RunAsync("topic schedules later --max 0")).Errors,
            StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_earliest_pending_schedules_are_listed_regardless_of_the_memory_limit()
    {
        using var node = new NodeProcess().Start([.. NodeProcess.SmallCoordinators]);
        await using var client = MilenaClient.Connect(node.Address);
        await CreatePausedAsync(client, partitions: 3);
        var random = new Random(1);
        var model = new Dictionary<string, (long DueMs, int Partition, long Offset)>();
        for (var step = 0; step < 150; step++)
        {
            var key = random.Next(50).ToString(CultureInfo.InvariantCulture);
            var dueMs = 1_700_000_000_000 + random.Next(20);
            if (random.Next(3) == 0)
            {
                await client.CancelScheduleAsync("later", key);
                model.Remove(key);
                continue;
            }

            var position =
                await client.ScheduleAsync("later", key, "value", DateTimeOffset.FromUnixTimeMilliseconds(dueMs));
            model[key] = (dueMs, position.Partition, position.Offset);
        }

        foreach (var (bytes, count) in new[] { (100_000, 100), (1000, 100), (1000, 10) })
        {
            var listed = await new PendingSchedules(client, "later", bytes).ReadAsync(count, Wait.Token());
            Assert.Equal(
                model.OrderBy(entry => entry.Value).Take(count).Select(entry => (entry.Key, entry.Value)),
                listed.Select(
                    schedule => (Encoding.UTF8.GetString(schedule.Key),
                        (schedule.DueMs, schedule.Partition, schedule.Offset))));
        }
    }

    private static async Task CreatePausedAsync(MilenaClient client, int partitions)
    {
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["milena.schedule.target"] = "orders",
            [Paused] = "true",
        };
        await client.Admin.CreateTopicAsync("orders", 1);
        await client.Admin.CreateTopicAsync("later", partitions, 1, settings);
    }
}
