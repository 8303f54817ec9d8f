using System.Diagnostics;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Suspends an instance's process while another instance takes over its tasks.</summary>
[Trait("Set", "Full")]
public sealed class PausedInstanceTests
{
    private const int Keys = 500;
    private const string Changelog = "still-counts-changelog";

    [SkippableFact]
    public async Task A_resumed_zombie_instance_does_not_overwrite_newer_state()
    {
        Skip.If(OperatingSystem.IsWindows(), "it has no SIGSTOP");
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: Wait.Token());
        var client = broker.Client;
        await client.Admin.CreateTopicAsync("load", 4);
        using var sleeper = BenchStreams.Start(broker, "still", "count");
        try
        {
            var rounds = 0;
            await SendRoundAsync();
            await broker.WhenTopicExistsAsync(Changelog);
            // An instance commits its offsets after it has written its state.
            await Wait.WhenAsync(
                broker.NextChangeAsync, () => ReadChangelogAsync(client), state => state.Count == Keys);

            // Keep sending, so that the instance has unwritten state when it is suspended.
            for (var since = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(since) < TimeSpan.FromSeconds(1.5);)
            {
                await SendRoundAsync();
            }

            // The session must expire in real time, because the instance detects the suspension with its own clock.
            BenchStreams.Signal(sleeper, "-STOP");
            var builder = new StreamsBuilder();
            builder.Stream<string, string>("load").GroupByKey().Count("counts");
            await using (builder.Start(
                client, "still", new StreamsOptions { CommitInterval = TimeSpan.FromSeconds(1) }))
            {
                await SendRoundAsync();
                await Wait.WhenAsync(
                    broker.NextChangeAsync,
                    () => ReadChangelogAsync(client),
                    state => state.Values.All(count => count >= rounds));
            }

            BenchStreams.Signal(sleeper, "-CONT");
            // The instance rejoins the group only after it has discarded its old tasks.
            await broker.WhenAsync(
                async () => (await client.Admin.DescribeGroupAsync("still")).Members.Sum(
                    member => member.Partitions.Count)
                    >= 4);
            var least = (await ReadChangelogAsync(client)).MinBy(count => count.Value);
            Assert.True(least.Value >= rounds, $"{least.Key}: {least.Value} of {rounds}");

            async Task SendRoundAsync()
            {
                rounds++;
                for (var key = 0; key < Keys; key++)
                {
                    await client.PostAsync("load", $"key-{key}", "x");
                }

                await client.Producer.FlushAsync(Wait.Token());
            }
        }
        finally
        {
            sleeper.Kill();
            await sleeper.WaitForExitAsync(CancellationToken.None);
        }
    }

    /// <summary>The last count of each key, as another instance would fetch it now.</summary>
    private static async Task<Dictionary<string, long>> ReadChangelogAsync(MilenaClient client)
    {
        var cancellation = Wait.Token();
        await using var consumer = client.CreateConsumer<string, long>([Changelog], null);
        var partitions = Enumerable.Range(0, 4)
            .Select(partition => new Model.TopicPartition(Changelog, partition))
            .ToList();
        var ends = (await consumer.EndOffsetsAsync(partitions, cancellation))
            .Where(end => end.Value > 0)
            .ToDictionary();
        var state = new Dictionary<string, long>();
        while (ends.Any(
            end => !consumer.Assignment.Contains(end.Key)
                || consumer.Position(end.Key) is not { } position
                || position < end.Value))
        {
            var record = await consumer.NextAsync(cancellation);
            state[record.Key!] = record.Value;
        }

        return state;
    }
}
