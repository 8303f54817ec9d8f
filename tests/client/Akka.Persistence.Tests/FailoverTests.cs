using Akka.Streams.Dsl;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

[Trait("Set", "Full")]
public sealed class FailoverTests
{
    private const int Rounds = 3;
    private const int EventsPerRound = 100;

    [SkippableFact]
    public async Task Writers_and_a_live_query_lose_and_repeat_nothing_while_each_node_is_killed()
    {
        Skip.IfNot(TestProfile.IsNightly, "it waits for three failovers; PROFILE=nightly has it");
        await using var cluster = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = Rounds });
        await using var app = await Application.StartAsync(cluster.Client);
        string[] ids = ["a", "b", "c", "d", "e", "f"];
        var liveEvents = app.ToListAsync(app.Queries.AllEvents().Take(ids.Length * Rounds * EventsPerRound));

        for (var round = 1; round <= Rounds; round++)
        {
            var writers = await Task.WhenAll(ids.Select(id => app.RecoverAsync(id)));
            var writing = Task.WhenAll(
                ids.Zip(writers, (id, writer) => WriteUpToAsync(app, id, writer, round * EventsPerRound)));
            await cluster.KillAsync(round);
            await writing;
            await cluster.RestartAsync(round);
        }

        var expected = JournalTests.Events(1, Rounds * EventsPerRound);
        foreach (var id in ids)
        {
            Assert.Equal(expected, (await app.RecoverAsync(id)).Replayed);
            Assert.Equal(
                expected,
                (await liveEvents).Where(envelope => envelope.PersistenceId == id).Select(envelope => envelope.Event));
        }
    }

    private static async Task WriteUpToAsync(Application app, string id, Incarnation writer, int last)
    {
        for (var stored = writer.Replayed.Count; stored < last;)
        {
            if (await writer.PersistAtomicallyAsync(new Booked(stored + 1)) is Stored)
            {
                stored++;
                continue;
            }

            // The failed write may or may not have been stored. Recover to find out.
            writer = await app.RecoverAsync(id);
            stored = writer.Replayed.Count;
        }
    }
}
