using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors.Back;

[Collection(TwoClusters.Name)]
public sealed class RoundTripTests(TwoClusters clusters)
{
    private const string Name = "round-trips";
    private const int Partitions = 4;

    [SkippableFact]
    public async Task Two_cutovers_and_failbacks_survive_broker_kills()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes, and restarts each.");
        var source = clusters.Source.Client;
        await using var target = await MilenaTestBroker.StartAsync(
            new() { Nodes = 3, Settings = new Dictionary<string, string> { ["default.replication.factor"] = "3" } });
        var admin = target.Client.Admin;
        await source.Admin.CreateTopicAsync(Name, Partitions);
        await WriteAsync(source);

        // Partition 1 becomes empty with a non-zero start offset. Partition 2 loses only its first record.
        await source.Admin.DeleteRecordsAsync(
            new TopicPartition(Name, 1), before: await Backlogs.GetEndOffsetAsync(source, Name, partition: 1));
        await source.Admin.DeleteRecordsAsync(new TopicPartition(Name, 2), before: 1);
        await admin.StartMirrorAsync(Name, TwoClusters.SettingsOf(clusters.Source, Name));
        await target.UntilAsync(Name, status => status.Topics.Count == 1 && status.Health == MirrorHealth.InStep);

        // Force the creation of the transaction state topic now, because it needs all brokers to be running.
        (await admin.FenceProducersAsync([Name])).ThrowIfFailed();
        for (var node = 1; node <= 2; node++)
        {
            await target.KillAsync(node);
            await admin.SwitchMirrorAsync(Name, [Name], now: node == 2, Wait.Timeout);
            await WriteAsync(target.Client);
            await target.RestartAsync(node);
            await admin.ReturnMirrorTopicsAsync(Name, [Name]);
            await target.KillAsync(3);
            await WriteAsync(target.Client);
            await admin.HandBackMirrorTopicsAsync(Name, [Name], Wait.Timeout);
            await target.RestartAsync(3);
            await WriteAsync(source);
            await AssertSameAsync();
        }

        async Task AssertSameAsync()
        {
            var ends = await source.Admin.ListOffsetsAsync(Name, OffsetSpec.Latest);
            await target.UntilAsync(Name, status => status.Description.Topics[0].Partitions
                .Count(
                    partition => partition.Error is null
                        && partition.EndOffset == ends[partition.Partition].Offset) == Partitions);
            await Backlogs.AssertSameAsync(target.Client, source, Name);
            await Wait.WhenAsync(
                target.NextChangeAsync,
                async () => (await admin.DescribeTopicAsync(Name)).Partitions.All(
                    partition => partition.InSyncReplicas.Count == 3));
        }
    }

    private static async Task WriteAsync(MilenaClient client)
    {
        await using var producer = client.CreateProducer(new ProducerOptions());
        for (var partition = 1; partition < Partitions; partition++)
        {
            await Backlogs.SendAsync(producer, Name, "plain", count: partition + 1, partition);
        }

        await Backlogs.WriteMixedAsync(client, Name, rounds: 1);
    }
}
