using Milena.Client;
using Milena.Compatibility.Tests.Differential;
using Milena.Operations.Mirrors.Back;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Back;

[Collection(TwoClusters.Name)]
public sealed class KafkaFailbackTests(TwoClusters clusters)
{
    private MilenaClient Target => clusters.Target.Client;

    [SkippableFact]
    public async Task Failback_to_Kafka_preserves_offsets_with_both_transaction_protocols()
    {
        Skip.IfNot(
            TestProfile.IsNightly && KafkaProcess.Libraries is not null, "Starts Kafka: nightly, with KAFKA_LIBS.");
        using var kafka = new KafkaProcess(
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=2",
            "offsets.topic.num.partitions=2",
            "transaction.max.timeout.ms=600000");
        var servers = $"127.0.0.1:{kafka.Port}";
        await using var source = MilenaClient.Connect(servers);
        var replays = new Replays(Target, servers);

        await replays.VerifyMixedBatchesAsync("kafka-mixed", hasEpochs: true);
        await replays.VerifyCrashAfterEachWriteAsync("kafka-dying");
        await replays.VerifyConcurrentReplaysAsync("kafka-overlap", rounds: 30);
        await replays.VerifyAbortBySourceAsync("kafka-aborted");
        await replays.VerifyCompactedLogAsync("kafka-compacted", hasEpochs: true);
        await replays.VerifyDeletionDuringReplayAsync("kafka-gone", seed: 1);
        await CutOverAndFailBackAsync(source, servers, "kafka-whole");

        await source.Admin.UpdateFeaturesAsync(
            new Dictionary<string, short> { ["transaction.version"] = 0 }, FeatureChange.SafeDowngrade);
        await Wait.UntilAsync(
            async () => !await SourceTransactions.HasEpochsAsync(source, CancellationToken.None),
            () => "the downgrade");
        await replays.VerifyCompactedLogAsync("older-compacted", hasEpochs: false);
        await CutOverAndFailBackAsync(source, servers, "older-whole");
    }

    private async Task CutOverAndFailBackAsync(MilenaClient source, string servers, string name)
    {
        await source.Admin.CreateTopicAsync(name, 1);
        await Backlogs.WriteFinalRecordAsync(source, name);
        var settings = TwoClusters.SettingsOf(clusters.Source, name, ("bootstrap.servers", servers));
        await Target.Admin.StartMirrorAsync(name, settings);
        await clusters.Target.WhenStoredAsync(name, status => status.Topics.Count == 1);
        await clusters.SwitchAsync(name, name);
        await Backlogs.WriteMixedAsync(Target, name);

        await Target.Admin.ReturnMirrorTopicsAsync(name, [name], finish: true);

        await clusters.Target.WhenStoredAsync(name, status => status.Topics[0].State == MirrorState.Following);
        await Backlogs.WriteFinalRecordAsync(source, name);
        var end = await Backlogs.GetEndOffsetAsync(source, name);
        await clusters.Target.WhenCopiedAsync(name, end);
        await Backlogs.AssertSameAsync(Target, source, name);
        await Target.Admin.StopMirrorAsync(name, deleteTopics: true);
    }
}
