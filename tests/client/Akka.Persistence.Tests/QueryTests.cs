using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

[Collection(SharedBroker.Name)]
public sealed class QueryTests(MilenaFixture milena)
{
    private static readonly string[] Ids = ["a", "b", "c", "d", "e", "f"];

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task CurrentEventsByPersistenceId_honors_its_bounds_and_omits_deleted_events()
    {
        await using var app = await Application.StartAsync(Client);
        Assert.Empty(await app.ToListAsync(app.Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue)));
        var writer = await app.WriteAsync("a", JournalTests.Events(1, 6));
        await writer.DeleteEventsAsync(2);

        foreach (var (from, to) in new[] { (0, 0), (0, 2), (0, 9), (4, 5), (5, 5), (5, 4), (7, 9) })
        {
            var found = await app.ToListAsync(app.Queries.CurrentEventsByPersistenceId("a", from, to));
            Assert.Equal(
                JournalTests.Events(Math.Max(from, 3), Math.Min(to, 6)), found.Select(envelope => envelope.Event));
            Assert.All(
                found, envelope => Assert.Equal(Offset.Sequence(((Booked)envelope.Event).Amount), envelope.Offset));
        }
    }

    [Fact]
    public async Task Live_queries_follow_new_events_and_current_ones_do_not()
    {
        await using var app = await Application.StartAsync(Client);
        var writer = await app.WriteAsync("a", CreateTaggedEvent(1), CreateTaggedEvent(2), CreateTaggedEvent(3));
        var queries = app.Queries;
        var live = new[]
        {
            queries.EventsByPersistenceId("a", 1, 4),
            queries.EventsByTag("even").Take(2),
            queries.AllEvents().Take(5),
        };
        var current = new[]
        {
            queries.CurrentEventsByPersistenceId("a", 1, 4),
            queries.CurrentEventsByTag("odd"),
            queries.CurrentAllEvents(),
        };

        // Start all queries, and pause each at its first event until two more events have been written.
        var written = new TaskCompletionSource<bool>();
        var begun = new Recorded<long>();
        var results = live.Concat(current).Select(source => app.ToListAsync(source.SelectAsync(1, async envelope =>
        {
            begun.Add(envelope.SequenceNr);
            await written.Task;
            return ((Booked)envelope.Event).Amount;
        }))).ToList();
        var ids = app.ToListAsync(queries.PersistenceIds().Take(2));
        await begun.WhenCountAsync(results.Count);

        await writer.PersistAtomicallyAsync(CreateTaggedEvent(4));
        await app.WriteAsync("b", CreateTaggedEvent(5));
        written.SetResult(true);

        // One row per query: first the live queries, then the current ones.
        int[][] expected = [[1, 2, 3, 4], [2, 4], [1, 2, 3, 4, 5], [1, 2, 3], [1, 3], [1, 2, 3]];
        Assert.Equal(expected, (await Task.WhenAll(results)).Select(amounts => amounts.Order().ToArray()));
        Assert.Equal(["a", "b"], (await ids).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_current_query_completes_after_its_last_event_without_more_demand()
    {
        await using var app = await Application.StartAsync(Client);
        await app.WriteAsync("a", new Booked(1));

        foreach (var query in new[]
        {
            app.Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue),
            app.Queries.CurrentAllEvents(),
        })
        {
            // The stage takes one event, and asks for the next one only when its task completes.
            var completed = query.WatchTermination(Keep.Right)
                .SelectAsync(1, _ => new TaskCompletionSource<bool>().Task)
                .To(Sink.Ignore<bool>()).Run(app.System.Materializer());
            await completed.InTime();
            Assert.True(completed.IsCompletedSuccessfully);
        }
    }

    [Fact]
    public async Task A_query_resumes_exactly_from_any_serialized_offset_across_partitions()
    {
        await using var app = await Application.StartAsync(Client);
        Assert.Empty(await app.ToListAsync(app.Queries.CurrentAllEvents()));
        await Task.WhenAll(Ids.Select(id => app.WriteAsync(id, Enumerable.Range(1, 300).Select(CreateTaggedEvent))));
        Assert.Equal(Ids, (await app.ToListAsync(app.Queries.CurrentPersistenceIds())).Order(StringComparer.Ordinal));
        var random = new Random(1);
        List<EventEnvelope> seen = [];

        for (Offset offset = NoOffset.Instance; ; offset = JournalOffset.Parse(seen[^1].Offset.ToString()))
        {
            var page = await app.ToListAsync(app.Queries.CurrentEventsByTag("odd", offset).Take(random.Next(1, 100)));
            if (page.Count == 0)
            {
                break;
            }

            seen.AddRange(page);
        }

        Assert.All(Ids, id => Assert.Equal(
            Enumerable.Range(0, 150).Select(half => (half * 2L) + 1),
            seen.Where(each => each.PersistenceId == id).Select(each => each.SequenceNr)));
        Assert.All(seen.Zip(seen.Skip(1)), pair => Assert.True(pair.First.Offset.CompareTo(pair.Second.Offset) < 0));
        // The offset lists one position per partition. Check that the events span more than one partition.
        Assert.True(seen[^1].Offset.ToString().Split('@')[0].Split(',').Count(next => next != "0") > 1);
        Assert.Equal(["all", "odd"], seen[0].Tags);
        Assert.InRange(
            new DateTime(seen[0].Timestamp, DateTimeKind.Utc), DateTime.UtcNow.AddDays(-1), DateTime.UtcNow.AddDays(1));
    }

    [Fact]
    public async Task An_offset_of_another_journal_fails_the_query()
    {
        await using var app = await Application.StartAsync(Client);
        Assert.Throws<FormatException>(() => JournalOffset.Parse("1,-2,3"));
        (Offset, string)[] cases =
        [
            (Offset.Sequence(7), "not at a Sequence"),
            (JournalOffset.Parse("0,0"), "3 partitions"),
            (JournalOffset.Parse("0,1,0"), "beyond the end"),
        ];
        foreach (var (offset, problem) in cases)
        {
            var error =
                await Assert.ThrowsAsync<ArgumentException>(() => app.ToListAsync(app.Queries.AllEvents(offset)));
            Assert.Contains(problem, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Adapters_get_their_manifest_back_and_a_resumed_query_loses_no_part_of_a_split_event()
    {
        await using var app = await Application.StartAsync(
            Client, journal: journal => journal.AddEventAdapter<Splitter>("split", [typeof(Booked)]));
        await app.WriteAsync("a", new Booked(1));
        Assert.Equal(["v2", 1], (await app.RecoverAsync("a")).Replayed);

        var parts = await app.ToListAsync(app.Queries.CurrentEventsByTag("adapted"));

        Assert.Equal(["v2", 1], parts.Select(part => part.Event));
        Assert.Equal(1, Assert.Single(await app.ToListAsync(app.Queries.CurrentAllEvents(parts[0].Offset))).Event);
        Assert.Empty(await app.ToListAsync(app.Queries.CurrentAllEvents(parts[1].Offset)));
        var byId = await app.ToListAsync(app.Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue));
        Assert.Equal([Offset.Sequence(0), Offset.Sequence(1)], byId.Select(part => part.Offset));
    }

    [Fact]
    public async Task A_query_that_resumes_after_each_part_of_split_events_emits_each_part_once()
    {
        await using var app = await Application.StartAsync(
            Client, journal: journal => journal.AddEventAdapter<Splitter>("split", [typeof(Booked)]));
        await Task.WhenAll(Ids.Select(id => app.WriteAsync(id, new Booked(1))));
        List<EventEnvelope> seen = [];

        Offset offset = NoOffset.Instance;
        for (var i = 0; i < 2 * Ids.Length; i++)
        {
            seen.AddRange(await app.ToListAsync(app.Queries.CurrentAllEvents(offset).Take(1)));
            offset = JournalOffset.Parse(seen[^1].Offset.ToString());
        }

        Assert.Empty(await app.ToListAsync(app.Queries.CurrentAllEvents(offset)));
        Assert.All(Ids, id => Assert.Equal(
            ["v2", 1], seen.Where(part => part.PersistenceId == id).Select(part => part.Event)));
        Assert.All(seen.Zip(seen.Skip(1)), pair => Assert.True(pair.First.Offset.CompareTo(pair.Second.Offset) < 0));
    }

    private static object CreateTaggedEvent(int amount) =>
        new Tagged(new Booked(amount), new[] { amount % 2 == 0 ? "even" : "odd", "all" });

    private sealed class Splitter : IEventAdapter
    {
        public string Manifest(object evt) => "v2";

        public object ToJournal(object evt) => new Tagged(evt, Enumerable.Repeat("adapted", 1));

        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Create(manifest, ((Booked)evt).Amount);
    }
}
