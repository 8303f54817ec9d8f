using System.Diagnostics;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Runs instances in separate processes, and kills them while records arrive.</summary>
[Trait("Set", "Full")]
public sealed class AtLeastOnceKillTests : IDisposable
{
    private const int Records = 20_000;
    private const int Keys = 500;
    private const string Changelog = "kills-count-counts-changelog";

    private static readonly int Rounds = TestProfile.IsNightly ? 40 : 4;

    private readonly List<(Process Process, string Topology)> _instances = [];

    [Fact]
    public async Task Every_record_is_processed_at_least_once_despite_kills()
    {
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: Wait.Token());
        var client = broker.Client;
        foreach (var topic in new[] { "load", "load-out" })
        {
            await client.Admin.CreateTopicAsync(topic, 4);
        }

        for (var i = 0; i < 2; i++)
        {
            Start(broker, "count");
            Start(broker, "filter");
        }

        // Wait for the application to create the changelog. Otherwise the test's consumer would auto-create it with one
        // partition, which the application rejects.
        await broker.WhenTopicExistsAsync(Changelog);
        var random = new Random(27);
        var sent = 0;
        for (var round = 0; round < Rounds; round++)
        {
            for (var i = 0; i < Records / Rounds; i++, sent++)
            {
                await client.PostAsync("load", $"key-{sent % Keys}", $"RED:{sent:0000}");
            }

            await client.Producer.FlushAsync(Wait.Token());
            // The random delay makes the kill hit both newly joined and busy instances.
            await Task.Delay(random.Next(3000));
            var victim = _instances[random.Next(_instances.Count)];
            victim.Process.Kill();
            Start(broker, victim.Topology);
        }

        var counts = new Dictionary<string, long>();
        await ReadAsync<long>(
            client,
            Changelog,
            record => counts[record.Key!] = record.Value,
            () => counts.Count == Keys && counts.Values.All(count => count >= sent / Keys),
            Wait.Token());
        var written = new HashSet<string>();
        await ReadAsync<string>(
            client, "load-out", record => written.Add(record.Value!), () => written.Count == sent, Wait.Token());
    }

    public void Dispose()
    {
        foreach (var (instance, _) in _instances)
        {
            instance.Kill();
            instance.WaitForExit();
            instance.Dispose();
        }
    }

    private static async Task ReadAsync<TValue>(
        MilenaClient client,
        string topic,
        Action<ConsumedRecord<string, TValue>> read,
        Func<bool> isComplete,
        CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<string, TValue>([topic], null);
        while (!isComplete())
        {
            read(await consumer.NextAsync(cancellation));
        }
    }

    private void Start(MilenaTestBroker broker, string topology) =>
        _instances.Add((BenchStreams.Start(broker, $"kills-{topology}", topology), topology));
}
