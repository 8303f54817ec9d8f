using System.Diagnostics;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Runs instances in separate processes, and kills or suspends them. Each record must be counted exactly once.
/// </summary>
[Trait("Set", "Full")]
public sealed class ExactlyOnceKillTests : IDisposable
{
    private const string Application = "once";
    private const int Records = 2000;

    private static readonly int Rounds = TestProfile.IsNightly ? 20 : 1;

    private readonly List<Process> _instances = [];

    [SkippableFact]
    public async Task Each_record_counts_once_however_often_instances_are_killed_and_stopped()
    {
        Skip.If(OperatingSystem.IsWindows(), "it has no SIGSTOP");
        await using var broker = await MilenaTestBroker.StartAsync(BrokerFixture.Options, Wait.Token());
        var client = broker.Client;
        foreach (var topic in new[] { "load", "load-out" })
        {
            await client.Admin.CreateTopicAsync(topic, 4);
        }

        Start(broker);
        Start(broker);
        var random = new Random(31);
        var sent = new Dictionary<string, long>();
        for (var round = 0; round < Rounds; round++)
        {
            await SendAsync();
            await WhenStableAsync(2);
            await SendAsync();
            var killed = _instances[random.Next(_instances.Count)];
            killed.Kill();
            _instances.Remove(killed);
            killed.Dispose();
            Start(broker);
            await SendAsync();
            await WhenStableAsync(2);
            await SendAsync();
            var stopped = _instances[random.Next(_instances.Count)];
            BenchStreams.Signal(stopped, "-STOP");
            await SendAsync();
            // The other instance takes over the tasks. The suspended instance then resumes in mid-transaction.
            await WhenStableAsync(1);
            await SendAsync();
            BenchStreams.Signal(stopped, "-CONT");
            await SendAsync();
        }

        var deadline = Wait.Token();
        var counts = new Dictionary<string, long>();
        await using var consumer = client.CreateConsumer<string, long>(
            ["load-out"], null, new ConsumerOptions { ReadCommitted = true });
        for (var left = sent.Values.Sum(); left > 0; left--)
        {
            var record = await consumer.NextAsync(deadline);
            counts[record.Key!] = counts.GetValueOrDefault(record.Key!) + 1;
            Assert.Equal(counts[record.Key!], record.Value);
        }

        Assert.Equal(sent.OrderBy(count => count.Key), counts.OrderBy(count => count.Key));

        async Task SendAsync()
        {
            for (var i = 0; i < Records; i++)
            {
                var key = $"key-{random.Next(10)}";
                sent[key] = sent.GetValueOrDefault(key) + 1;
                await client.PostAsync("load", key, "x");
            }

            await client.Producer.FlushAsync(Wait.Token());
        }

        Task WhenStableAsync(int count) => Wait.WhenAsync(
            broker.NextChangeAsync,
            async () => (await client.Admin.DescribeGroupsAsync([Application])).Values.GetValueOrDefault(Application),
            group => group is { State: "Stable" } && group.Members.Count == count);
    }

    public void Dispose()
    {
        foreach (var instance in _instances)
        {
            instance.Kill();
            instance.WaitForExit();
            instance.Dispose();
        }
    }

    private void Start(MilenaTestBroker broker) =>
        _instances.Add(BenchStreams.Start(broker, Application, "totals", "--exactly-once"));
}
