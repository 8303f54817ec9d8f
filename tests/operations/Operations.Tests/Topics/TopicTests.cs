using Milena.Client;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Topics;
using Milena.Testing;

namespace Milena.Operations.Tests.Topics;

public sealed class TopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private MilenaClient Client => milena.Broker.Client;

    private AdminClient Admin => Client.Admin;

    [Fact]
    public async Task Topic_lists_are_filtered_sorted_and_paged()
    {
        await Admin.CreateTopicAsync(
            "listed-small", partitions: 1, configs: new Dictionary<string, string> { ["retention.ms"] = "1000000" });
        await Admin.CreateTopicAsync("listed-large", partitions: 3);
        await Admin.CreateTopicAsync("_listed-state", partitions: 1);
        await Client.SendAsync("listed-large", "key", "value");
        await using var history = new ClusterHistory(Admin);
        var cluster = await history.SurveyAsync();

        var found = await new TopicQuery("LISTED", Order: TopicOrder.Records, IsDescending: true, Take: 1)
            .FindAsync(cluster, Admin);
        Assert.Equal((2, 1), (found.Total, found.HiddenInternal));
        var largest = Assert.Single(found.Rows).Topic;
        Assert.Equal(("listed-large", 3, 1L), (largest.Name, largest.Partitions, largest.Records));
        Assert.True(largest.Bytes > 0, "The topic has a record and no size.");

        var next = await new TopicQuery("listed", Order: TopicOrder.Records, IsDescending: true, Skip: 1, Take: 1)
            .FindAsync(cluster, Admin);
        Assert.Equal("retention.ms", Assert.Single(Assert.Single(next.Rows).OwnSettings).Name);
        Assert.Equal(3, (await new TopicQuery("listed", IncludeInternal: true).FindAsync(cluster, Admin)).Rows.Count);
        Assert.Equal(0, (await new TopicQuery("listed", OnlyUnhealthy: true).FindAsync(cluster, Admin)).Total);
    }

    [Fact]
    public async Task A_long_list_is_grouped_by_the_name_segment_after_the_common_prefix()
    {
        string[] names =
        [
            "acme.hr.pay", "acme.hr.staff", "acme.shop-carts", "acme.shop-orders", "acme.shop-users",
            "acme.web.clicks", "acme.x",
        ];
        (await Admin.CreateTopicsAsync(names.Select(name => new NewTopic(name, 1, 1)))).ThrowIfFailed();
        await using var history = new ClusterHistory(Admin);
        var cluster = await history.SurveyAsync();

        var found = await new TopicQuery("acme", Take: 3).FindAsync(cluster, Admin);
        Assert.Equal([new("acme.hr.", 2), new("acme.shop-", 3)], found.Prefixes);
        var shop = await new TopicQuery(Take: 3, Prefix: "acme.shop-").FindAsync(cluster, Admin);
        Assert.Equal(names[2..5], shop.Rows.Select(row => row.Topic.Name));
    }

    [Fact]
    public async Task CopyTopic_copies_the_partition_count_and_settings_but_no_records()
    {
        await Admin.CreateTopicAsync(
            "copied", partitions: 2, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await Client.SendAsync("copied", "key", "value");
        await Admin.CopyTopicAsync("copied", "copied-again");
        var copy = await TopicDetails.LoadAsync(Admin, "copied-again");
        Assert.Equal((2, 0L), (copy.Partitions.Count, copy.Records));
        Assert.Equal(
            "compact",
            (await Admin.DescribeConfigsAsync(ConfigResource.Topic("copied-again")))["cleanup.policy"].Value);
    }

    [Fact]
    public async Task EmptyTopic_deletes_records_without_resetting_offsets()
    {
        await Admin.CreateTopicAsync("emptied", partitions: 1);
        await Client.SendAsync("emptied", "key", "value");
        await Admin.EmptyTopicAsync("emptied");
        Assert.Equal(0, (await TopicDetails.LoadAsync(Admin, "emptied")).Records);
        Assert.Equal(1, (await Client.SendAsync("emptied", "key", "value")).Offset);
    }

    [Fact]
    public async Task A_compacted_topic_is_not_emptied()
    {
        await Admin.CreateTopicAsync(
            "kept", partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await Client.SendAsync("kept", "key", "value");
        Assert.Equal(
            ErrorCode.PolicyViolation,
            (await Assert.ThrowsAsync<ClientException>(() => Admin.EmptyTopicAsync("kept"))).Code);
    }

    [Fact]
    public async Task Readers_are_reported_with_their_lag()
    {
        await Admin.CreateTopicAsync("read", partitions: 1);
        for (var record = 0; record < 3; record++)
        {
            await Client.SendAsync("read", "key", "value");
        }

        await Admin.AlterGroupOffsetsAsync("readers", new Dictionary<TopicPartition, long> { [new("read", 0)] = 1 });
        var reader = Assert.Single(await Admin.ListReadersAsync("read"));
        Assert.Equal(("readers", 2L), (reader.Group, reader.LagIn(await TopicDetails.LoadAsync(Admin, "read"))));
    }
}
