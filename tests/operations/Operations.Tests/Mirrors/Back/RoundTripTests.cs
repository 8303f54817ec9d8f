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
    public async Task A_topic_changes_hands_four_times_while_brokers_are_killed_and_restarted()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes, and restarts each.");
        var source = clusters.Source.Client;
        await using var own = await MilenaTestBroker.StartAsync(
            new() { Nodes = 3, Settings = new Dictionary<string, string> { ["default.replication.factor"] = "3" } });
        var admin = own.Client.Admin;
        await source.Admin.CreateTopicAsync(Name, Partitions);
        await WriteAsync(source);

        // One partition begins empty beyond offset 0, and one in the middle of its records.
        await source.Admin.DeleteRecordsAsync(
            new TopicPartition(Name, 1), before: await Backlogs.EndOfAsync(source, Name, partition: 1));
        await source.Admin.DeleteRecordsAsync(new TopicPartition(Name, 2), before: 1);
        await admin.StartMirrorAsync(Name, TwoClusters.SettingsOf(clusters.Source, Name));
        await own.UntilAsync(Name, status => status.Topics.Count == 1 && status.Health == MirrorHealth.InStep);

        // The topic of the transaction coordinators can be created only while all brokers run.
        (await admin.FenceProducersAsync([Name])).ThrowIfFailed();
        for (var node = 1; node <= 2; node++)
        {
            await own.KillAsync(node);
            await admin.SwitchMirrorAsync(Name, [Name], now: node == 2, Wait.Timeout);
            await WriteAsync(own.Client);
            await own.RestartAsync(node);
            await admin.ReturnMirrorTopicsAsync(Name, [Name]);
            await own.KillAsync(3);
            await WriteAsync(own.Client);
            await admin.HandBackMirrorTopicsAsync(Name, [Name], Wait.Timeout);
            await own.RestartAsync(3);
            await WriteAsync(source);
            await AssertSameAsync();
        }

        async Task AssertSameAsync()
        {
            var ends = await source.Admin.ListOffsetsAsync(Name, OffsetSpec.Latest);
            await own.UntilAsync(Name, status => status.Description.Topics[0].Partitions
                .Count(
                    partition => partition.Error is null
                        && partition.EndOffset == ends[partition.Partition].Offset) == Partitions);
            await Backlogs.AssertSameAsync(own.Client, source, Name);
            await Wait.WhenAsync(
                own.NextChangeAsync,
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
