using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class MirroredRecordTests(TwoClusters clusters)
{
    private static long _timestamp = Now - 600_000;

    private AdminClient Source => clusters.Source.Client.Admin;

    private AdminClient TargetAdmin => clusters.Target.Client.Admin;

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Fact]
    public async Task Batches_keep_their_bytes_and_offsets_and_the_start_follows_the_sources()
    {
        var (sourceLog, targetLog) = await CreateAsync("bytes", ("max.message.bytes", "9000000"));
        sourceLog.Append(Batches.Plain(records: 10, timestampMs: Now));
        sourceLog.Append(Batches.Plain(records: 10, timestampMs: Now));
        await Source.DeleteRecordsAsync(new TopicPartition("bytes", 0), 15);
        foreach (var codec in Enum.GetValues<CompressionCodec>())
        {
            sourceLog.Append(Batches.Plain(records: 20, valueBytes: 100, Now, codec));
        }

        sourceLog.Append(Batches.Plain(valueBytes: 5 << 20, timestampMs: Now));
        await Source.AlterConfigsAsync(
            ConfigResource.Topic("bytes"), [ConfigChange.Set("max.message.bytes", "100000")]);
        await clusters.StartAsync("bytes", "bytes");
        await using var producer = CreateProducer("bytes");
        await (await BeginAndSendAsync(producer, "bytes")).AbortAsync();
        await (await BeginAndSendAsync(producer, "bytes")).CommitAsync();
        await using var open = await BeginAndSendAsync(producer, "bytes");
        await clusters.WhenCaughtUpAsync("bytes");

        Assert.Equal(sourceLog.Digest(15), targetLog.Digest(15));
        Assert.Equal("stable to 125, aborted from 121", targetLog.Transactions(120));
        await clusters.Target.WhenLeaderHasAsync("bytes", leader => leader.StartOffset == 15);
        await Source.DeleteRecordsAsync(new TopicPartition("bytes", 0), 100);
        await clusters.Target.WhenLeaderHasAsync("bytes", leader => leader.StartOffset == 100);
        await TargetAdmin.StopMirrorAsync("bytes", deleteTopics: true);
    }

    [Fact]
    public async Task Writes_are_rejected_with_the_cutover_command_and_a_fetch_beyond_the_end_waits()
    {
        var (sourceLog, targetLog) = await CreateAsync("closed");
        sourceLog.Append(Batches.Plain(timestampMs: Now));
        await clusters.StartAsync("closed", "closed");
        await clusters.WhenCaughtUpAsync("closed");

        var error =
            await Assert.ThrowsAsync<ClientException>(
                () => clusters.Target.Client.SendAsync("closed", "k", "v").AsTask());
        Assert.Equal(ErrorCode.PolicyViolation, error.Code);
        Assert.Contains("milena mirror switch closed closed", error.Message, StringComparison.Ordinal);
        error = await Assert.ThrowsAsync<ClientException>(
            () => TargetAdmin.DeleteRecordsAsync(new TopicPartition("closed", 0), 1));
        Assert.Equal(ErrorCode.PolicyViolation, error.Code);
        using var wire =
            new WireClient("127.0.0.1", System.Net.IPEndPoint.Parse(clusters.Target.BootstrapServers).Port);
        var adding = new AddPartitionsToTxnRequest { V3AndBelowTopics = [new() { Name = "closed", Partitions = [0] }] };
        var added = (AddPartitionsToTxnResponse)wire.Ask(ApiKey.AddPartitionsToTxn, 3, adding)!;
        Assert.Equal(
            ErrorCode.PolicyViolation, added.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);
        Assert.Equal(ErrorCode.None, targetLog.Fetch(50).ErrorCode);

        await clusters.SwitchAsync("closed", "closed");
        Assert.Equal(1, targetLog.Append(Batches.Plain(timestampMs: Now)));
        Assert.Equal(ErrorCode.OffsetOutOfRange, targetLog.Fetch(50).ErrorCode);
        await TargetAdmin.StopMirrorAsync("closed");
    }

    [Fact]
    public async Task Only_a_forced_switch_ends_a_transaction_of_the_source()
    {
        var (_, targetLog) = await CreateAsync("forced");
        await using var producer = CreateProducer("forced");
        await using var open = await BeginAndSendAsync(producer, "forced");
        await clusters.StartAsync("forced", "forced");
        await clusters.WhenCaughtUpAsync("forced");

        var partition = new TopicPartition("forced", 0);
        var foreign = Assert.Single((await TargetAdmin.DescribeProducersAsync([partition]))[partition]);
        await Assert.ThrowsAsync<ClientException>(() => TargetAdmin.AbortTransactionAsync(partition, foreign));
        Assert.Equal("stable to 0, aborted from ", targetLog.Transactions());

        await TargetAdmin.SwitchMirrorAsync("forced", ["forced"], now: true, Wait.Timeout);
        Assert.Equal("stable to 2, aborted from 0", targetLog.Transactions());
        Assert.Equal(
            2, targetLog.Append(Batches.Idempotent(foreign.ProducerId, epoch: 0, sequence: 0, timestampMs: Now)));
        await TargetAdmin.StopMirrorAsync("forced");
    }

    [Fact]
    public async Task Records_deleted_before_they_were_copied_are_skipped_and_recorded_as_a_loss()
    {
        var (passed, passedHere) = await CreateAsync("passed-a");
        var (other, otherHere) = await CreateAsync("passed-b");
        passed.Append(Batches.Plain(timestampMs: Now));
        other.Append(Batches.Plain(timestampMs: Now));
        await clusters.StartAsync("passed", "passed-.*");
        await clusters.WhenCaughtUpAsync("passed");
        await clusters.PauseAsync("passed");
        for (var i = 0; i < 2; i++)
        {
            passed.Append(Batches.Plain(records: 3, timestampMs: Now));
            other.Append(Batches.Plain(records: 3, timestampMs: Now));
        }

        await Source.DeleteRecordsAsync(new TopicPartition("passed-a", 0), 4);
        // Within the next batch, which the source still sends whole.
        await Source.DeleteRecordsAsync(new TopicPartition("passed-b", 0), 2);
        await TargetAdmin.ResumeMirrorAsync("passed");

        await clusters.WhenCaughtUpAsync("passed");
        Assert.Equal(passed.Digest(4), passedHere.Digest(4));
        Assert.Equal(other.Digest(2), otherHere.Digest(2));
        await clusters.PauseAsync("passed");
        await Wait.UntilAsync(async () => (await ListLossesAsync()).Count > 0);
        var (_, partition, loss) = Assert.Single(await ListLossesAsync());
        Assert.Equal(
            ("passed-a", LossKind.SkippedByMirror, 1, 4),
            (partition.Topic, loss.Kind, loss.FirstOffset, loss.EndOffset));

        await TargetAdmin.StopMirrorAsync("passed", deleteTopics: true);
        await Wait.UntilAsync(async () => (await ListLossesAsync()).Count == 0);

        async Task<List<LossDescription>> ListLossesAsync() =>
        [
            .. (await TargetAdmin.DescribeLossesAsync())!
                .Where(lost => lost.Partition.Topic.StartsWith("passed-", StringComparison.Ordinal)),
        ];
    }

    [Fact]
    public async Task After_a_purge_of_the_source_every_replica_forgets_the_transaction_whose_marker_was_missed()
    {
        await using var target = await MilenaTestBroker.StartAsync(
            new() { Nodes = 3, Settings = Settings(("default.replication.factor", "3")) });
        var (sourceLog, _) = await CreateAsync("purged");
        var admin = target.Client.Admin;
        var targetLog = new WireLog(target.BootstrapServers, "purged");
        await using var producer = CreateProducer("purged");
        await using var open = await BeginAndSendAsync(producer, "purged");
        await admin.StartMirrorAsync("purged", TwoClusters.SettingsOf(clusters.Source, "purged"));
        await target.WhenCopiedAsync("purged", end: 1);
        await admin.PauseMirrorAsync("purged");
        await target.RunRoundAsync("purged");

        await open.CommitAsync();
        await clusters.Source.WhenLeaderHasAsync("purged", leader => leader.HighWatermark == 2);
        await Source.DeleteRecordsAsync(new TopicPartition("purged", 0), 2);
        await admin.ResumeMirrorAsync("purged");
        await target.WhenCopiedAsync("purged", end: 2);
        sourceLog.Append(Batches.Plain(records: 3, timestampMs: Now));
        await target.WhenCopiedAsync("purged", end: 5);
        await target.KillAsync((await admin.DescribeTopicAsync("purged")).Partitions[0].Leader!.Value);

        await admin.SwitchMirrorAsync("purged", ["purged"], now: false, Wait.Timeout);
        Assert.Equal(sourceLog.Digest(2), targetLog.Digest(2));
        Assert.Equal(5, (await admin.ListOffsetsAsync("purged", OffsetSpec.Latest, readCommitted: true))[0].Offset);
    }

    [Theory]
    [InlineData("shorter", 0, "its log ends before offset 2")]
    [InlineData("longer", 4, "it has others up to offset 1")]
    public async Task A_source_without_topic_ids_is_mirrored_until_its_log_diverges(
        string name, int records, string error)
    {
        using var old = new OldBroker(clusters.Source.BootstrapServers);
        var (sourceLog, targetLog) = await CreateAsync(name);
        sourceLog.Append(BuildKeyedBatch(("a", "1")));
        sourceLog.Append(BuildKeyedBatch(("a", "2")));
        await clusters.StartAsync(name, name, ("bootstrap.servers", old.Address));
        await clusters.WhenCaughtUpAsync(name);
        Assert.Equal(Guid.Empty, (await TargetAdmin.DescribeMirrorsAsync(name))[0].Topics[0].SourceTopicId);
        var first = sourceLog.Digest();

        await clusters.PauseAsync(name);
        await Source.DeleteTopicAsync(name);
        await CreateAsync(name);
        for (var i = 0; i < records; i++)
        {
            sourceLog.Append(BuildKeyedBatch(("b", "other")));
        }

        await TargetAdmin.ResumeMirrorAsync(name);
        await clusters.WhenStoppedAsync(name, error);
        Assert.Equal(first, targetLog.Digest());

        await clusters.PauseAsync(name);
        old.RedirectTo(clusters.Target.BootstrapServers);
        await TargetAdmin.ResumeMirrorAsync(name);
        await clusters.Target.UntilAsync(
            name, status => TwoClusters.HasError(status, "The cluster at the source's address has the id"));
        await TargetAdmin.StopMirrorAsync(name, deleteTopics: true);
    }

    [Fact]
    public async Task The_rate_holds_records_back_until_it_is_raised()
    {
        var (sourceLog, targetLog) = await CreateAsync("slow");
        for (var i = 0; i < 100; i++)
        {
            sourceLog.Append(Batches.Plain(valueBytes: 2000, timestampMs: Now));
        }

        await clusters.StartAsync("slow", "slow", ("max.bytes.per.second", "10"));
        await clusters.Target.WhenCopiedAsync("slow", end: 1);
        Assert.InRange(targetLog.Read().Count, 1, 50);
        await TargetAdmin.ChangeMirrorAsync(
            "slow", new Dictionary<string, string?> { ["max.bytes.per.second"] = null });
        await clusters.WhenCaughtUpAsync("slow");
        await TargetAdmin.StopMirrorAsync("slow", deleteTopics: true);
    }

    [Fact]
    public async Task Over_a_slow_link_records_travel_compressed_and_arrive_unchanged()
    {
        using var link = new OldBroker(clusters.Source.BootstrapServers) { BytesPerSecond = 6_000_000 };
        var (sourceLog, targetLog) = await CreateAsync("far");
        for (var i = 0; i < 40; i++)
        {
            sourceLog.Append(Batches.Plain(records: 3, valueBytes: 100_000, Now));
        }

        await clusters.StartAsync("far", "far", ("bootstrap.servers", link.Address));
        await clusters.WhenCaughtUpAsync("far");
        Assert.Equal(sourceLog.Digest(), targetLog.Digest());
        Assert.InRange(link.SentBytes, 0, 8_000_000);
        await TargetAdmin.StopMirrorAsync("far", deleteTopics: true);
    }

    [Fact]
    public async Task Gaps_of_compaction_are_copied_and_a_missed_tombstone_stops_the_partition()
    {
        var source = clusters.Source;
        var kept = new WireLog(source.BootstrapServers, "keys-kept");
        var lost = new WireLog(source.BootstrapServers, "keys-lost");
        foreach (var (topic, log) in new[] { ("keys-kept", kept), ("keys-lost", lost) })
        {
            await source.Client.Admin.CreateTopicAsync(topic, 1, configs: Settings(
                ("cleanup.policy", "compact"),
                ("segment.ms", "1"),
                ("min.cleanable.dirty.ratio", "0"),
                ("delete.retention.ms", "0")));
            log.Append(BuildKeyedBatch(("a", "1"), ("b", "1")));
        }

        await clusters.StartAsync("keys", "keys-.*");
        await clusters.WhenCaughtUpAsync("keys");
        await clusters.PauseAsync("keys");
        kept.Append(BuildKeyedBatch(("a", "2"), ("a", "3")));
        lost.Append(BuildKeyedBatch(("a", null), ("c", "1")));
        var end = 0L;
        Wait.Until(
            () =>
            {
                // Each record closes a segment, and so starts a pass of the cleaner.
                end = kept.Append(BuildKeyedBatch(("z", "1"))) + 1;
                lost.Append(BuildKeyedBatch(("z", "1")));
                return Array.TrueForAll(
                    [kept, lost],
                    log => RecordBatchHeader.TryRead(log.Read(2)[0], out var header) == default
                        && header.RecordCount == 1);
            },
            () => "the source has compacted both topics");
        await TargetAdmin.ResumeMirrorAsync("keys");

        await clusters.WhenStoppedAsync("keys", "lacks keys that have a value here, such as that of offset 0");
        await clusters.Target.WhenCopiedAsync("keys-kept", end);
        Assert.Equal(kept.Digest(2)[0], new WireLog(clusters.Target.BootstrapServers, "keys-kept").Digest(2)[0]);
        await TargetAdmin.StopMirrorAsync("keys", deleteTopics: true);
    }

    [Theory]
    [InlineData("hidden-same", "1", null)]
    [InlineData("hidden-other", "other", "it has others at offset 0")]
    public async Task A_source_that_has_compacted_the_last_batch_away_is_compared_by_its_earlier_ones(
        string name, string value, string? error)
    {
        using var old = new OldBroker(clusters.Source.BootstrapServers);
        (string, string)[] compacted =
            [("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0")];
        var (sourceLog, targetLog) = await CreateAsync(name, compacted);
        var first = BuildKeyedBatch(("a", "1"));
        sourceLog.Append(first);
        sourceLog.Append(BuildKeyedBatch(("z", "1")));
        await clusters.StartAsync(name, name, ("bootstrap.servers", old.Address));
        await clusters.WhenCaughtUpAsync(name);
        await clusters.PauseAsync(name);

        await Source.DeleteTopicAsync(name);
        await CreateAsync(name, compacted);
        sourceLog.Append(value == "1" ? first : BuildKeyedBatch(("a", value)));
        Wait.Until(
            () =>
            {
                sourceLog.Append(BuildKeyedBatch(("z", "1")));
                return RecordBatchHeader.TryRead(sourceLog.Read(1)[0], out var header) == ErrorCode.None
                    && header.BaseOffset > 1;
            },
            () => "the source has removed the batch at offset 1");
        await TargetAdmin.ResumeMirrorAsync(name);

        await (error is null ? clusters.WhenCaughtUpAsync(name) : clusters.WhenStoppedAsync(name, error));
        Assert.Equal(error is null, targetLog.Fetch(0).HighWatermark > 2);
        await TargetAdmin.StopMirrorAsync(name, deleteTopics: true);
    }

    [Fact]
    public async Task New_leaders_continue_mirroring_and_do_not_confuse_local_producers_with_source_producers()
    {
        const long Producer = 5;
        await using var target = await MilenaTestBroker.StartAsync(
            new() { Nodes = 3, Settings = Settings(("default.replication.factor", "3")) });
        var (sourceLog, _) = await CreateAsync("led");
        var admin = target.Client.Admin;
        var targetLog = new WireLog(target.BootstrapServers, "led");
        sourceLog.Append(Batches.Plain(records: 10, timestampMs: Now));
        sourceLog.Append(Batches.Plain(records: 10, timestampMs: Now));
        await Source.DeleteRecordsAsync(new TopicPartition("led", 0), 15);
        sourceLog.Append(Batches.Idempotent(Producer, epoch: 0, sequence: 0, timestampMs: Now));
        await admin.StartMirrorAsync("led", TwoClusters.SettingsOf(clusters.Source, "led"));
        await target.WhenCopiedAsync("led", end: 21);

        var first = await KillLeaderAsync();
        sourceLog.Append(Batches.Idempotent(Producer, 0, sequence: 1, timestampMs: Now));
        await target.WhenCopiedAsync("led", end: 22);
        await admin.SwitchMirrorAsync("led", ["led"], now: false, Wait.Timeout);
        Assert.Equal(sourceLog.Digest(15), targetLog.Digest(15));
        var batch = Batches.Idempotent(Producer, 0, sequence: 0, timestampMs: Now);
        Assert.Equal(22, targetLog.Append(batch));

        await admin.StopMirrorAsync("led");
        await target.RestartAsync(first);
        await KillLeaderAsync();
        Assert.Equal(22, targetLog.Append(batch));
        Assert.Equal(23, targetLog.Append(Batches.Idempotent(Producer, 0, sequence: 1, timestampMs: Now)));

        async Task<int> KillLeaderAsync()
        {
            var leader = (await admin.DescribeTopicAsync("led")).Partitions[0].Leader!.Value;
            await target.KillAsync(leader);
            return leader;
        }
    }

    private static Dictionary<string, string> Settings(params (string Name, string Value)[] settings) =>
        settings.ToDictionary();

    /// <summary>Each batch is later than the one before, by more than a <c>segment.ms</c> of 1.</summary>
    private static byte[] BuildKeyedBatch(params (string Key, string? Value)[] records)
    {
        using var builder = new RecordBatchBuilder();
        var timestamp = Interlocked.Add(ref _timestamp, 10);
        foreach (var (key, value) in records)
        {
            builder.Add(timestamp, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value));
        }

        return builder.Build();
    }

    private static async Task<Transaction> BeginAndSendAsync(Producer producer, string topic)
    {
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "k", "v", Serdes.For<string>(), Serdes.For<string>());
        return transaction;
    }

    private async Task<(WireLog There, WireLog Here)> CreateAsync(
        string topic, params (string Name, string Value)[] settings)
    {
        await Source.CreateTopicAsync(topic, 1, configs: Settings(settings));
        return (new WireLog(clusters.Source.BootstrapServers, topic),
            new WireLog(clusters.Target.BootstrapServers, topic));
    }

    private Producer CreateProducer(string transactionalId) =>
        clusters.Source.Client.CreateProducer(
            new() { TransactionalId = transactionalId, TransactionTimeout = TimeSpan.FromMinutes(10) });
}
