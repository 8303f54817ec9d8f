using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Unusual persistence ids and tags.</summary>
[Collection(SharedBroker.Name)]
public sealed class NameTests(MilenaFixture milena)
{
    private const int MaxIdBytes = 4086;

    [Fact]
    public async Task Each_id_keeps_its_own_events_snapshots_and_tags()
    {
        await using var app = await Application.StartAsync(milena.Broker.Client);
        var longest = new string('\u00e9', MaxIdBytes / 2);
        string[] names =
        [
            "", " ", "a", "A", "a\0", "a/0", "deleted/a", "snapshots/a", "\u00e9", "e\u0301", "\ufeffa", "😀", longest,
        ];

        await Task.WhenAll(names.Select(async (name, index) =>
        {
            var writer = await app.WriteAsync(name, new Booked(-1));
            await writer.SaveSnapshotAsync(new Booked(index));
            await writer.PersistAtomicallyAsync(new Tagged(new Booked(index), Enumerable.Repeat(name, 1)));
        }));

        foreach (var (index, name) in names.Index())
        {
            var recovered = await app.RecoverAsync(name);
            Assert.Equal(new Booked(index), recovered.Snapshot?.Snapshot);
            Assert.Equal([new Booked(index)], recovered.Replayed);
            Assert.Equal(
                name, Assert.Single(await app.ToListAsync(app.Queries.CurrentEventsByTag(name))).PersistenceId);
        }
    }

    [Fact]
    public async Task An_id_with_an_unpaired_surrogate_is_rejected_instead_of_matching_another_id()
    {
        await using var app = await Application.StartAsync(milena.Broker.Client);
        await app.WriteAsync("a\ufffd", new Booked(1));

        await Assert.ThrowsAsync<ArgumentException>(() => app.RecoverAsync("a\ud83d"));
        await Assert.ThrowsAsync<ArgumentException>(() => app.RecoverAsync("a\ud83d", Recovery.None));
        await Assert.ThrowsAsync<ArgumentException>(
            () => app.ToListAsync(app.Queries.CurrentEventsByPersistenceId("a\ud83d", 0, 9)));
    }

    [Fact]
    public async Task An_id_that_is_too_long_for_a_later_recovery_cannot_write()
    {
        await using var app = await Application.StartAsync(milena.Broker.Client);

        var error = await Assert.ThrowsAsync<ArgumentException>(
            () => app.RecoverAsync(new string('a', MaxIdBytes + 3), Recovery.None));

        Assert.Contains($"{MaxIdBytes} bytes", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tag_with_an_unpaired_surrogate_is_rejected()
    {
        await using var app = await Application.StartAsync(milena.Broker.Client);
        var writer = await app.RecoverAsync("a");

        Assert.IsType<Rejected>(
            await writer.PersistAtomicallyAsync(new Tagged(new Booked(1), Enumerable.Repeat("cut \ud83d", 1))));
    }
}
