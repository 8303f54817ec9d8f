using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client;
using Milena.Client.Hosting;
using Milena.Host.Metrics;
using Milena.Metrics;
using Milena.Model;
using Milena.Node;
using Milena.Scheduler;
using Milena.Security;
using Milena.Support;
using Milena.Support.Nodes;
using static Milena.Data.Integration.Tests.Scheduling.ScheduledTopic;

namespace Milena.Data.Integration.Tests.Scheduling;

[Trait("Set", "Full")]
public sealed class DeliveryTests(SchedulerNode node) : IClassFixture<SchedulerNode>
{
    private const string PausedSetting = "milena.schedule.paused";

    private MilenaClient Client => node.Client;

    [Fact]
    public async Task A_record_arrives_unchanged_in_the_partition_of_its_key_and_not_early()
    {
        var topic = await CreateAsync(Client, partitions: 5);
        var due = Now.AddMilliseconds(300);
        await using var producer = Client.CreateProducer(new ProducerOptions { Partitioner = Partitioners.Consistent });
        var text = Serdes.For<string>();
        await producer.ScheduleAsync(
            topic.Name, "alice", "first", text, text, due, id: "a", Headers("trace=1", "empty"));
        await producer.ScheduleAsync(topic.Name, "alice", "", text, text, due, id: "b");
        await producer.ScheduleAsync(topic.Name, null, "keyless", text, text, due, id: "c");

        var records = (await topic.ReceiveAsync(3)).OrderBy(record => record.Value, StringComparer.Ordinal).ToList();
        Assert.Equal(
            [("alice", ""), ("alice", "first"), (null, "keyless")],
            records.Select(record => (record.Key, record.Value)));
        Assert.Equal([("trace", "1"), ("empty", null)], records[1].Headers.Select(
            header => (header.Key, header.Value is null ? null : Encoding.UTF8.GetString(header.Value))));
        Assert.All(records.Take(2), record => Assert.Equal(Murmur2Hash.PartitionOf("alice"u8, 5), record.Partition));
        Assert.All(records, record => Assert.True(record.Timestamp >= due));
    }

    [Fact]
    public async Task Records_arrive_by_due_time_then_by_offset_whatever_the_format_of_their_time()
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        var noon = DateTimeOffset.Parse("2020-01-01T12:00:00Z", CultureInfo.InvariantCulture);
        await Client.SendAsync(topic.Name, "g", "7", Headers("milena.deliver.after=1d"), timestamp: noon);
        await topic.SendAsync("f", "6", "milena.deliver.at=2020-01-01T11:01-01:00");
        await Client.SendAsync(topic.Name, "e", "5", Headers("milena.deliver.after=59s"), timestamp: noon);
        await topic.SendAsync("d", "3", $"milena.deliver.at={noon.ToUnixTimeMilliseconds() + 1}");
        await topic.SendAsync("c", "4", "milena.deliver.at=2020-01-01T12:00:00.000000001Z");
        await topic.SendAsync("b", "2", "milena.deliver.at=2020-01-01T14:00:00+02:00");
        await topic.SendAsync("a", "1", "milena.deliver.at=2020-01-01T11:59:59.5Z");
        await topic.SendAsync("waits", "8", "milena.deliver.after=5m");
        var status = await topic.WaitForStatusAsync(node.Node, status => status.Pending == 8);
        Assert.Equal((7, $"Delivery is paused by {PausedSetting}."), (status.Overdue, status.Problem));

        var metrics = new MetricsText();
        node.Node.Context.All<IMetricsSource>()
            .Single(source => source.GetType().Name == "SchedulerMetrics")
            .Write(metrics);
        var lines = Encoding.UTF8.GetString(metrics.Written.Span).Split('\n');
        Assert.Contains($"milena_schedules_pending{{topic=\"{topic.Name}\",partition=\"0\"}} 8", lines);
        Assert.Contains($"milena_schedules_overdue{{topic=\"{topic.Name}\",partition=\"0\"}} 7", lines);

