using Akka.Persistence;
using Milena.Client;
using Milena.Model;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Behavior after an operator has deleted records from the event topic.</summary>
[Collection(SharedBroker.Name)]
public sealed class RemovedRecordsTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Events_that_are_written_after_the_topic_was_emptied_are_not_hidden_by_an_earlier_deletion()
    {
        await using var app = await Application.StartAsync(Client, configure: options => options.Partitions = 1);
        await (await app.WriteAsync("a", JournalTests.Events(1, 5))).DeleteEventsAsync(5);
        await RemoveAsync(app, before: 5);

        var next = await app.RecoverAsync("a", Recovery.None);
        Assert.Equal(5, (await (await app.RecoverAsync("a")).SaveSnapshotAsync("five")).SequenceNr);

        Assert.Equal(new Stored(6), await next.PersistAtomicallyAsync(new Booked(6)));
        Assert.Equal(
            JournalTests.Events(6, 6),
            (await app.RecoverAsync("a", new Recovery(SnapshotSelectionCriteria.None))).Replayed);
    }

    [Fact]
    public async Task A_recovery_or_query_fails_if_and_only_if_it_needs_a_removed_event()
    {
        await using var app = await Application.StartAsync(Client, configure: options => options.Partitions = 1);
        var writer = await app.WriteAsync("a", JournalTests.Events(1, 2));
        await writer.SaveSnapshotAsync("two");
        await writer.PersistAtomicallyAsync(JournalTests.Events(3, 5));

        await RemoveAsync(app, before: 2);
        Assert.Equal(JournalTests.Events(3, 5), (await app.RecoverAsync("a")).Replayed);
        await Assert.ThrowsAsync<InvalidDataException>(
            () => app.RecoverAsync("a", new Recovery(SnapshotSelectionCriteria.None)));
        await Assert.ThrowsAsync<InvalidDataException>(
            () => app.ToListAsync(app.Queries.CurrentEventsByPersistenceId("a", 0, 2)));

        await RemoveAsync(app, before: 3);
        var error = await Assert.ThrowsAsync<InvalidDataException>(() => app.RecoverAsync("a"));
        Assert.Contains("events of 'a' before event 4", error.Message, StringComparison.Ordinal);

        await (await app.RecoverAsync("a", Recovery.None)).DeleteEventsAsync(3);
        Assert.Equal(JournalTests.Events(4, 5), (await app.RecoverAsync("a")).Replayed);
    }

    private Task<long> RemoveAsync(Application app, long before) =>
        Client.Admin.DeleteRecordsAsync(new TopicPartition(app.Topic, 0), before);
}
