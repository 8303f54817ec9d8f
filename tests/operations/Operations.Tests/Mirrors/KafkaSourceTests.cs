using Milena.Client;
using Milena.Compatibility.Tests.Differential;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors;

[Collection(TwoClusters.Name)]
public sealed class KafkaSourceTests(TwoClusters clusters)
{
    private const string Topic = "of-kafka";

    private AdminClient TargetAdmin => clusters.Target.Client.Admin;

    [SkippableFact]
    public async Task Kafka_batches_are_mirrored_unchanged_even_after_compaction_and_its_producer_is_told_to_cut_over()
    {
        Skip.IfNot(
            TestProfile.IsNightly && KafkaProcess.Libraries is not null, "Starts Kafka: nightly, with KAFKA_LIBS.");
        using var kafka = new KafkaProcess(
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=1",
            "log.cleaner.backoff.ms=200");
        var servers = $"127.0.0.1:{kafka.Port}";
        await using var source = MilenaClient.Connect(servers);
        var sourceLog = new WireLog(servers, Topic);
        var targetLog = new WireLog(clusters.Target.BootstrapServers, Topic);
        var time = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();
        await source.Admin.CreateTopicAsync(Topic, 1);
        foreach (var codec in Enum.GetValues<CompressionCodec>())
        {
            sourceLog.Append(Batches.Plain(records: 20, valueBytes: 100, time, codec));
        }

        await source.Admin.DeleteRecordsAsync(new TopicPartition(Topic, 0), 5);
        await TargetAdmin.StartMirrorAsync(
            Topic, TwoClusters.SettingsOf(clusters.Source, Topic, ("bootstrap.servers", servers)));
        await using var producer = source.CreateProducer(new ProducerOptions { TransactionalId = Topic });
        foreach (var commits in new[] { false, true })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(Topic, "k", "v", Serdes.For<string>(), Serdes.For<string>());
            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
        }

        // The last marker is written after the commit has returned.
        await clusters.Target.WhenCopiedAsync(Topic, 104);
        var last = sourceLog.Append(Batches.Plain(records: 20, valueBytes: 100, time));
        await clusters.Target.WhenCopiedAsync(Topic, 124);
        Assert.Equal(sourceLog.Digest(5), targetLog.Digest(5));
        Assert.Equal(sourceLog.Transactions(5), targetLog.Transactions(5));
        Assert.Contains(
            $"milena mirror switch {Topic} {Topic}",
            KafkaProcess.RunTool(
                "org.apache.kafka.tools.VerifiableProducer",
                "--bootstrap-server", clusters.Target.BootstrapServers, "--topic", Topic, "--max-messages", "1"),
            StringComparison.Ordinal);

        // Kafka compacts away the batch that ends the target's log, and leaves gaps after it.
        await clusters.PauseAsync(Topic);
        await source.Admin.AlterConfigsAsync(
            ConfigResource.Topic(Topic),
            [
                ConfigChange.Set("cleanup.policy", "compact"),
                ConfigChange.Set("segment.ms", "1"),
                ConfigChange.Set("min.cleanable.dirty.ratio", "0"),
            ]);
        var end = 0L;
        Wait.Until(
            () =>
            {
                end = sourceLog.Append(
                    Batches.Plain(records: 20, timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))
                    + 20;
                return RecordBatchHeader.TryRead(sourceLog.Read(last)[0], out var header) == ErrorCode.None
                    && header.BaseOffset > 124;
            },
            () => "Kafka has compacted the topic");
        await TargetAdmin.ResumeMirrorAsync(Topic);
        await clusters.Target.WhenCopiedAsync(Topic, end);
        await TargetAdmin.SwitchMirrorAsync(Topic, [Topic], now: false, Wait.Timeout);
        Assert.Equal(end, targetLog.Append(Batches.Plain(timestampMs: time)));
        await TargetAdmin.StopMirrorAsync(Topic);
    }
}
