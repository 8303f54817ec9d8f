using System.Text;
using Milena.Model;

namespace Milena.Client.Tests.Keys;

/// <summary>The settings of a topic with a key index, and what a change of its log does to versions.</summary>
[Collection(NodeFixture.Collection)]
public sealed class KeyTopicTests(NodeFixture node)
{
    private const string PartitionerSetting = "milena.key.partitioner";

    private readonly string _topic = $"keys-{Guid.NewGuid():N}";

    private MilenaClient Client => node.Broker.Client;

    private ConfigResource Resource => ConfigResource.Topic(_topic);

    [Theory]
    [InlineData("retention.ms", "5000", "-1")]
    [InlineData("retention.bytes", "5000", "-1")]
    [InlineData("cleanup.policy", "compact", "delete")]
    public async Task A_topic_keeps_its_records_unless_it_is_told_otherwise(string name, string own, string keeping)
    {
        await CreateTopicAsync(partitions: 1);
        await AssertSettingAsync(keeping);

        await Client.Admin.DeleteTopicAsync(_topic);
        await CreateTopicAsync(partitions: 1, (name, own));
        await AssertSettingAsync(own);

        await Client.Admin.AlterConfigsAsync(Resource, [ConfigChange.Reset(name)]);
        await AssertSettingAsync(keeping);

        async Task AssertSettingAsync(string expected)
        {
            await node.Broker.WaitForMetadataAsync();
            var setting = (await Client.Admin.DescribeConfigsAsync(Resource))[name];
            Assert.Equal((expected, ConfigSource.Topic), (setting.Value, setting.Source));
        }
    }

    [Theory]
    [InlineData("murmur2", "crc32")]
    [InlineData("crc32", "murmur2")]
    public async Task Writers_and_readers_follow_the_partitioner_of_the_topic(string name, string other)
    {
        const int Partitions = 5;
        await CreateTopicAsync(Partitions, (PartitionerSetting, name));
        var partitioner = name == "crc32" ? Partitioners.Consistent : Partitioners.Murmur2;
        foreach (var key in Enumerable.Range(0, 10).Select(length => new string('k', length)))
        {
            var partition = partitioner(_topic, Encoding.UTF8.GetBytes(key), hasKey: true, Partitions);

            var sent = await Client.SendAsync(_topic, key, "sent");
            await Client.Keys.AppendAsync(_topic, key, sent.Offset, "appended");
            await Assert.ThrowsAsync<ClientException>(
                () => Client.SendAsync(_topic, key, "lost", partition: (partition + 1) % Partitions).AsTask());

            var records = await Client.Keys.ReadAsync<string, string>(_topic, key).ToListAsync();
            Assert.Equal(["sent", "appended"], records.Select(record => record.Value));
            Assert.Equal(partition, sent.Partition);
        }

        var error = await Assert.ThrowsAsync<ClientException>(
            () => Client.Admin.AlterConfigAsync(Resource, PartitionerSetting, other));
        Assert.Contains("keys would move", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_version_that_was_read_before_the_topic_was_created_again_conflicts()
    {
        await using var other = node.Broker.CreateClient(new ClientOptions());
        await CreateTopicAsync(partitions: 1);
        await other.Keys.AppendAsync(_topic, "alice", KeyVersion.None, 100);
        var stale = await Client.Keys.ReadLatestAsync<string, int>(_topic, "alice");
        await Client.Admin.DeleteTopicAsync(_topic);
        await CreateTopicAsync(partitions: 1);
        Assert.Equal(stale.Version, await other.Keys.AppendAsync(_topic, "alice", KeyVersion.None, 7));

        await Assert.ThrowsAsync<VersionConflictException>(
            () => Client.Keys.AppendAsync(_topic, "alice", stale.Version, 101));

        var fresh = await Client.Keys.ReadLatestAsync<string, int>(_topic, "alice");
        Assert.Equal(1, await Client.Keys.AppendAsync(_topic, "alice", fresh.Version, 8));
    }

    [Fact]
    public async Task A_fork_ends_only_the_versions_from_its_start_on()
    {
        await CreateTopicAsync(partitions: 1);
        var kept = await Client.Keys.AppendAsync(_topic, "alice", KeyVersion.None, 1);
        var lost = await Client.Keys.AppendAsync(_topic, "bob", KeyVersion.None, 1);
        await Client.Admin.AlterConfigAsync(Resource, "milena.forks", $"1800000000:{lost}");
        await node.Broker.WaitForMetadataAsync();

        await Assert.ThrowsAsync<VersionConflictException>(() => Client.Keys.AppendAsync(_topic, "bob", lost, 2));
        Assert.Equal(2, await Client.Keys.AppendAsync(_topic, "alice", kept, 2));
    }

    private async Task CreateTopicAsync(int partitions, params (string Name, string Value)[] settings)
    {
        var configs = settings.ToDictionary();
        configs[KeyIndexes.Setting] = "true";
        await Client.Admin.CreateTopicAsync(_topic, partitions, configs: configs);
    }
}
