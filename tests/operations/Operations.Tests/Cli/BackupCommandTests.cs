using System.Net.Http.Json;
using System.Text;
using Milena.Cli;
using Milena.Client;
using Milena.Commands;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Trait("Set", "Full")]
public sealed class BackupCommandTests(BackupCommandTests.Source milena)
    : CommandTest(milena), IClassFixture<BackupCommandTests.Source>, IDisposable
{
    private static readonly DateTimeOffset Noon = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-backup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Restore_recreates_records_offsets_configs_ACLs_quotas_and_schemas_in_another_cluster()
    {
        var orderCount = await FillAsync();
        await using var target = await MilenaTestBroker.StartAsync(Options);
        Assert.Equal(0, (await RunAsync("backup", _folder)).ExitCode);
        // The second backup is incremental: it copies only the record added here.
        orderCount += 1;
        await Client.SendAsync("orders", "late", "value", partition: 1, timestamp: Noon);
        await CommitAsync("done", 1, await GetEndOffsetAsync("orders", 1));
        var second = await RunAsync("backup", _folder, "--topics", "orders");
        Assert.Equal((0, $"Copied 1 new record of 1 topic to {_folder}.\n"), (second.ExitCode, second.Output));

        var restored = await Run.OfAsync(["restore", _folder, "--server", target.BootstrapServers]);
        var totalRecords = orderCount + 2 + await GetEndOffsetAsync("_schemas", 0);
        Assert.Equal(
            (0, $"Restored {totalRecords} records of 3 topics, and the offsets of 3 groups."),
            (restored.ExitCode, restored.Output.Trim()));

        Assert.Equal(
            await ReadAsync(Client, "orders", orderCount), await ReadAsync(target.Client, "orders", orderCount));
        Assert.Equal(await ReadAsync(Client, "states", 2), await ReadAsync(target.Client, "states", 2));
        var ends = await target.Client.Admin.ListOffsetsAsync("orders", OffsetSpec.Latest);
        Assert.Equal(await GetEndOffsetAsync("orders", 0), ends[0].Offset);
        foreach (var (group, partition) in new[] { ("halfway", 0), ("done", 0), ("done", 1) })
        {
            Assert.Equal(
                await DescribeNextRecordAsync(Client, group, partition),
                await DescribeNextRecordAsync(target.Client, group, partition));
        }

        Assert.Equal(
            4,
            (await target.Client.Admin.ListShareOffsetsAsync(["sharers"]))["sharers"][new TopicPartition(
                "orders", 0)].Offset);
        Assert.Equal(
            "50000",
            (await target.Client.Admin.DescribeConfigsAsync(
                ConfigResource.Group("halfway")))["consumer.session.timeout.ms"].Value);
        Assert.Equal(
            "2000000",
            (await target.Client.Admin.DescribeConfigsAsync(ConfigResource.AllBrokers))["message.max.bytes"].Value);
        var settings = await target.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic("states"));
        Assert.Equal(
            ("compact", "LogAppendTime"), (settings["cleanup.policy"].Value, settings["message.timestamp.type"].Value));
        Assert.Equal(
            ConfigSource.Default,
            (await target.Client.Admin.DescribeConfigsAsync(
                ConfigResource.Topic("orders")))["message.timestamp.type"].Source);
        Assert.Equal(await ReadPasswordHashesAsync(Client), await ReadPasswordHashesAsync(target.Client));
        if (!OperatingSystem.IsWindows())
        {
            Assert.False(File.GetUnixFileMode(Path.Combine(_folder, "manifest.json")).HasFlag(UnixFileMode.OtherRead));
        }

        Assert.Equal(await Client.Admin.DescribeAclsAsync(), await target.Client.Admin.DescribeAclsAsync());
        Assert.Equal(
            1e6, (await target.Client.Admin.DescribeQuotasAsync())[new QuotaEntity("alice")]["producer_byte_rate"]);
        using var http = CreateRegistryClient();
        Assert.Contains(
            "\\\"string\\\"",
            await http.GetStringAsync($"{target.SchemaRegistryUrl}/subjects/orders-value/versions/1"));

        await target.Client.SendAsync("orders", "new", "value");
        var again = await Run.OfAsync(["restore", _folder, "--topics", "orders", "--server", target.BootstrapServers]);
        Assert.Equal(
            (ExitCodes.Failure, "milena: These topics have records already: orders. Nothing was changed.\n"),
            (again.ExitCode, again.Errors));
    }

    [Fact]
    public async Task A_compacted_topic_is_copied_in_full_if_its_tombstones_may_have_expired()
    {
        var topic = NewName("forgetful");
        await Client.Admin.CreateTopicAsync(
            topic,
            partitions: 1,
            configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact", ["delete.retention.ms"] = "0" });
        await Client.SendAsync(topic, "key", "value");
        for (var run = 0; run < 2; run++)
        {
            Assert.Equal(
                $"Copied 1 new record of 1 topic to {_folder}.\n",
                (await RunAsync("backup", _folder, "--topics", topic)).Output);
        }

        Assert.Equal(
            "00000000000000000000.1.log",
            Path.GetFileName(Assert.Single(Directory.GetFiles(Path.Combine(_folder, $"{topic}-0")))));
        Assert.Equal(0, (await RunAsync("restore", _folder, "--append", "--dry-run")).ExitCode);
        // Clean up, because another test of this class backs up every topic of the shared broker.
        await Client.Admin.DeleteTopicAsync(topic);
    }

    [Fact]
    public async Task Restore_accepts_timestamps_that_default_topic_settings_would_reject()
    {
        var topic = NewName("planned");
        await Client.Admin.CreateTopicAsync(
            topic,
            partitions: 1,
            configs: new Dictionary<string, string> { ["message.timestamp.after.max.ms"] = $"{long.MaxValue}" });
        await Client.SendAsync(topic, "key", "value", timestamp: DateTimeOffset.UtcNow.AddDays(2));
        Assert.Equal(0, (await RunAsync("backup", _folder, "--topics", topic)).ExitCode);
        await Client.Admin.DeleteTopicAsync(topic);
        var restored = await RunAsync("restore", _folder, "--topics", topic);
        Assert.Equal(
            (0, "Restored 1 record of 1 topic, and the offsets of 0 groups.\n"), (restored.ExitCode, restored.Output));
        var settings = await Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic));
        Assert.Equal($"{long.MaxValue}", settings["message.timestamp.after.max.ms"].Value);
        Assert.Equal(ConfigSource.Default, settings["message.timestamp.before.max.ms"].Source);
        // Clean up, because another test of this class backs up every topic of the shared broker.
        await Client.Admin.DeleteTopicAsync(topic);
    }

    [Fact]
    public async Task A_backup_that_is_damaged_or_incomplete_is_refused_with_the_name_of_the_file()
    {
        var topic = NewName("damaged");
        await Client.SendAsync(topic, "key", "value", partition: 0);
        var manifest = Path.Combine(_folder, "manifest.json");
        Assert.Equal(
            (ExitCodes.Failure,
                $"milena: {manifest} is missing: {_folder} holds no backup, or one that was not completed.\n"),
            await TryRestoreAsync());
        Assert.Equal(0, (await RunAsync("backup", _folder, "--topics", topic)).ExitCode);
        Assert.Equal(0, (await RunAsync("restore", _folder, "--append", "--dry-run")).ExitCode);

        var file = Path.Combine(_folder, $"{topic}-0", "00000000000000000000.log");
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[^1] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);
        Assert.Equal(
            (ExitCodes.Failure, $"milena: {file} is damaged: its checksum is wrong.\n"), await TryRestoreAsync());
        File.Delete(file);
        Assert.StartsWith($"milena: {file} is missing", (await TryRestoreAsync()).Errors);
        await File.WriteAllTextAsync(
            manifest, (await File.ReadAllTextAsync(manifest)).Replace("\"records\":1", "\"records\":2"));
        Assert.Equal(
            (ExitCodes.Failure, $"milena: {manifest} is damaged: its checksum is wrong.\n"), await TryRestoreAsync());
        // Clean up, because another test of this class backs up every topic of the shared broker.
        await Client.Admin.DeleteTopicAsync(topic);
    }

    [Fact]
    public async Task Restore_skips_and_reports_a_group_with_active_members()
    {
        var topic = NewName("read");
        var group = NewName("readers");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await Client.SendAsync(topic, "key", "value");
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [new(topic, 0)] = new(1, "") };
        (await Client.Admin.AlterGroupOffsetsAsync(group, offsets)).ThrowIfFailed();
        Assert.Equal(0, (await RunAsync("backup", _folder, "--topics", topic)).ExitCode);
        (await Client.Admin.DeleteGroupsAsync([group])).ThrowIfFailed();
        var other = NewName("other");
        await Client.Admin.CreateTopicAsync(other, partitions: 1);
        await Client.SendAsync(other, "key", "value");
        await using (var member = Client.CreateConsumer<string, string>([other], group))
        {
            var timeout = Wait.Token();
            await member.NextAsync(timeout);
            Assert.Contains(
                $"The group '{group}' has members",
                (await RunAsync("restore", _folder, "--append", "--topics", topic, "--dry-run")).Errors);
            var restored = await RunAsync("restore", _folder, "--append", "--topics", topic);
            Assert.Equal(
                (0, "Restored 1 record of 1 topic, and the offsets of 0 groups.\n"),
                (restored.ExitCode, restored.Output));
            Assert.StartsWith($"The group '{group}' does not go on where it was", restored.Errors);
        }

        // Clean up, because another test of this class backs up every topic of the shared broker.
        (await Client.Admin.DeleteTopicsAsync([topic, other])).ThrowIfFailed();
    }

    [Fact]
    public async Task Restore_names_the_sinks_whose_records_get_new_offsets()
    {
        var topic = NewName("sunk");
        var jobs = $"{topic}-connect-configs";
        var group = $"connect-{topic}";
        foreach (var name in new[] { topic, jobs })
        {
            await Client.Admin.CreateTopicAsync(name, partitions: 1);
            await Client.SendAsync(name, "key", "value");
        }

        var offsets = new Dictionary<TopicPartition, long> { [new(topic, 0)] = 1 };
        (await Client.Admin.AlterGroupOffsetsAsync(group, offsets)).ThrowIfFailed();
        Assert.Equal(0, (await RunAsync("backup", _folder, "--topics", $"{topic}*")).ExitCode);

        var withoutSink = await RunAsync("restore", _folder, "--append", "--topics", topic, "--dry-run");
        var dryRun = await RunAsync("restore", _folder, "--append", "--dry-run");
        var restored = await RunAsync("restore", _folder, "--append");
        (await Client.Admin.DeleteGroupsAsync([group])).ThrowIfFailed();
        (await Client.Admin.DeleteTopicsAsync([topic, jobs])).ThrowIfFailed();

        Assert.DoesNotContain("These sinks", withoutSink.Errors);
        Assert.Contains($"their records get new offsets: {topic}.", dryRun.Errors);
        Assert.Contains($"their records get new offsets: {topic}.", restored.Errors);
        Assert.StartsWith("These sinks", restored.Errors);
        Assert.Equal(0, restored.Errors.LastIndexOf("These sinks", StringComparison.Ordinal));
        Assert.Equal(0, restored.ExitCode);
    }

    private async Task<(int ExitCode, string Errors)> TryRestoreAsync()
    {
        var run = await RunAsync("restore", _folder, "--append");
        return (run.ExitCode, run.Errors);
    }

    /// <summary>
    /// Creates topics with null keys, tombstones, headers, deleted records and transactions. Also creates three groups,
    /// a schema, configs, and a user with an ACL and a quota.
    /// </summary>
    /// <returns>How many records can be read in the topic 'orders'.</returns>
    private async Task<int> FillAsync()
    {
        await Client.Admin.CreateTopicAsync(
            "orders", partitions: 2, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await Client.Admin.CreateTopicAsync(
            "states",
            partitions: 1,
            configs: new Dictionary<string, string>
            {
                ["cleanup.policy"] = "compact",
                ["message.timestamp.type"] = "LogAppendTime",
            });
        await Client.SendAsync("states", "a", "1");
        await Client.SendAsync("states", "a", (string?)null);
        for (var i = 0; i < 6; i++)
        {
            var key = i == 3 ? null : $"{i}";
            var value = i == 4 ? null : $"value {i}";
            await Client.SendAsync<string, string>(
                "orders", key, value, [new("h", [1, 2]), new("h", null)], 0, Noon.AddMinutes(i));
        }

        await Client.Admin.DeleteRecordsAsync(new TopicPartition("orders", 0), before: 2);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "billing" });
        foreach (var commits in new[] { false, true })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(
                "orders", Encoding.UTF8.GetBytes(commits ? "kept" : "aborted"), [], partition: 0, timestamp: Noon);
            if (commits)
            {
                await transaction.CommitAsync();
            }
        }

        // The commit's response can arrive before the coordinator has written the markers.
        await Wait.WhenAsync(
            Broker.NextChangeAsync,
            async () =>
                (await Client.Admin.DescribeTransactionsAsync(["billing"]))["billing"].State == "CompleteCommit");
        await CommitAsync("halfway", 0, 4);
        await CommitAsync("done", 0, await GetEndOffsetAsync("orders", 0));
        (await Client.Admin.AlterShareOffsetsAsync(
            "sharers", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 4 })).ThrowIfFailed();
        await Client.Admin.AlterConfigAsync(ConfigResource.Group("halfway"), "consumer.session.timeout.ms", "50000");
        await Client.Admin.AlterConfigAsync(ConfigResource.AllBrokers, "message.max.bytes", "2000000");
        using var http = CreateRegistryClient();
        using var registered = await http.PostAsJsonAsync(
            $"{milena.Broker.SchemaRegistryUrl}/subjects/orders-value/versions", new { schema = "\"string\"" });
        registered.EnsureSuccessStatusCode();
        (await Client.Admin.CreateAclsAsync(
            [new AclRule(AclResourceType.Topic, "orders", "User:alice", AclOperation.Read)])).ThrowIfFailed();
        await Client.Admin.AlterQuotasAsync(
            new QuotaEntity("alice"), new Dictionary<string, double?> { ["producer_byte_rate"] = 1e6 });
        await Client.Admin.SetScramPasswordAsync("alice", "secret");
        return 5;
    }

    private static async Task<List<string>> ReadPasswordHashesAsync(MilenaClient client)
    {
        var keys = await client.Admin.DescribeScramKeysAsync(Wait.Token());
        return [.. keys.Select(key => $"{key.User} {key.Mechanism} {Convert.ToHexString(key.StoredKey.Span)}")];
    }

    private async Task CommitAsync(string group, int partition, long offset) =>
        (await Client.Admin.AlterGroupOffsetsAsync(
            group,
            new Dictionary<TopicPartition, CommittedOffset>
            {
                [new("orders", partition)] = new(offset, "note"),
            })).ThrowIfFailed();

    private async Task<long> GetEndOffsetAsync(string topic, int partition) =>
        (await Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[partition].Offset!.Value;

    private static async Task<IReadOnlyList<string>> ReadAsync(MilenaClient client, string topic, int count)
    {
        var timeout = Wait.Token();
        await using var consumer = client.CreateConsumer<string, string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        var records = new List<ConsumedRecord<string, string>>();
        while (records.Count < count)
        {
            records.Add(await consumer.NextAsync(timeout));
        }

        return [.. records.OrderBy(record => record.Partition).ThenBy(record => record.Offset).Select(FormatRecord)];
    }

    private static string FormatRecord(ConsumedRecord<string, string> record)
    {
        var headers = string.Join(',', record.Headers.Select(header => $"{header.Key}:{FormatHex(header.Value)}"));
        return $"{record.Partition}@{record.Offset} {record.Timestamp:O} "
            + $"{record.Key ?? "null"}={record.Value ?? "null"} {headers}";

        static string FormatHex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
    }

    /// <summary>
    /// Describes the record that the group would read next, and the metadata of its committed offset.
    /// </summary>
    private static async Task<string> DescribeNextRecordAsync(MilenaClient client, string group, int partition)
    {
        var place = new TopicPartition("orders", partition);
        var committed = (await client.Admin.ListGroupOffsetsAsync(group))[place];
        if (committed.Offset == (await client.Admin.ListOffsetsAsync("orders", OffsetSpec.Latest))[partition].Offset)
        {
            return $"the end, {committed.Metadata}";
        }

        var timeout = Wait.Token();
        await using var consumer = client.CreateConsumer<string, string>(
            group: null, new ConsumerOptions { ReadCommitted = true });
        consumer.Assign(new Dictionary<TopicPartition, long> { [place] = committed.Offset });
        return $"{FormatRecord(await consumer.NextAsync(timeout))}, {committed.Metadata}";
    }

    private static TestBrokerOptions Options => new()
    {
        SchemaRegistry = true,
        Settings = new Dictionary<string, string>
        {
            ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ["super.users"] = "User:ANONYMOUS;User:root",
            ["sasl.jaas.config"] = "PlainLoginModule required user_root=secret;",
        },
    };

    private static HttpClient CreateRegistryClient() =>
        new() { DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("root:secret"u8)) } };

    public sealed class Source() : MilenaFixture(Options);
}
