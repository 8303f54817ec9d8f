using Akka.Actor;
using Akka.Persistence;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using AkkaPersistence = Akka.Persistence.Persistence;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Tests the Akka.Persistence snapshot store contract by sending messages directly to the store.</summary>
[Collection(SharedBroker.Name)]
public sealed class SnapshotStoreTests(MilenaFixture milena)
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task The_newest_snapshot_within_all_bounds_is_loaded()
    {
        await using var app = await StartWithFiveSnapshotsAsync();

        Assert.Equal(
            new SelectedSnapshot(CreateMetadata(5), "state 5"), await LoadAsync(app, SnapshotSelectionCriteria.Latest));
        Assert.Equal("state 3", (await LoadAsync(app, new SnapshotSelectionCriteria(3)))?.Snapshot);
        Assert.Equal("state 2", (await LoadAsync(app, SnapshotSelectionCriteria.Latest, toSequenceNr: 2))?.Snapshot);
        Assert.Equal(
            "state 3", (await LoadAsync(app, new SnapshotSelectionCriteria(5, CreateMetadata(3).Timestamp)))?.Snapshot);
        Assert.Null(await LoadAsync(app, new SnapshotSelectionCriteria(5, Noon)));
        Assert.Null(
            await LoadAsync(app, new SnapshotSelectionCriteria(5, CreateMetadata(3).Timestamp, minSequenceNr: 4)));
        Assert.Null(
            await LoadAsync(
                app, new SnapshotSelectionCriteria(3, DateTime.MaxValue, minTimestamp: CreateMetadata(4).Timestamp)));
        Assert.Null((await app.RecoverAsync("other")).Snapshot);
    }

    [Fact]
    public async Task A_deletion_removes_only_the_snapshots_that_match_it()
    {
        await using var app = await StartWithFiveSnapshotsAsync();

        await AskAsync<DeleteSnapshotSuccess>(app, new DeleteSnapshot(CreateMetadata(5)));
        await AskAsync<DeleteSnapshotSuccess>(app, new DeleteSnapshot(new SnapshotMetadata("a", 4, Noon)));
        Assert.Equal([4, 3, 2, 1], await ListSequenceNrsAsync(app));
        await (await app.RecoverAsync("a")).AskAsync<DeleteSnapshotSuccess>(actor => actor.DeleteSnapshot(3));
        Assert.Equal([4, 2, 1], await ListSequenceNrsAsync(app));
        await AskAsync<DeleteSnapshotsSuccess>(
            app,
            new DeleteSnapshots("a", new SnapshotSelectionCriteria(4, CreateMetadata(2).Timestamp, minSequenceNr: 2)));
        Assert.Equal([4, 1], await ListSequenceNrsAsync(app));
        await AskAsync<DeleteSnapshotsSuccess>(app, new DeleteSnapshots("a", SnapshotSelectionCriteria.Latest));
        Assert.Empty(await ListSequenceNrsAsync(app));
    }

    [Fact]
    public async Task A_multi_part_snapshot_replaces_the_snapshot_with_the_same_sequence_number()
    {
        await using var app = await StartWithFiveSnapshotsAsync();
        var large = new byte[3_000_000];
        new Random(1).NextBytes(large);

        await AskAsync<SaveSnapshotSuccess>(app, new SaveSnapshot(CreateMetadata(5), large));

        Assert.Equal(large, (byte[])(await LoadAsync(app, SnapshotSelectionCriteria.Latest))!.Snapshot);
        await AskAsync<SaveSnapshotSuccess>(app, new SaveSnapshot(CreateMetadata(5), Array.Empty<byte>()));
        Assert.Empty((byte[])(await LoadAsync(app, SnapshotSelectionCriteria.Latest))!.Snapshot);
        Assert.Equal(5, (await ReadLivePartKeysAsync(app)).Count);
    }

    [Fact]
    public async Task Concurrent_saves_from_two_systems_keep_the_newest_snapshots_and_leave_no_orphaned_parts()
    {
        await using var first = await Application.StartAsync(Client, configure: options => options.MaxSnapshots = 3);
        await using var second = await Application.StartAsync(Client, first.Topic, options => options.MaxSnapshots = 3);

        await Task.WhenAll(Enumerable.Range(1, 30).Select(number =>
            AskAsync<SaveSnapshotSuccess>(
                number % 2 == 0 ? first : second, new SaveSnapshot(CreateMetadata(number), "state"))));
        await AskAsync<SaveSnapshotSuccess>(first, new SaveSnapshot(CreateMetadata(31), "state"));

        Assert.Equal([31, 30, 29], await ListSequenceNrsAsync(second));
        Assert.Equal(3, (await ReadLivePartKeysAsync(first)).Count);
    }

    [Fact]
    public async Task A_snapshot_that_lacks_a_part_fails_the_recovery_and_one_that_cannot_be_serialized_fails_to_save()
    {
        await using var app = await Application.StartAsync(Client);
        var actor = await app.WriteAsync("a", new Booked(1));
        await actor.AskAsync<SaveSnapshotFailure>(persistent => persistent.SaveSnapshot(new Unwritable()));
        await actor.SaveSnapshotAsync("state");
        await Client.Keys.AppendAsync<string, byte[]>(
            $"{app.Topic}-state", Assert.Single(await ReadLivePartKeysAsync(app)), KeyVersion.Any, null);

        var error = await Assert.ThrowsAsync<InvalidDataException>(() => app.RecoverAsync("a"));

        Assert.Contains("lacks a part of snapshot 1 of 'a'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failed_save_keeps_the_earlier_snapshot_with_the_same_sequence_number()
    {
        await using var app = await Application.StartAsync(Client);
        var actor = await app.WriteAsync("a", new Booked(1));
        await actor.SaveSnapshotAsync("state");

        await actor.AskAsync<SaveSnapshotFailure>(persistent => persistent.SaveSnapshot(new Unwritable()));

        Assert.Equal("state", (await app.RecoverAsync("a")).Snapshot?.Snapshot);
    }

    [Fact]
    public async Task A_save_whose_retry_conflicts_does_not_list_parts_that_another_system_has_deleted()
    {
        Incarnation? waitingRival = null;
        var transport = new WatchedTransport
        {
            Responded = async (_, request) =>
            {
                // Match the update of the snapshot list, which is the only append with an expected version.
                if (request is AppendToKeysRequest { Appends: [{ ExpectedVersion: >= 0 }] }
                    && Interlocked.Exchange(ref waitingRival, null) is { } rival)
                {
                    await rival.SaveSnapshotAsync("state");
                    // A retry after a lost response gets this error if compaction has removed the record that carried
                    // the append id.
                    throw new VersionConflictException("state", 0, 1);
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        await using var first = await Application.StartAsync(client);
        await using var second = await Application.StartAsync(Client, first.Topic);
        var writer = await first.WriteAsync("a", new Booked(1));
        await writer.SaveSnapshotAsync("state");
        waitingRival = await second.RecoverAsync("a");

        await writer.SaveSnapshotAsync("state");

        Assert.Null(waitingRival);
        Assert.Equal("state", (await second.RecoverAsync("a")).Snapshot?.Snapshot);
    }

    private static SnapshotMetadata CreateMetadata(int sequenceNr) => new("a", sequenceNr, Noon.AddTicks(sequenceNr));

    private static async Task<T> AskAsync<T>(Application app, object message) =>
        Assert.IsType<T>(
            await AkkaPersistence.Instance.Apply(app.System).SnapshotStoreFor(null).Ask(message, Wait.Timeout));

    private static async Task<SelectedSnapshot?> LoadAsync(
        Application app, SnapshotSelectionCriteria criteria, long toSequenceNr = long.MaxValue) =>
        (await AskAsync<LoadSnapshotResult>(app, new LoadSnapshot("a", criteria, toSequenceNr))).Snapshot;

    private static async Task<List<long>> ListSequenceNrsAsync(Application app)
    {
        List<long> found = [];
        while (await LoadAsync(app, SnapshotSelectionCriteria.Latest, found.LastOrDefault(long.MaxValue) - 1)
            is { } snapshot)
        {
            found.Add(snapshot.Metadata.SequenceNr);
        }

        return found;
    }

    private async Task<Application> StartWithFiveSnapshotsAsync()
    {
        var app = await Application.StartAsync(Client);
        foreach (var number in Enumerable.Range(1, 5))
        {
            await AskAsync<SaveSnapshotSuccess>(app, new SaveSnapshot(CreateMetadata(number), $"state {number}"));
        }

        return app;
    }

    /// <summary>The keys of the parts that compaction would keep.</summary>
    private async Task<HashSet<string>> ReadLivePartKeysAsync(Application app)
    {
        var partitions = Enumerable.Range(0, 3)
            .Select(index => new TopicPartition($"{app.Topic}-state", index))
            .ToList();
        await using var consumer = Client.CreateConsumer<string, byte[]>();
        consumer.Assign(partitions);
        HashSet<string> keys = [];
        for (var left = (await consumer.EndOffsetsAsync(partitions)).Values.Sum(); left > 0; left--)
        {
            var record = await consumer.NextAsync(Wait.Token());
            if (!record.HasValue && record.Headers.Any(header => header.Key == "milena.key.retired"))
            {
                keys.Remove(record.Key!);
            }
            else
            {
                keys.Add(record.Key!);
            }
        }

        return [.. keys.Where(key => key.StartsWith("part/", StringComparison.Ordinal))];
    }
}
