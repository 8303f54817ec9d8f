using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Milena.Client;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;
using AkkaPersistence = Akka.Persistence.Persistence;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Competing incarnations (actors with the same persistence id), in one actor system or in two.</summary>
[Collection(SharedBroker.Name)]
public sealed class FencingTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, TestProfile.IsNightly ? 100 : 3)];

    [Fact]
    public async Task Exactly_one_of_several_concurrently_writing_incarnations_succeeds()
    {
        await using var first = await Application.StartAsync(Client);
        await using var second = await Application.StartAsync(Client, first.Topic);
        List<object> stored = [];
        for (var round = 0; round < 20; round++)
        {
            var rivals =
                await Task.WhenAll(new[] { first, first, second, second }.Select(app => app.RecoverAsync("a")));
            Assert.All(rivals, rival => Assert.Equal(stored, rival.Replayed));

            var outcomes = await Task.WhenAll(
                rivals.Select((rival, index) => rival.PersistAtomicallyAsync(new Booked(index), new Booked(index))));

            var winner = Assert.Single(outcomes.Index(), outcome => outcome.Item is Stored).Index;
            Assert.Equal(3, outcomes.Count(outcome => outcome is Failed { Cause: FencedException }));
            stored.AddRange(new Booked(winner), new Booked(winner));
        }
    }

    [Fact]
    public async Task An_actor_cannot_write_to_a_recreated_topic_even_if_the_key_version_matches()
    {
        await using var first = await Application.StartAsync(Client);
        var outdated = await first.WriteAsync("a", new Booked(1));
        await Client.Admin.DeleteTopicAsync(first.Topic);
        await using var second = await Application.StartAsync(Client, first.Topic);
        await second.WriteAsync("a", new Booked(2));

        var failed = Assert.IsType<Failed>(await outdated.PersistAtomicallyAsync(new Booked(3)));

        Assert.Contains("created again", failed.Cause.Message, StringComparison.Ordinal);
        Assert.Equal([new Booked(2)], (await second.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task An_outdated_incarnation_stays_fenced_after_a_rejected_event_advances_its_sequence_number()
    {
        await using var app = await Application.StartAsync(Client);
        var outdated = await app.WriteAsync("a", new Booked(1));
        await app.WriteAsync("a", new Booked(2));
        Assert.IsType<Rejected>(await outdated.PersistAtomicallyAsync(new Unwritable()));

        var failed = Assert.IsType<Failed>(await outdated.PersistAtomicallyAsync(new Booked(3)));

        Assert.Equal(3, Assert.IsType<FencedException>(failed.Cause).SequenceNr);
    }

    [Fact]
    public async Task An_event_that_follows_a_failed_write_is_not_stored()
    {
        await using var app = await Application.StartAsync(Client);
        using var actor = Inbox.Create(app.System);
        var journal = AkkaPersistence.Instance.Apply(app.System).JournalFor(null);

        // After a restart, an actor can send event 3 before it learns that the write of event 2 has failed.
        foreach (var (number, response) in new[] { (1, typeof(WriteMessageSuccess)), (3, typeof(WriteMessageFailure)) })
        {
            journal.Tell(
                new WriteMessages(
                    [new AtomicWrite(new Persistent(new Booked(number), number, "a"))], actor.Receiver, 1));
            await actor.ReceiveAsync(Wait.Timeout);
            Assert.IsType(response, await actor.ReceiveAsync(Wait.Timeout));
        }

        Assert.Equal([new Booked(1)], (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task An_event_adapter_that_throws_fails_the_write_and_leaves_no_gap()
    {
        await using var app = await Application.StartAsync(
            Client, journal: journal => journal.AddWriteEventAdapter<ThrowingAdapter>("throwing", [typeof(string)]));
        var writer = await app.WriteAsync("a", new Booked(1));

        var failed = Assert.IsType<Failed>(await writer.PersistAtomicallyAsync("not adaptable"));

        Assert.Equal("The event cannot be adapted.", failed.Cause.GetBaseException().Message);
        var next = await app.RecoverAsync("a");
        Assert.Equal(JournalTests.Events(1, 1), next.Replayed);
        Assert.Equal(new Stored(2), await next.PersistAtomicallyAsync(new Booked(2)));
    }

    [Fact]
    public async Task A_snapshot_after_a_rejected_event_cannot_hide_the_event_of_another_incarnation()
    {
        await using var app = await Application.StartAsync(Client);
        var outdated = await app.WriteAsync("a", new Booked(1));
        Assert.IsType<Rejected>(await outdated.PersistAtomicallyAsync(new Unwritable()));
        var rival = await app.WriteAsync("a", new Booked(2));

        await outdated.AskAsync<SaveSnapshotFailure>(actor => actor.SaveSnapshot("one"));

        Assert.Equal(JournalTests.Events(1, 2), (await app.RecoverAsync("a")).Replayed);
        Assert.Equal(2, (await rival.SaveSnapshotAsync("two")).SequenceNr);
    }

    [Fact]
    public async Task A_deletion_after_a_rejected_event_cannot_hide_the_event_of_another_incarnation()
    {
        await using var app = await Application.StartAsync(Client);
        var outdated = await app.WriteAsync("a", new Booked(1));
        Assert.IsType<Rejected>(await outdated.PersistAtomicallyAsync(new Unwritable()));
        await app.WriteAsync("a", new Booked(2));

        await outdated.DeleteEventsAsync(long.MaxValue);

        Assert.Equal(JournalTests.Events(2, 2), (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task A_recovery_replays_the_events_that_were_deleted_after_its_snapshot_was_chosen()
    {
        // The transport pauses the recovery once it has chosen a snapshot, until the events have been deleted.
        var chosen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new WatchedTransport
        {
            Asking = (_, request) =>
            {
                if (request is ReadKeyRequest read && read.Key.Span.StartsWith("part/"u8))
                {
                    chosen.TrySetResult();
                }
            },
            Responded = (_, _) => chosen.Task.IsCompleted ? deleted.Task : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        await using var first = await Application.StartAsync(Client);
        await using var second = await Application.StartAsync(client, first.Topic);
        var writer = await first.WriteAsync("a", new Booked(1));
        await writer.SaveSnapshotAsync("one");
        var recovering = second.RecoverAsync("a");
        await chosen.Task.InTime();

        await writer.PersistAtomicallyAsync(JournalTests.Events(2, 3));
        await writer.SaveSnapshotAsync("three");
        await writer.DeleteEventsAsync(3);
        deleted.SetResult();

        var recovered = await recovering;
        Assert.Equal("one", recovered.Snapshot?.Snapshot);
        Assert.Equal(JournalTests.Events(2, 3), recovered.Replayed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_whose_response_is_lost_is_stored_once_and_fences_the_others(bool isRetried)
    {
        Exception? injectedError = null;
        var transport = new WatchedTransport
        {
            Responded = (key, _) => key == ApiKey.AppendToKeys
                && Interlocked.Exchange(ref injectedError, null) is { } error
                ? Task.FromException(error)
                : Task.CompletedTask,
        };
        await using var client = MilenaClient.Connect(transport, milena.Broker.BootstrapServers);
        await using var app = await Application.StartAsync(client);
        var writer = await app.WriteAsync("a", new Booked(1));
        var rival = await app.RecoverAsync("a");

        injectedError = isRetried
            ? new IOException("The connection is lost.")
            : new InvalidOperationException("The client gives up.");
        Assert.IsType(isRetried ? typeof(Stored) : typeof(Failed), await writer.PersistAtomicallyAsync(new Booked(2)));

        Assert.IsType<FencedException>(Assert.IsType<Failed>(await rival.PersistAtomicallyAsync(new Booked(-2))).Cause);
        var next = await app.RecoverAsync("a");
        Assert.Equal(JournalTests.Events(1, 2), next.Replayed);
        Assert.Equal(new Stored(3), await next.PersistAtomicallyAsync(new Booked(3)));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task An_incarnation_can_write_if_and_only_if_it_has_seen_all_events(int seed)
    {
        var random = new Random(seed);
        await using var first = await Application.StartAsync(Client, configure: options => options.Partitions = 1);
        await using var second = await Application.StartAsync(Client, first.Topic);
        Model[] models = [new("a"), new("b")];
        for (var step = 0; step < 250; step++)
        {
            var model = models[random.Next(models.Length)];
            var action = random.Next(10);
            if (model.LiveWriters.Count == 0 || action < 2)
            {
                await model.RecoverAsync(random.Next(2) == 0 ? first : second);
            }
            else
            {
                var writer = model.LiveWriters[^Math.Min(model.LiveWriters.Count, random.Next(1, 3))];
                await model.ActAsync(writer, action, random);
            }
        }

        Assert.All(models, model => Assert.NotEmpty(model.Events));
    }

    internal sealed class ThrowingAdapter : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => throw new InvalidOperationException("The event cannot be adapted.");
    }

    private sealed class Writer(Incarnation actor, int seenEvents)
    {
        public Incarnation Actor => actor;

        public int SeenEvents { get; set; } = seenEvents;

        public long SequenceNr { get; set; } = actor.RecoveredSequenceNr;
    }

    /// <summary>The expected journal state of one persistence id.</summary>
    private sealed class Model(string persistenceId)
    {
        private long _snapshotSequenceNr;
        private long _deletedToSequenceNr;

        public List<(long SequenceNr, object Event)> Events { get; } = [];

        public List<Writer> LiveWriters { get; } = [];

        private long HighestSequenceNr => Events.LastOrDefault().SequenceNr;

        public async Task RecoverAsync(Application app)
        {
            var actor = await app.RecoverAsync(persistenceId);
            Assert.Equal(_snapshotSequenceNr, actor.Snapshot?.Metadata.SequenceNr ?? 0);
            Assert.Equal(
                Events.Where(stored => stored.SequenceNr > Math.Max(_snapshotSequenceNr, _deletedToSequenceNr))
                    .Select(stored => stored.Event),
                actor.Replayed);
            Assert.Equal(HighestSequenceNr, actor.RecoveredSequenceNr);
            LiveWriters.Add(new Writer(actor, Events.Count));
        }

        /// <param name="action">2 saves a snapshot, 3 deletes events, others persist (atomically if even).</param>
        public async Task ActAsync(Writer writer, int action, Random random)
        {
            if (action == 2 && writer.SeenEvents > 0 && Events[writer.SeenEvents - 1].SequenceNr == writer.SequenceNr)
            {
                await writer.Actor.SaveSnapshotAsync("state");
                _snapshotSequenceNr = Math.Max(_snapshotSequenceNr, writer.SequenceNr);
            }
            else if (action == 2 && writer.SequenceNr > 0)
            {
                await writer.Actor.AskAsync<SaveSnapshotFailure>(actor => actor.SaveSnapshot("after a rejection"));
            }
            else if (action == 3)
            {
                var to = random.NextInt64(writer.SequenceNr + 1);
                await writer.Actor.DeleteEventsAsync(to);
                _deletedToSequenceNr = Math.Max(
                    _deletedToSequenceNr, Math.Min(to, Events.Take(writer.SeenEvents).LastOrDefault().SequenceNr));
            }
            else
            {
                var events = Enumerable.Range(0, random.Next(1, 4))
                    .Select(object (_) => random.Next(6) == 0 ? new Unwritable() : new Booked(random.Next())).ToArray();
                await PersistAsync(writer, events, isAtomic: action % 2 == 0);
            }
        }

        private async Task PersistAsync(Writer writer, object[] events, bool isAtomic)
        {
            var accepted = events.Select((each, index) => (SequenceNr: writer.SequenceNr + 1 + index, Event: each))
                .Where(each => each.Event is Booked && (!isAtomic || !events.OfType<Unwritable>().Any())).ToList();
            var last = isAtomic
                ? await writer.Actor.PersistAtomicallyAsync(events)
                : (await writer.Actor.PersistEachAsync(events))[^1];
            writer.SequenceNr += events.Length;
            if (accepted.Count > 0 && writer.SeenEvents < Events.Count)
            {
                Assert.IsType<FencedException>(Assert.IsType<Failed>(last).Cause);
                LiveWriters.Remove(writer);
                return;
            }

            Assert.IsType(
                accepted.LastOrDefault().SequenceNr == writer.SequenceNr ? typeof(Stored) : typeof(Rejected), last);
            Events.AddRange(accepted);
            writer.SeenEvents += accepted.Count;
        }
    }
}
