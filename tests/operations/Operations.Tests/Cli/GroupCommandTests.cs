using System.Text.Json;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class GroupCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_reset_can_be_previewed_and_requires_confirmation()
    {
        var (topic, group) = await CreateTopicAndGroupAsync(records: 5, read: 4);
        Assert.Matches($@"(?m)^{group} +classic +Empty +0 +1$", (await RunAsync("group", "list", group)).Succeeded());

        var preview = (await RunAsync("group", "reset", group, "--to", "-3", "--dry-run", "--output", "json"))
            .Succeeded();
        Assert.Equal(
            $$"""{"topic":"{{topic}}","partition":0,"from":4,"to":1,"readAgain":3,"leftOut":0}""" + "\n", preview);
        Assert.Equal(4, await GetCommittedOffsetAsync(group, topic));

        var rejected = await RunAsync("group", "reset", group, "--to", "earliest");
        Assert.Equal(
            (ExitCodes.Usage,
                $"milena: The group '{group}' will read 4 records again, and leave 0 out. Add --yes to do it without being asked.\n"),
            (rejected.ExitCode, rejected.Errors));
        Assert.Equal(4, await GetCommittedOffsetAsync(group, topic));

        (await RunAsync("group", "reset", group, "--to", "earliest", "--topic", $"{topic}:0", "--yes")).Succeeded();
        Assert.Equal(0, await GetCommittedOffsetAsync(group, topic));
    }

    [Fact]
    public async Task A_group_is_described_and_deleted()
    {
        var (topic, group) = await CreateTopicAndGroupAsync(records: 3, read: 1);
        using var described = JsonDocument.Parse(
            (await RunAsync("group", "describe", group, "--output", "json")).Succeeded());
        Assert.Equal(2, described.RootElement.GetProperty("lag").GetInt64());
        Assert.Equal(topic, described.RootElement.GetProperty("partitions")[0].GetProperty("topic").GetString());
        Assert.True(described.RootElement.TryGetProperty("unreadSince", out _));
        Assert.True(described.RootElement.GetProperty("partitions")[0].TryGetProperty("unreadSince", out _));
        Assert.Contains("LAG SINCE", (await RunAsync("group", "describe", group)).Succeeded());
        (await RunAsync("group", "delete", group, "--yes")).Succeeded();
        var gone = await RunAsync("group", "describe", group);
        Assert.Equal((ExitCodes.Failure, ""), (gone.ExitCode, gone.Output));
    }

    [Fact]
    public async Task The_lag_of_a_group_that_has_committed_nothing_is_unknown()
    {
        var topic = NewName("orders");
        var group = NewName("stuck");
        await Client.SendAsync(topic, "key", "value");
        var timeout = Wait.Token();
        await using var consumer = Client.CreateConsumer<string, string>(
            [topic], group, new ConsumerOptions { AutoCommitInterval = TimeSpan.Zero });
        await consumer.NextAsync(timeout);

        using var described = JsonDocument.Parse(
            (await RunAsync("group", "describe", group, "--output", "json")).Succeeded());
        var partition = described.RootElement.GetProperty("partitions")[0];
        Assert.Equal(topic, partition.GetProperty("topic").GetString());
        Assert.Equal(JsonValueKind.Null, partition.GetProperty("lag").ValueKind);
        Assert.Equal(JsonValueKind.Null, described.RootElement.GetProperty("lag").ValueKind);
        Assert.Matches($"(?m)^{group} .* 1 +-$", (await RunAsync("group", "list", group)).Succeeded());
    }

    [Fact]
    public async Task A_share_group_can_be_listed_described_reset_and_deleted()
    {
        var topic = NewName("jobs");
        var group = NewName("workers");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await Client.Admin.AlterConfigAsync(ConfigResource.Group(group), "share.auto.offset.reset", "earliest");
        for (var i = 0; i < 3; i++)
        {
            await Client.SendAsync(topic, "key", $"{i}");
        }

        var timeout = Wait.Token();
        await using (var client = MilenaClient.Connect(Server))
        await using (var consumer = client.CreateShareConsumer<string, string>(
            [topic], group, new ShareConsumerOptions { AcceptsByItself = false }))
        {
            consumer.Acknowledge(await consumer.NextAsync(timeout));
            await consumer.CommitAsync(timeout);
            Assert.Matches(
                $"(?m)^{group} +share +Stable +1 +2$",
                (await RunAsync("group", "list", "--type", "share")).Succeeded());
        }

        using var described = JsonDocument.Parse(
            (await RunAsync("group", "describe", group, "--output", "json")).Succeeded());
        Assert.Equal(
            (1, 2),
            (described.RootElement.GetProperty("partitions")[0].GetProperty("committed").GetInt64(),
                described.RootElement.GetProperty("lag").GetInt64()));
        (await RunAsync("group", "reset", group, "--to", "latest", "--yes")).Succeeded();
        Assert.Equal(
            3, (await Client.Admin.ListShareOffsetsAsync([group]))[group][new TopicPartition(topic, 0)].Offset);
        (await RunAsync("group", "delete", group, "--topic", topic, "--yes")).Succeeded();
        Assert.Empty((await Client.Admin.ListShareOffsetsAsync([group]))[group]);
        (await RunAsync("group", "delete", group, "--yes")).Succeeded();
    }

    private async Task<(string Topic, string Group)> CreateTopicAndGroupAsync(int records, int read)
    {
        var topic = NewName("orders");
        var group = NewName("billing");
        for (var i = 0; i < records; i++)
        {
            await Client.SendAsync(topic, "key", $"{i}");
        }

        (await Client.Admin.AlterGroupOffsetsAsync(
            group, new Dictionary<TopicPartition, long> { [new(topic, 0)] = read })).ThrowIfFailed();
        return (topic, group);
    }

    private async Task<long> GetCommittedOffsetAsync(string group, string topic) =>
        (await Client.Admin.ListGroupOffsetsAsync(group))[new TopicPartition(topic, 0)].Offset;
}