        await topic.SetAsync(PausedSetting, "false");
        Assert.Equal("1234567", string.Concat((await topic.ReceiveAsync(7)).Select(record => record.Value)));
        await topic.WaitForStatusAsync(
            node.Node, status => status is { Pending: 1, Overdue: 0, Delivered: 7, Problem: null });
    }

    [Theory]
    [InlineData("replacement", true, "replacement")]
    [InlineData(null, true, null)]
    [InlineData("replacement", false, "original")]
    [InlineData(null, false, "original")]
    public async Task A_transactional_replace_or_cancel_racing_with_delivery_wins_only_if_it_commits(
        string? change, bool commits, string? delivered)
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await Client.ScheduleAsync(topic.Name, "key", "original", Now);
        await topic.WaitForStatusAsync(node.Node, status => status.Pending == 1);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = topic.Name });
        var transaction = await producer.BeginTransactionAsync();
        var text = Serdes.For<string>();
        await (change is null
            ? producer.CancelScheduleAsync(topic.Name, "key", text)
            : producer.ScheduleAsync(topic.Name, "key", change, text, text, Now));

        // The scheduler cannot see the uncommitted change, so it starts delivering and writes its tombstone after it.
        await topic.SetAsync(PausedSetting, "false");
        await using var uncommitted = Client.CreateConsumer<string, string>([topic.Name], group: null);
        Assert.Null((await uncommitted.Take(3).ToListAsync(Wait.Token()))[2].Value);
        await (commits ? transaction.CommitAsync() : transaction.AbortAsync());

        await topic.WaitForStatusAsync(node.Node, status => status is { Pending: 0, Problem: null });
        Assert.Equal(delivered, (await topic.ReadAllAsync(topic.Target)).SingleOrDefault()?.Value);
    }

    [Fact]
    public async Task A_pause_stops_a_delivery_that_waits_for_a_transaction()
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await Client.ScheduleAsync(topic.Name, "key", "value", Now);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = topic.Name });
        var transaction = await producer.BeginTransactionAsync();
        await producer.CancelScheduleByIdAsync(topic.Name, "other");
        await topic.SetAsync(PausedSetting, "false");
        await using var uncommitted = Client.CreateConsumer<string, string>([topic.Name], group: null);
        Assert.Equal("key", (await uncommitted.Take(3).ToListAsync(Wait.Token()))[2].Key);

        await topic.SetAsync(PausedSetting, "true");
        await topic.WaitForStatusAsync(
            node.Node, status => status.Problem == $"Delivery is paused by {PausedSetting}.");
        await transaction.AbortAsync();

        // This read waits for the end of the scheduler's transaction, and finds no tombstone.
        Assert.Equal("value", Assert.Single(await topic.ReadAllAsync(topic.Name)).Value);
        await topic.SetAsync(PausedSetting, "false");
        Assert.Equal("value", (await topic.ReceiveAsync(1))[0].Value);
    }

    [Fact]
    public async Task Cancelling_by_id_works_with_any_key_serde()
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        var json = Serdes.Json<string>();
        await Client.Producer.ScheduleAsync(topic.Name, "key", "value", json, json, Now, id: "first");
        await topic.WaitForStatusAsync(node.Node, status => status.Pending == 1);

        await Client.CancelScheduleByIdAsync(topic.Name, "first");

        await topic.WaitForStatusAsync(node.Node, status => status is { Pending: 0, Delivered: 0 });
    }

    [Fact]
    public async Task A_rejected_record_stays_overdue_and_blocks_no_other()
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await Client.ScheduleAsync(topic.Name, "before", "small", Now);
        await Client.ScheduleAsync(topic.Name, "large", new string('v', 2000), Now);
        await Client.ScheduleAsync(topic.Name, "after", "small", Now);
        await SetMaxMessageBytesAsync(topic.Target, maxBytes: 1000);
        await topic.SetAsync(PausedSetting, "false");
        var stuck =
            await topic.WaitForStatusAsync(node.Node, status => status.Pending == 1 && ReportsRejection(status));
        Assert.Equal(1, stuck.Overdue);
        Assert.StartsWith("The schedule at offset 1 was rejected.", stuck.Problem, StringComparison.Ordinal);

        await SetMaxMessageBytesAsync(topic.Target, maxBytes: 10_000);
        Assert.Equal(["before", "after", "large"], (await topic.ReceiveAsync(3)).Select(record => record.Key));

        // Block a new record with an open transaction. The status must not repeat the old rejection, and must not count
        // the stall from the record's due time, which is a day ago.
        await topic.SetAsync(PausedSetting, "true");
        await Client.ScheduleAsync(topic.Name, "held", "small", Now.AddDays(-1));
        await topic.WaitForStatusAsync(
            node.Node, status => status.Pending == 1 && status.Lateness > TimeSpan.FromHours(1));
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = topic.Name });
        var transaction = await producer.BeginTransactionAsync();
        await producer.CancelScheduleByIdAsync(topic.Name, "other");
        await topic.SetAsync(PausedSetting, "false");
        var held = await topic.WaitForStatusAsync(node.Node, status => status is { Overdue: 1, Problem: null });
        Assert.True(held.Stall < held.Lateness);
        await transaction.AbortAsync();
    }

    [Theory]
    [InlineData("max.message.bytes", "1000", "milena.deliver.key")]
    [InlineData("cleanup.policy", "compact", "milena.deliver.key")]
    [InlineData("confluent.key.schema.validation", "true", "milena.deliver.key=plain")]
    public async Task A_rejected_record_doubles_no_other_for_uncommitted_readers(
        string setting, string value, string keyHeader)
    {
        const int Count = 12;
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await Client.Admin.CreatePartitionsAsync(topic.Target, 3);
        await topic.SendAsync("bad", new string('v', 2000), "milena.deliver.after=0s", keyHeader);
        // Schema validation passes a record without a key.
        var goodHeader = setting.Contains("schema", StringComparison.Ordinal) ? "milena.deliver.key" : "other";
        for (var number = 0; number < Count; number++)
        {
            await topic.SendAsync($"key-{number}", "good", "milena.deliver.after=0s", goodHeader);
        }

        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic.Target), setting, value);
        await topic.SetAsync(PausedSetting, "false");
        await topic.WaitForStatusAsync(node.Node, status => status.Pending == 1 && ReportsRejection(status));

        for (var partition = 0; partition < 3; partition++)
        {
            await Client.SendAsync(topic.Target, goodHeader == "other" ? "end" : null, "end", partition: partition);
        }

        await using var consumer = Client.CreateConsumer<string, string>([topic.Target], group: null);
        var records = await consumer.Take(Count + 3).ToListAsync(Wait.Token());
        Assert.Equal(3, records.Count(record => record.Value == "end"));
    }

    [Fact]
    public async Task A_delivery_moves_the_outbox_id_to_the_target_and_claims_no_earlier_write()
    {
        var topic = await CreateAsync(Client);
        string[] sent =
            [$"outbox.id={topic.Name}/1", $"outbox.id={topic.Target}/2", "outbox.id=other/3", "milena.append.id=4"];
        foreach (var header in sent)
        {
            await topic.SendAsync(header, "value", "milena.deliver.after=0s", header);
        }

        var delivered = (await topic.ReceiveAsync(sent.Length)).SelectMany(record => record.Headers);
        Assert.Equal(
            [$"{topic.Target}/1", "other/3"], delivered.Select(header => Encoding.UTF8.GetString(header.Value!)));
    }

    [Fact]
    public async Task A_refused_tombstone_blocks_no_other_schedule()
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        string[] keys = ["before", "after", new('k', 1000)];
        foreach (var key in new[] { keys[0], keys[2], keys[1] })
        {
            await Client.ScheduleAsync(topic.Name, key, "value", Now);
        }

        await SetMaxMessageBytesAsync(topic.Name, maxBytes: 600);
        await topic.SetAsync(PausedSetting, "false");
        var stuck =
            await topic.WaitForStatusAsync(node.Node, status => status.Pending == 1 && ReportsRejection(status));
        Assert.Contains(
            "offset 1 was rejected. The schedule topic refuses its tombstone.",
            stuck.Problem,
            StringComparison.Ordinal);

        await SetMaxMessageBytesAsync(topic.Name, maxBytes: 10_000);
        Assert.Equal(keys, (await topic.ReceiveAsync(3)).Select(record => record.Key));
    }

    [Fact]
    public async Task A_corrupt_index_is_rebuilt_and_records_are_delivered_intact()
    {
        // The records total twice the size of the index cache, so the index must read them from its file.
        const int Count = 40;
        var value = new string('v', 200_000);
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        for (var number = 0; number < Count; number++)
        {
            await Client.ScheduleAsync(topic.Name, $"key-{number}", value, Now);
        }

        await topic.WaitForStatusAsync(node.Node, status => status.Pending == Count);
        var id = node.Node.Metadata.Current.FindTopic(topic.Name)!.Id;
        var path = Path.Combine(node.Node.Context.Configuration.FirstDirectory, "schedule-index", $"{id:N}-0.db");
        // Corrupt single bytes inside the stored values.
        using (var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            var bytes = new byte[RandomAccess.GetLength(file)];
            Assert.Equal(bytes.Length, await RandomAccess.ReadAsync(file, bytes, 0));
            for (var position = 0; position + 64 < bytes.Length; position += 50_000)
            {
                if (!bytes.AsSpan(position, 64).ContainsAnyExcept((byte)'v'))
                {
                    await RandomAccess.WriteAsync(file, "w"u8.ToArray(), position + 32);
                }
            }
        }

        await topic.SetAsync(PausedSetting, "false");
        var records = await topic.ReceiveAsync(Count);
        Assert.Equal(Count, records.Where(record => record.Value == value).DistinctBy(record => record.Key).Count());
    }

    [Theory]
    [InlineData(CompressionCodec.None)]
    [InlineData(CompressionCodec.Zstd)]
    public async Task A_schedule_waits_while_its_writer_may_not_write_to_the_target(CompressionCodec codec)
    {
        var topic = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await using var alice = node.ClientOf(Principal.User("alice"));
        await SetAclAsync(AclPattern.Prefixed, AclPermission.Allow);
        await using var producer = alice.CreateProducer(new ProducerOptions { Compression = codec });
        var forged = Headers("milena.deliver.after=0s", "trace=1", "milena.deliver.owner=User:ANONYMOUS");
        await producer.SendAsync(topic.Name, "a"u8.ToArray(), "of alice"u8.ToArray(), forged);
        await topic.SendAsync("b", "of the admin", "milena.deliver.after=0s");

        await SetAclAsync(AclPattern.Literal, AclPermission.Deny);
        await topic.SetAsync(PausedSetting, "false");

        var status = await topic.WaitForStatusAsync(node.Node, status => status is { Delivered: 1, Pending: 1 });
        Assert.Contains("Its owner User:alice may not write", status.Problem, StringComparison.Ordinal);
        Assert.Equal("of the admin", (await topic.ReceiveAsync(1))[0].Value);

        await Client.Admin.DeleteAclsAsync([new(ResourceName: topic.Target, Permission: AclPermission.Deny)]);
        var delivered = (await topic.ReceiveAsync(2))[1];
        Assert.Equal(("of alice", "trace"), (delivered.Value, Assert.Single(delivered.Headers).Key));

        async Task SetAclAsync(AclPattern pattern, AclPermission permission)
        {
            var rule = new AclRule(AclResourceType.Topic, topic.Target, "User:alice", AclOperation.Write);
            rule = rule with { Permission = permission, Pattern = pattern };
            (await Client.Admin.CreateAclsAsync([rule])).ThrowIfFailed();
        }
    }

    [Fact]
    public async Task Schedules_from_before_the_authorizer_wait_for_a_default_owner()
    {
        await using var cluster =
            await InProcessCluster.StartedAsync(NodeModules.All, 1, [.. NodeProcess.SmallCoordinators]);
        await using (var open = cluster[1].CreateClient())
        {
            await open.Admin.CreateTopicAsync("now", 1);
            await open.Admin.CreateTopicAsync("later", 1, 1, SettingsFor("now", $"{PausedSetting}=true"));
            await open.ScheduleAsync("later", "key", "old", Now);
        }

        await using (var secured = await RestartAsync())
        {
            var topic = new ScheduledTopic(secured, "later", "now");
            await topic.SetAsync(PausedSetting, "false");
            await topic.WaitForStatusAsync(cluster[1], status => status.Problem?.Contains("has no owner") == true);
        }

        await using var owned = await RestartAsync("--set", "milena.default-owner=User:ANONYMOUS");
        Assert.Equal("old", (await new ScheduledTopic(owned, "later", "now").ReceiveAsync(1))[0].Value);

        async Task<MilenaClient> RestartAsync(params string[] more)
        {
            await cluster.StopAsync(1);
            var restarted = await cluster.StartAsync(1, more: [.. SchedulerNode.Settings, .. more]);
            return restarted.CreateClient();
        }
    }

    [Fact]
    public async Task Records_wait_for_a_target_that_was_deleted()
    {
        var topic = await CreateAsync(Client);
        await Client.ScheduleAsync(topic.Name, "key", "into the first", Now);
        await topic.ReceiveAsync(1);
        await topic.SetAsync(PausedSetting, "true");
        await Client.ScheduleAsync(topic.Name, "key", "into the second", Now.AddMinutes(-1));
        await Client.Admin.DeleteTopicAsync(topic.Target);
        await topic.SetAsync(PausedSetting, "false");
        var status = await topic.WaitForStatusAsync(
            node.Node, status => status.Overdue == 1 && status.Stall >= TimeSpan.FromMinutes(1));
        Assert.Equal($"The target topic {topic.Target} does not exist.", status.Problem);

        await Client.Admin.CreateTopicAsync(topic.Target, 1, 1);
        Assert.Equal("into the second", (await topic.ReceiveAsync(1))[0].Value);
    }

    [Fact]
    public async Task A_recreated_schedule_topic_does_not_deliver_the_old_schedules()
    {
        var old = await CreateAsync(Client, settings: $"{PausedSetting}=true");
        await Client.ScheduleAsync(old.Name, "old", "value", Now);
        await old.WaitForStatusAsync(node.Node, status => status.Pending == 1);
        await Client.Admin.DeleteTopicAsync(old.Name);
        var topic = old with { Target = $"{old.Target}-other" };
        await Client.Admin.CreateTopicAsync(topic.Target, 1, 1);
        await Client.Admin.CreateTopicAsync(topic.Name, 1, 1, SettingsFor(topic.Target));
        await Client.ScheduleAsync(topic.Name, "new", "value", Now);

        await topic.WaitForStatusAsync(node.Node, status => status is { Pending: 0, Delivered: 1 });
        Assert.Equal("new", Assert.Single(await topic.ReadAllAsync(topic.Target)).Key);
        Assert.Empty(await old.ReadAllAsync(old.Target));
    }

    [Fact]
    public async Task A_hosted_consumer_retries_through_a_schedule_topic()
    {
        var retries = await CreateAsync(Client);
        var source = $"{retries.Target}-source";
        await Client.SendAsync(source, "key", "value", Headers("trace=1"));
        await Client.SendAsync<string, string>(source, "key", value: null);
        await Client.SendAsync<string, string>(source, key: null, "keyless");
        await Client.SendAsync(
            source,
            "key",
            "timed",
            Headers("milena.deliver.after=1d", "milena.deliver.at=never", "milena.deliver.key=other"));
        var attempts = new Recorded<(long Offset, string? Key, string? Value, int Headers)>();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddMilenaClient(node.Cluster.BootstrapServers).AddMilenaConsumer<string, string>(
            source,
            group: source,
            (record, _, _) =>
            {
                attempts.Add((record.Offset, record.Key, record.Value, record.Headers.Count));
                if (attempts.Count(attempt => attempt.Offset == record.Offset) == 1)
                {
                    throw new IOException("not yet");
                }

                return Task.CompletedTask;
            },
            new()
            {
                RetryTopics = [new(retries.Target, TimeSpan.FromMilliseconds(200)) { ScheduleTopic = retries.Name }],
            });
        using var host = builder.Build();
        await host.StartAsync();

        var all = await attempts.WhenCountAsync(8);
        Assert.Equal(
            [
                (0L, "key", "value", 1),
                (1L, "key", null, 0),
                (2L, null, "keyless", 0),
                (3L, "key", "timed", 3),
                (3L, "key", "timed", 0),
            ],
            all.Distinct());
        await retries.WaitForStatusAsync(node.Node, status => status is { Pending: 0, Problem: null });

        var producer = host.Services.GetRequiredService<IMilenaProducer>();
        var later = new SendOptions<string, string> { DeliverAt = Tomorrow, ScheduleId = "id" };
        await producer.ProduceAsync(retries.Name, "key", "value", later);
        await retries.WaitForStatusAsync(node.Node, status => status.Pending == 1);
        await Assert.ThrowsAsync<ClientException>(() => producer.ProduceAsync(source, "key", "value", later));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("crc32", "false", true)]
    [InlineData("crc32", "true", false)]
    [InlineData("murmur2", "false", false)]
    public async Task Deliveries_follow_the_schedule_topics_partitioner_unless_the_target_has_one(
        string partitioner, string isTargetIndexed, bool expectsCrc32)
    {
        var target = $"orders-{Guid.NewGuid():N}";
        var topic = new ScheduledTopic(Client, $"{target}-later", target);
        Dictionary<string, string> targetSettings = new() { ["milena.key.index"] = isTargetIndexed };
        await Client.Admin.CreateTopicAsync(target, partitions: 3, configs: targetSettings);
        await Client.Admin.CreateTopicAsync(
            topic.Name, partitions: 1, configs: SettingsFor(target, $"milena.key.partitioner={partitioner}"));
        var byCrc32 = Partitioners.Consistent(target, "kept"u8, true, 3);
        var byMurmur2 = Partitioners.Murmur2(target, "kept"u8, true, 3);

        await Client.ScheduleAsync(topic.Name, "kept", "yes", deliverAt: Now);

        Assert.NotEqual(byCrc32, byMurmur2);
        Assert.Equal(expectsCrc32 ? byCrc32 : byMurmur2, (await topic.ReceiveAsync(1))[0].Partition);
    }

    [Fact]
    public async Task Schedules_and_cancels_follow_the_partitioner_of_their_topic()
    {
        var topic = await CreateAsync(Client, partitions: 4, settings: "milena.key.partitioner=crc32");

        var cancel = await Client.CancelScheduleAsync(topic.Name, "kept");
        var schedule = await Client.ScheduleAsync(topic.Name, "kept", "yes", deliverAt: Now);

        Assert.Equal(Partitioners.Consistent("", "kept"u8, true, 4), schedule.Partition);
        Assert.Equal(schedule.Partition, cancel.Partition);
        Assert.Equal("yes", (await topic.ReceiveAsync(1))[0].Value);
    }

    [SkippableFact]
    public async Task Kcat_schedules_and_cancels_only_with_the_partitioner_of_Java()
    {
        var hasKcat = Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "kcat")));
        Skip.If(!hasKcat && Environment.GetEnvironmentVariable("CI") is null, "kcat is missing");
        var topic = await CreateAsync(Client, partitions: 4, settings: $"{PausedSetting}=true");
        Task<ProgramResult> KcatAsync(string lines, params string[] arguments) => ExternalProgram.RunAsync(
            new ProcessStartInfo(
                "kcat", ["-b", node.Cluster.BootstrapServers, "-P", "-t", topic.Name, "-K:", "-Z", .. arguments]),
            Encoding.UTF8.GetBytes(lines));
        (await KcatAsync(
            "cancelled:no\nkept:yes\n",
            "-X",
            "partitioner=murmur2_random",
            "-H",
            "milena.deliver.after=10ms")).EnsureSuccess();
        (await KcatAsync("cancelled:\n", "-X", "partitioner=murmur2_random")).EnsureSuccess();

        // With CRC-32, librdkafka's default, this cancel would miss its schedule.
        Assert.NotEqual(Partitioners.Murmur2("", "kept"u8, true, 4), Partitioners.Consistent("", "kept"u8, true, 4));
        Assert.NotEqual(0, (await KcatAsync("kept:\n")).ExitCode);

        await topic.SetAsync(PausedSetting, "false");
        Assert.Equal("yes", (await topic.ReceiveAsync(1))[0].Value);
        Assert.Single(await topic.ReadAllAsync(topic.Target));
    }

    private static bool ReportsRejection(ScheduleStatus status) =>
        status.Problem?.Contains("was rejected", StringComparison.Ordinal) is true;

    /// <summary>Changes the limit and waits for the replica to apply it, which happens after the response.</summary>
    private async Task SetMaxMessageBytesAsync(string topic, int maxBytes)
    {
        await Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "max.message.bytes", $"{maxBytes}");
        await Wait.UntilAsync(
            () => node.Node.Replicas.Find(new TopicPartition(topic, 0))?.Log.Settings.MaxMessageBytes == maxBytes);
    }
}
