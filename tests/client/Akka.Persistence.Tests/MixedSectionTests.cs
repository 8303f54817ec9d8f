using Akka.Persistence;
using Milena.Client;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>An actor with a second journal and the default snapshot store.</summary>
[Collection(SharedBroker.Name)]
public sealed class MixedSectionTests(MilenaFixture milena)
{
    private readonly string _topic = Application.NewTopic();

    [Fact]
    public async Task A_snapshot_with_a_rejected_sequence_number_is_refused()
    {
        await using var app = await StartAsync(milena.Broker.Client);
        var writer = await RecoverAsync(app);
        await writer.PersistEachAsync(new Booked(1), new Unwritable());

        var failure = await writer.AskAsync<SaveSnapshotFailure>(actor => actor.SaveSnapshot("one"));

        Assert.Contains("was rejected", failure.Cause.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_recovery_fails_if_a_newer_snapshot_has_replaced_its_events_meanwhile()
    {
        var chosen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Responded = async (_, request) =>
            {
                if (request is ReadKeyRequest read && read.Key.Span.StartsWith("snapshots/"u8))
                {
                    chosen.TrySetResult();
                    await deleted.Task;
                }
            },
        };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        await using var first = await StartAsync(milena.Broker.Client);
        await using var second = await StartAsync(client);
        var writer = await RecoverAsync(first);
        await writer.PersistEachAsync(new Booked(1));
        var recovering = RecoverAsync(second);
        await chosen.Task.InTime();

        await writer.SaveSnapshotAsync("one");
        await writer.DeleteEventsAsync(1);
        deleted.SetResult();

        await Assert.ThrowsAsync<InvalidOperationException>(() => recovering);
        Assert.Equal("one", (await RecoverAsync(second)).Snapshot?.Snapshot);
    }

    [Fact]
    public async Task Deleting_the_events_behind_a_snapshot_degrades_the_health_of_the_journal()
    {
        await using var app = await StartAsync(milena.Broker.Client);
        var writer = await RecoverAsync(app);
        await writer.PersistEachAsync(new Booked(1), new Booked(2));
        await writer.DeleteEventsAsync(1);
        await writer.SaveSnapshotAsync(new Booked(3));
        Assert.Equal(PersistenceHealthStatus.Healthy, (await app.CheckJournalAsync("audit-journal")).Status);

        await writer.DeleteEventsAsync(2);

        var health = await app.CheckJournalAsync("audit-journal");
        Assert.Equal(PersistenceHealthStatus.Degraded, health.Status);
        Assert.Contains("'a' deletes events", health.Description, StringComparison.Ordinal);
    }

    private static Task<Incarnation> RecoverAsync(Application app) =>
        Incarnation.StartAsync(app.System, "a", plugin: "audit-journal");

    private Task<Application> StartAsync(MilenaClient client) => Application.StartAsync(client, _topic, hocon: $"""
        audit.topic = {_topic}-audit
        audit-journal.class = "Milena.Akka.Persistence.MilenaJournal, Milena.Akka.Persistence"
        audit-journal.settings = audit
        """);
}
