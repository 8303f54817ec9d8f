using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Persistence;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using AkkaPersistence = Akka.Persistence.Persistence;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Tests the Akka.Persistence journal contract through a persistent actor.</summary>
[Collection(SharedBroker.Name)]
public sealed class JournalTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    internal static object[] Events(int from, int to) =>
        [.. Enumerable.Range(from, Math.Max(0, to - from + 1)).Select(amount => new Booked(amount))];

    [Fact]
    public async Task Recovery_honors_every_combination_of_snapshot_criteria_upper_bound_and_max_count()
    {
        await using var app = await Application.StartAsync(Client);
        Assert.Equal(0, (await app.RecoverAsync("a")).RecoveredSequenceNr);
        var writer = await app.WriteAsync("a", Events(1, 2));
        await writer.SaveSnapshotAsync("two");
        await writer.PersistAtomicallyAsync(Events(3, 5));

        foreach (var snapshots in new[] { SnapshotSelectionCriteria.None, SnapshotSelectionCriteria.Latest })
        {
            foreach (var to in new[] { 1, 2, 3, 5, 9 })
            {
                foreach (var max in new[] { 0, 1, 2, 9 })
                {
                    var recovered = await app.RecoverAsync("a", new Recovery(snapshots, to, max));
                    // If the snapshot at event 2 is used, the replay starts at event 3.
                    var from = snapshots.MaxSequenceNr > 0 && to >= 2 ? 3 : 1;
                    Assert.Equal(Events(from, Math.Min(to, 5)).Take(max), recovered.Replayed);
                    Assert.Equal(5, recovered.RecoveredSequenceNr);
                }
            }
        }
    }

    [Fact]
    public async Task Deleted_events_are_not_replayed_and_their_sequence_numbers_are_not_reused()
    {
        await using var app = await Application.StartAsync(Client);
        var writer = await app.WriteAsync("a", Events(1, 5));
        await writer.DeleteEventsAsync(3);
        await writer.DeleteEventsAsync(1);
        Assert.Equal(Events(4, 5), (await app.RecoverAsync("a")).Replayed);

        await writer.DeleteEventsAsync(5);
        await writer.DeleteEventsAsync(long.MaxValue);
        var next = await app.RecoverAsync("a");
        Assert.Empty(next.Replayed);
        Assert.Equal(new Stored(6), await next.PersistAtomicallyAsync(new Booked(6)));
        Assert.Equal(Events(6, 6), (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task An_event_that_cannot_be_serialized_rejects_its_atomic_write_and_no_other()
    {
        await using var app = await Application.StartAsync(Client);
        var writer = await app.RecoverAsync("a");

        var outcomes = await writer.PersistEachAsync(new Unwritable(), new Booked(2), new Unwritable(), new Booked(4));
        Assert.Equal(
            [typeof(Rejected), typeof(Stored), typeof(Rejected), typeof(Stored)],
            outcomes.Select(outcome => outcome.GetType()));
        Assert.IsType<Rejected>(await writer.PersistAtomicallyAsync(new Booked(5), new Unwritable()));
        Assert.Equal(new Stored(7), await writer.PersistAtomicallyAsync(new Booked(7)));

        Assert.Equal([new Booked(2), new Booked(4), new Booked(7)], (await app.RecoverAsync("a")).Replayed);
        Assert.Equal(["a"], await app.ToListAsync(app.Queries.CurrentPersistenceIds()));
    }

    [Fact]
    public async Task An_actor_continues_writing_after_a_snapshot_that_is_ahead_of_its_events()
    {
        await using var app = await Application.StartAsync(Client);
        await app.WriteAsync("a", Events(1, 1));
        await AkkaPersistence.Instance.Apply(app.System).SnapshotStoreFor(null)
            .Ask<SaveSnapshotSuccess>(
                new SaveSnapshot(new SnapshotMetadata("a", 2, DateTime.UtcNow), "one"), Wait.Timeout);

        Assert.IsType<Stored>(await (await app.RecoverAsync("a")).PersistAtomicallyAsync(new Booked(3)));

        Assert.Equal(Events(3, 3), (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task A_batch_may_exceed_the_append_limits_but_an_atomic_write_may_not()
    {
        await using var app = await Application.StartAsync(Client);
        object[] large = [.. "abc".Select(letter => new string(letter, 600_000))];
        var writer = await app.WriteAsync("a", [.. Events(1, KeyIndexes.MaxRecordsPerAppend + 1), .. large]);

        var failed = Assert.IsType<Failed>(await writer.PersistAtomicallyAsync(large));

        Assert.Contains(nameof(ProducerOptions.MaxRequestBytes), failed.Cause.Message, StringComparison.Ordinal);
        Assert.Equal(
            [.. Events(1, KeyIndexes.MaxRecordsPerAppend + 1), .. large], (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task Recovery_from_a_snapshot_only_probes_the_events_before_it_and_a_write_reads_nothing()
    {
        var reads = new ConcurrentQueue<(long FromVersion, int MaxRecords)>();
        var transport = new WatchedTransport
        {
            Asking = (_, request) =>
            {
                if (request is ReadKeyRequest read && read.Key.Span.SequenceEqual("a"u8))
                {
                    reads.Enqueue((read.FromVersion, read.MaxRecords));
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        await using var app = await Application.StartAsync(client, configure: options => options.Partitions = 1);
        var writer = await app.WriteAsync("a", Events(1, 1000));
        await writer.SaveSnapshotAsync("thousand");
        await app.WriteAsync("b", Events(1, 500));
        reads.Clear();
        await writer.PersistAtomicallyAsync(Events(1001, 1003));
        Assert.Empty(reads);

        Assert.Equal(Events(1001, 1003), (await app.RecoverAsync("a")).Replayed);

        // Count distinct reads, because the client retries a read while the leader's lease is expired. One read replays
        // the events. The other reads are single-record probes.
        Assert.InRange(Assert.Single(reads.Distinct(), read => read.MaxRecords > 1).FromVersion, 1000, 1500);
        Assert.InRange(reads.Distinct().Count(), 2, 14);
    }
}
