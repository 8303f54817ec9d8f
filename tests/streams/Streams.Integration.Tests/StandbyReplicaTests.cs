using System.Collections.Concurrent;
using Milena.Client;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Cuts an instance off from the broker, as if killed, while another instance has standby replicas.</summary>
[Trait("Set", "Full")]
public sealed class StandbyReplicaTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int Keys = 5000;
    private const int Partitions = 4;

    /// <summary>
    /// The session timeout of the disconnected instance. The test advances the broker's clock past it.
    /// </summary>
    private static readonly TimeSpan Session = TimeSpan.FromMinutes(1);

    private readonly Recorded<ApiKey> _rejected = [];
    private volatile bool _isSilent;

    [Fact]
    public async Task Tasks_move_to_standby_replicas_when_an_instance_joins_or_fails()
    {
        var broker = milena.Broker;
        await broker.Client.Admin.CreateTopicAsync("load", Partitions);
        for (var i = 0; i < 2 * Keys; i++)
        {
            await broker.Client.PostAsync("load", $"key-{i % Keys}", "x");
        }

        await broker.Client.Producer.FlushAsync(Wait.Token());
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("load").GroupByKey().Count("counts");
        var options = new StreamsOptions
        {
            StandbyReplicas = 1,
            CommitInterval = TimeSpan.FromMilliseconds(200),
            Consumer = new ConsumerOptions
            {
                HeartbeatInterval = TimeSpan.FromMilliseconds(200),
                SessionTimeout = Session,
            },
        };
        await using var client = MilenaClient.Connect(
            new WatchedTransport { Asking = (key, _) => ThrowIfSilent(key) }, broker.BootstrapServers);
        await using var other = builder.Start(client, "copied", options);
        await broker.WhenCommittedAsync("copied", atLeast: 2 * Keys);

        var restored = new ConcurrentDictionary<int, RestoreProgress>();
        await using var app = builder.Start(broker.Client, "copied", options with
        {
            AcceptableLag = 0,
            Consumer = options.Consumer with { SessionTimeout = 10 * Session },
            OnRestoring = progress => restored[progress.Partition] = progress,
        });
        // The new instance takes over half of the tasks once it has caught up, and keeps standbys for the other half.
        await app.WhenAsync(
            () => restored.Count == Partitions / 2
                && app is { State: StreamsState.Running, Copies.Count: Partitions / 2 }
                && app.Copies.All(copy => copy.IsComplete && !restored.ContainsKey(copy.Partition)));

        // Standby replicas serve a query only if it sets withCopies.
        await app.WhenAsync(() => HasAllKeys(app.KeyValueStore<string, long>("counts", withCopies: true)));
        var counts = app.KeyValueStore<string, long>("counts");
        Assert.InRange(counts.Count, 1, Keys - 1);
        _isSilent = true;
        // A heartbeat that is still on its way would renew the session after the clock has moved.
        await _rejected.FirstAsync(key => key is ApiKey.Heartbeat or ApiKey.FindCoordinator);
        broker.Clock.Advance(Session);
        await app.WhenAsync(() => restored.Count == Partitions && app.State == StreamsState.Running);
        Assert.Equal(Keys, counts.Count);
        Assert.All(counts.All(), entry => Assert.Equal(2, entry.Value));
        // Each changelog had many records, and the standby had already read all of them.
        Assert.All(
            restored.Values,
            progress => Assert.Equal((progress.End, true), (progress.Start, progress.End > Keys / Partitions / 2)));
        _isSilent = false;
    }

    private static bool HasAllKeys(IReadOnlyKeyValueStore<string, long> counts) =>
        counts.Count == Keys && counts.TryGet("key-0", out _) && !counts.TryGet("another", out _);

    private void ThrowIfSilent(ApiKey key)
    {
        if (_isSilent)
        {
            _rejected.Add(key);
            throw new IOException("The instance reaches no broker.");
        }
    }
}
