using System.Collections.Concurrent;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>An instance in a process of its own is killed, and another one has copies of its tasks.</summary>
[Trait("Set", "Full")]
public sealed class StandbyReplicaTests
{
    private const int Keys = 5000;
    private const int Partitions = 4;

    [Fact]
    public async Task Tasks_move_to_copies_of_their_state_when_an_instance_joins_and_when_one_is_killed()
    {
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: Wait.Token());
        await broker.Client.Admin.CreateTopicAsync("load", Partitions);
        for (var i = 0; i < 2 * Keys; i++)
        {
            await broker.Client.PostAsync("load", $"key-{i % Keys}", "x");
        }

        await broker.Client.Producer.FlushAsync(Wait.Token());
        using var other = BenchStreams.Start(broker, "copied", "count");
        try
        {
            await Wait.UntilAsync(async () => (await OffsetsOfStateAsync(broker.Client)).Sum() >= Keys);
            var restored = new ConcurrentDictionary<int, RestoreProgress>();
            var options = new StreamsOptions
            {
                StandbyCopies = 1,
                AcceptableLag = 0,
                CommitInterval = TimeSpan.FromSeconds(1),
                Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromSeconds(1) },
                OnRestoring = progress => restored[progress.Partition] = progress,
            };
            var builder = new StreamsBuilder();
            builder.Stream<string, string>("load").GroupByKey().Count("counts");
            await using var app = builder.Start(broker.Client, "copied", options);
            // It takes half of the tasks over when it has copied their state, and goes on copying that of the others.
            await Wait.UntilAsync(
                () => restored.Count == Partitions / 2 && app is { State: StreamsState.Running, Copies.Count: Partitions / 2 }
                    && app.Copies.All(copy => copy.IsComplete));
            Assert.Equal(Enumerable.Range(0, Partitions), restored.Keys.Concat(app.Copies.Select(copy => copy.Partition)).Order());

            // Copies answer where they are asked to.
            await Stores.UntilAsync(() => IsWhole(app.KeyValueStore<string, long>("counts", withCopies: true)));
            var counts = app.KeyValueStore<string, long>("counts");
            Assert.InRange(counts.Count, 1, Keys - 1);
            other.Kill();
            await other.WaitForExitAsync(Wait.Token());
            broker.Clock.Advance(BenchStreams.SessionTimeout);
            await Wait.UntilAsync(() => app.State == StreamsState.Running && restored.Count == Partitions);
            Assert.Equal(Keys, counts.Count);
            Assert.All(counts.All(), entry => Assert.True(entry.Value >= 2, $"{entry.Key}: {entry.Value}"));
            // Nothing was left to read, and it was not little.
            Assert.All(restored.Values, progress => Assert.Equal((progress.End, true), (progress.Start, progress.End > Keys / Partitions / 2)));
        }
        finally
        {
            if (!other.HasExited)
            {
                other.Kill();
            }

            await other.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static bool IsWhole(IReadOnlyKeyValueStore<string, long> counts) =>
        counts.Count == Keys && counts.TryGet("key-0", out _) && !counts.TryGet("another", out _);

    private static async Task<IEnumerable<long>> OffsetsOfStateAsync(MilenaClient client)
    {
        const string Topic = "copied-counts-changelog";
        if (!(await client.Admin.ListTopicsAsync()).Any(topic => topic.Name == Topic))
        {
            return [];
        }

        await using var consumer = client.CreateConsumer<byte[], byte[]>(null);
        return (await consumer.EndOffsetsAsync(Enumerable.Range(0, Partitions).Select(partition => new Model.TopicPartition(Topic, partition)))).Values;
    }
}
