using System.Text.Json;
using Milena.Client;
using Milena.Commands;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class TopicCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Older_records_are_deleted_and_later_ones_stay()
    {
        var topic = NewName("history");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        var noon = new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);
        for (var minute = 0; minute < 6; minute++)
        {
            await Client.SendAsync(topic, "key", $"{minute}", timestamp: noon.AddMinutes(minute));
        }

        var rejected = await RunAsync("topic", "empty", topic, "--before", "2");
        Assert.Equal(
            "milena: This deletes 2 records in 1 partition. Add --yes to do it without being asked.\n",
            rejected.Errors);
        (await RunAsync("topic", "empty", topic, "--before", "2", "--yes")).Succeeded();
        (await RunAsync("topic", "empty", topic, "--before", "2026-05-01T12:04Z", "--yes")).Succeeded();
        Assert.Equal(["4", "5"], (await RunAsync("consume", topic, "--from", "earliest", "--values-only")).Lines);
    }

    [Theory]
    [InlineData("compact", "compact", true)]
    [InlineData("delete", "compact,delete", true)]
    [InlineData("delete", "delete", false)]
    public async Task Adding_partitions_to_a_compacted_topic_with_records_needs_confirmation(
        string policy, string newPolicy, bool asks)
    {
        var topic = NewName("grown");
        (await RunAsync("topic", "create", topic, "-p", "1", "--set", $"cleanup.policy={policy}")).Succeeded();
        await Client.SendAsync(topic, "key", "value");
        string[] settings = newPolicy == policy ? [] : ["--set", $"cleanup.policy={newPolicy}"];

        var unconfirmed = await RunAsync(["topic", "alter", topic, "--partitions", "2", .. settings]);
        Assert.Equal(asks, unconfirmed.Errors.Contains("two current values", StringComparison.Ordinal));
        Assert.Equal(asks ? 1 : 2, (await Client.Admin.DescribeTopicAsync(topic)).Partitions.Count);

        (await RunAsync(["topic", "alter", topic, "--partitions", "3", "--yes", .. settings])).Succeeded();
        Assert.Equal(3, (await Client.Admin.DescribeTopicAsync(topic)).Partitions.Count);
    }

    [Fact]
    public async Task A_topic_is_created_changed_and_deleted()
    {
        var topic = NewName("orders");
        Assert.Equal(
            $"Created the topic '{topic}' with 3 partitions on 1 broker.\n",
            (await RunAsync("topic", "create", topic, "--partitions", "3", "--set", "retention.ms=60000")).Succeeded());
        (await RunAsync(
            "topic", "alter", topic, "--partitions", "4", "--set", "cleanup.policy=compact", "--reset",
            "retention.ms")).Succeeded();
        using var described = JsonDocument.Parse(
            (await RunAsync("topic", "describe", topic, "--output", "json")).Succeeded());
        Assert.Equal(4, described.RootElement.GetProperty("partitions").GetArrayLength());
        Assert.Equal(
            """[{"setting":"cleanup.policy","value":"compact"}]""",
            described.RootElement.GetProperty("settings").GetRawText());
        (await RunAsync("topic", "delete", topic, "--yes")).Succeeded();
        Assert.DoesNotContain(topic, (await RunAsync("topic", "list")).Succeeded());
    }

    [Fact]
    public async Task List_prints_a_table_or_JSON_lines()
    {
        var name = NewName("listed");
        (await RunAsync("topic", "create", $"{name}-a", $"{name}-b", "--partitions", "2")).Succeeded();
        var table = (await RunAsync("topic", "list", $"{name}-*")).Lines;
        Assert.Equal(
            ["TOPIC", "PARTITIONS", "REPLICAS", "HEALTH"], table[0].Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal([$"{name}-b", "2", "1", "ok"], table[2].Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(
            [
                $$"""{"topic":"{{name}}-a","partitions":2,"replicas":1,"health":"ok"}""",
                $$"""{"topic":"{{name}}-b","partitions":2,"replicas":1,"health":"ok"}"""
            ],
            (await RunAsync("topic", "list", $"{name}-*", "--output", "json")).Lines);
    }

    [Fact]
    public async Task Delete_states_the_data_loss_and_asks_for_confirmation()
    {
        var topic = NewName("precious");
        await Client.SendAsync(topic, "key", "value");
        var withoutTerminal = await RunAsync("topic", "delete", topic);
        Assert.Equal(
            (ExitCodes.Usage,
                $"milena: This deletes '{topic}' with 1 record in 1 partition. Add --yes to do it without being asked.\n"),
            (withoutTerminal.ExitCode, withoutTerminal.Errors));
        var rejected = await RunAsync(["topic", "delete", topic], typed: "no");
        Assert.Equal((ExitCodes.Failure, ""), (rejected.ExitCode, rejected.Output));
        Assert.EndsWith("Go on? [y/N] milena: Nothing was changed.\n", rejected.Errors);
        Assert.Equal(ExitCodes.Success, (await RunAsync(["topic", "empty", topic], typed: "y")).ExitCode);
        Assert.Equal(1, (await Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest))[0].Offset);
        Assert.Equal(ExitCodes.Success, (await RunAsync(["topic", "delete", topic], typed: "yes")).ExitCode);
    }

    [Fact]
    public async Task A_rejection_says_why_and_has_an_exit_code()
    {
        var topic = NewName("twice");
        (await RunAsync("topic", "create", topic)).Succeeded();
        var again = await RunAsync("topic", "create", topic);
        Assert.Equal(
            (ExitCodes.Failure, $"milena: Cannot create the topic '{topic}': Topic '{topic}' already exists.\n"),
            (again.ExitCode, again.Errors));
        (await RunAsync("topic", "create", topic, "--if-not-exists")).Succeeded();
        var missing = await RunAsync("topic", "describe", $"{topic}-no");
        Assert.Equal(
            (ExitCodes.Failure,
                $"milena: Cannot describe the topic '{topic}-no': there is none. 'milena topic list' shows what there is.\n"),
            (missing.ExitCode, missing.Errors));
    }

    [Theory]
    [InlineData("topic", "config", "describe", "topic", "none")]
    [InlineData("group", "group", "describe", "none")]
    [InlineData("transaction", "transaction", "describe", "none")]
    public async Task The_error_for_a_missing_resource_suggests_the_list_command(string kind, params string[] command)
    {
        var run = await RunAsync(command);
        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.EndsWith(
            $" 'none': there is none. 'milena {kind} list' shows what there is.\n",
            run.Errors,
            StringComparison.Ordinal);
    }
}
