using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup;
using Milena.Operations.Tests.Mirrors;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Backup;

/// <summary>The cluster loses or regains records between two runs of a backup.</summary>
[Collection(TwoClusters.Name)]
[Trait("Set", "Full")]
public sealed class BackupAfterLossTests(TwoClusters clusters) : BackupTest(clusters)
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, TestProfile.IsNightly ? 5 : 1)];

    /// <summary>The node writes with the same leader epoch before and after it loses the records.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task A_restore_equals_the_cluster_after_an_old_disk_has_returned(int seed)
    {
        var random = new Random(seed);
        // Whatever the topic loses, it then gets fewer, as many and more records.
        var cases = (
            from lost in Enumerable.Range(0, 3)
            from added in Enumerable.Range(0, 4)
            select (Topic: $"{Name}-{lost}-{added}", Lost: lost, Added: added)).ToList();
        using var node = new NodeWithDiskCopy();
        await using (var client = node.Connect())
        {
            foreach (var (topic, _, _) in cases)
            {
                await client.Admin.CreateTopicAsync(topic, 1);
            }

            await WriteRandomlyAsync(client, cases.Select(test => (test.Topic, 2)), random);
        }

        node.CopyDisk();
        await using (var client = node.Connect())
        {
            await WriteRandomlyAsync(client, cases.Select(test => (test.Topic, test.Lost)), random);
            await BackUpAsync(client);
        }

        node.PutDiskBack();
        await using var source = node.Connect();
        await WriteRandomlyAsync(source, cases.Select(test => (test.Topic, test.Added)), random);

        var generations = (await BackUpAsync(source)).Manifest.Topics.ToDictionary(topic => topic.Name);
        await RestoreAsync();

        foreach (var (topic, lost, _) in cases)
        {
            Assert.Equal(await ReadRecordsAsync(source, topic), await ReadRecordsAsync(Target, topic));
            Assert.True(lost > 0 || generations[topic].Generation == 1, $"{topic} has lost nothing.");
        }
    }

    [Fact]
    public async Task A_loss_is_found_if_a_marker_has_taken_the_offset_of_the_last_saved_record()
    {
        using var node = new NodeWithDiskCopy();
        await using (var client = node.Connect())
        {
            await client.Admin.CreateTopicAsync(Name, 1);
        }

        node.CopyDisk();
        await using (var client = node.Connect())
        {
            await client.SendAsync(Name, "lost", "1");
            await client.SendAsync(Name, "lost", "2");
            await BackUpAsync(client);
        }

        node.PutDiskBack();
        await using var source = node.Connect();
        await using var producer = source.CreateProducer(new() { TransactionalId = Name });
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(Name, "new"u8.ToArray(), []);
        await transaction.CommitAsync();
        await WaitForMarkerAsync(source, Name);

        await BackUpAsync(source);
        await RestoreAsync();

        Assert.Equal([(0, "new", "")], await ReadRecordsAsync(Target, Name));
    }

    [Fact]
    public async Task A_topic_without_new_records_needs_no_permission_to_read()
    {
        var settings = new Dictionary<string, string>
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["allow.everyone.if.no.acl.found"] = "true",
        };
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Settings = settings });
        await broker.Client.Admin.CreateTopicAsync(Name, 1);
        await broker.Client.SendAsync(Name, "key", "value");
        await BackUpAsync(broker.Client);
        AclRule[] rules =
        [
            new(AclResourceType.Topic, Name, "User:ANONYMOUS", AclOperation.Write),
            new(AclResourceType.Topic, Name, "User:ANONYMOUS", AclOperation.DescribeConfigs),
        ];
        (await broker.Client.Admin.CreateAclsAsync(rules)).ThrowIfFailed();
        await Wait.UntilAsync(() => broker.Client.Admin.DescribeAclsAsync(), found => found.Count == rules.Length);

        var result = await BackUpAsync(broker.Client);

        Assert.Equal(1, Assert.Single(result.Manifest.Topics).Partitions[0].Records);
        await broker.Client.SendAsync(Name, "later", "value");
        await Assert.ThrowsAnyAsync<ClientException>(() => BackUpAsync(broker.Client));
    }

    [Fact]
    public async Task A_loss_is_found_although_compaction_has_removed_the_record_at_the_saved_end()
    {
        using var node = new NodeWithDiskCopy();
        await using (var client = node.Connect())
        {
            await client.Admin.CreateTopicAsync(Name, 1, configs: EagerCompaction);
        }

        node.CopyDisk();
        await using (var client = node.Connect())
        {
            await client.SendAsync(Name, "lost", "1");
            await client.SendAsync(Name, "frequent", "1");
            await BackUpAsync(client);
        }

        node.PutDiskBack();
        // As after an unclean election, the new records get a later leader epoch than the lost ones.
        node.Restart();
        await using var source = node.Connect();
        await source.SendAsync(Name, "rare", "2");
        await source.SendAsync(Name, "frequent", "2");
        await OverwriteAndCompactAsync(source, "frequent", remainingRecords: 3);

        var result = await BackUpAsync(source);
        await RestoreAsync();

        Assert.Contains(result.Notes, note => note.Contains("has lost records", StringComparison.Ordinal));
        Assert.Equal(await ReadRecordsAsync(source, Name), await ReadRecordsAsync(Target, Name));
    }

    [Fact]
    public async Task Compaction_and_retention_of_the_last_saved_record_are_no_loss()
    {
        var expiring = $"{Name}-expiring";
        await Source.Admin.CreateTopicAsync(Name, 1, configs: EagerCompaction);
        await Source.Admin.CreateTopicAsync(expiring, 1);
        await Source.SendAsync(Name, "key", "1");
        await Source.SendAsync(expiring, "key", "1");
        await BackUpAsync();
        await OverwriteAndCompactAsync(Source, "key", remainingRecords: 2);
        var deletes = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>
        {
            [ConfigResource.Topic(Name)] = [ConfigChange.Set("cleanup.policy", "delete")],
        };
        (await Source.Admin.AlterConfigsAsync(deletes)).ThrowIfFailed();
        await Source.SendAsync(expiring, "key", "2");
        await Source.Admin.DeleteRecordsAsync(new TopicPartition(expiring, 0), 1);

        var result = await BackUpAsync();

        Assert.Equal(3, result.Records);
        Assert.Empty(result.Manifest.EarlierTopics);
    }

    [Fact]
    public async Task A_run_fails_if_saved_records_are_replaced_between_its_check_and_its_copy()
    {
        using var node = new NodeWithDiskCopy();
        await using (var client = node.Connect())
        {
            await client.Admin.CreateTopicAsync(Name, 1);
        }

        node.CopyDisk();
        await using (var client = node.Connect())
        {
            await client.SendAsync(Name, "saved", "value");
            await BackUpAsync(client);
            await client.SendAsync(Name, "unsaved", "value");
        }

        var loss = new Lazy<Task>(async () =>
        {
            node.PutDiskBack();
            await using var client = node.Connect();
            await client.SendAsync(Name, "first", "value");
            await client.SendAsync(Name, "second", "value");
        });
        // The first fetch is that of the check.
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.Fetch ? loss.Value : Task.CompletedTask,
        };
        await using var source = MilenaClient.Connect(transport, node.Address);

        var error = await Assert.ThrowsAsync<BackupException>(() => BackUpAsync(source));

        Assert.Contains("has lost records", error.Message, StringComparison.Ordinal);
        await BackUpAsync(source);
        await RestoreAsync();
        Assert.Equal(["first", "second"], (await ReadRecordsAsync(Target, Name)).Select(record => record.Key));
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task Records_that_return_are_copied_if_the_backup_lacks_them(int savedRecords, int generation)
    {
        const int ReturningRecords = 2;
        using var node = new NodeWithDiskCopy();
        await using (var client = node.Connect())
        {
            await client.Admin.CreateTopicAsync(Name, 1);
            for (var count = 1; count <= ReturningRecords; count++)
            {
                await client.SendAsync(Name, "key", $"{count}");
                if (count == savedRecords)
                {
                    await BackUpAsync(client);
                }
            }
        }

        node.CopyDisk();
        await using (var client = node.Connect())
        {
            await client.Admin.DeleteRecordsAsync(new TopicPartition(Name, 0), ReturningRecords);
            await BackUpAsync(client);
        }

        node.PutDiskBack();
        await using var source = node.Connect();

        var result = await BackUpAsync(source);
        await RestoreAsync();

        Assert.Equal(generation, Assert.Single(result.Manifest.Topics).Generation);
        Assert.Equal(ReturningRecords, (await ReadRecordsAsync(Target, Name)).Count);
        Assert.Equal(generation, Assert.Single((await BackUpAsync(source)).Manifest.Topics).Generation);
    }

    /// <summary>Writes each record plainly, in a committed transaction, or in an aborted one.</summary>
    private static async Task WriteRandomlyAsync(
        MilenaClient client, IEnumerable<(string Topic, int Count)> topics, Random random)
    {
        await using var producer = client.CreateProducer(new() { TransactionalId = $"writer-{random.Next()}" });
        foreach (var topic in topics.SelectMany(topic => Enumerable.Repeat(topic.Topic, topic.Count)))
        {
            var value = $"{random.Next()}";
            if (random.Next(2) == 0)
            {
                await client.SendAsync(topic, "key", value);
                continue;
            }

            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(topic, "key"u8.ToArray(), Encoding.UTF8.GetBytes(value));
            await (random.Next(2) == 0 ? transaction.CommitAsync() : transaction.AbortAsync());
            await WaitForMarkerAsync(client, topic);
        }
    }

    private static Task WaitForMarkerAsync(MilenaClient client, string topic) =>
        Wait.UntilAsync(
            async () =>
            {
                var stable = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted: true);
                var latest = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest);
                return latest[0].Offset - stable[0].Offset;
            },
            unstable => unstable == 0);

    private async Task OverwriteAndCompactAsync(MilenaClient client, string key, int remainingRecords)
    {
        await client.SendAsync(Name, key, "newest");
        // A later timestamp closes the segment, which can then be compacted.
        await client.SendAsync(Name, "other", "0", timestamp: DateTimeOffset.UtcNow.AddSeconds(1));
        await Wait.UntilAsync(() => ReadRecordsAsync(client, Name), records => records.Count == remainingRecords);
    }
}
