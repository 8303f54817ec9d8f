using Akka.Persistence;
using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Akka.Persistence.Tests;

/// <summary>Behavior after a restore or a forced cutover, which may cut each partition at another time.</summary>
[Collection(SharedBroker.Name)]
public sealed class ForkTests(MilenaFixture milena)
{
    private MilenaClient Client => milena.Broker.Client;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Actors_recover_exactly_the_surviving_events_wherever_each_key_was_cut(int seed)
    {
        var ids = Enumerable.Range(0, 16).Select(number => $"account-{number}").ToList();
        await using var app = await StartAsync();
        foreach (var id in ids)
        {
            await BookAndTrimAsync(await app.RecoverAsync(id), events: 4);
        }

        var random = new Random(seed);
        var kept = ids.ToDictionary(id => id, _ => random.Next(5));
        await ForkAsync(app.Topic, key => kept[key]);
        await ForkAsync($"{app.Topic}-state", _ => random.Next(4));

        await using var restarted = await StartAsync(app.Topic);
        await Task.WhenAll(ids.Select(async id =>
        {
            var actor = await restarted.RecoverAsync(id);
            Assert.Equal((kept[id], kept[id]), (CountBookings(actor), actor.RecoveredSequenceNr));

            // The new events reuse the sequence numbers of lost snapshots and deletions.
            await actor.PersistAtomicallyAsync(JournalTests.Events(11, 15));
            var next = await restarted.RecoverAsync(id);
            Assert.Equal(kept[id] + 5, CountBookings(next));
            Assert.Equal(JournalTests.Events(11, 15), next.Replayed.TakeLast(5));
        }));
    }

    [Fact]
    public async Task Events_that_were_deleted_without_a_snapshot_or_with_it_stay_deleted()
    {
        await using var app = await StartAsync();
        await (await app.WriteAsync("plain", JournalTests.Events(1, 2))).DeleteEventsAsync(2);
        var purged = await app.RecoverAsync("purged");
        await BookAndTrimAsync(purged, events: 2);
        await purged.AskAsync<DeleteSnapshotsSuccess>(actor => actor.DeleteSnapshots(SnapshotSelectionCriteria.Latest));
        await ForkAsync(app.Topic, _ => int.MaxValue);
        await ForkAsync($"{app.Topic}-state", _ => int.MaxValue);

        Assert.Empty((await app.RecoverAsync("plain")).Replayed);
        Assert.Empty((await app.RecoverAsync("purged")).Replayed);
    }

    [Fact]
    public async Task A_deletion_mark_of_an_earlier_release_hides_no_events_behind_the_surviving_snapshot()
    {
        await using var app = await StartAsync();
        var state = $"{app.Topic}-state";
        var writer = await app.WriteAsync("a", JournalTests.Events(1, 2));
        await writer.SaveSnapshotAsync(new Booked(2));
        await writer.PersistEachAsync(JournalTests.Events(3, 4));
        await Client.Keys.AppendAsync(state, "deleted/a", KeyVersion.None, "4");
        await ForkAsync(state, _ => int.MaxValue);

        await using var restarted = await StartAsync(app.Topic);

        Assert.Equal(JournalTests.Events(3, 4), (await restarted.RecoverAsync("a")).Replayed);
    }

    [Theory]
    [InlineData("0", 2)]
    [InlineData("2", 0)]
    public async Task An_old_deletion_mark_whose_snapshot_may_be_lost_fails_the_recovery_until_it_is_written_again(
        string decision, int replayed)
    {
        await using var app = await StartAsync();
        var state = $"{app.Topic}-state";
        await (await app.WriteAsync("a", JournalTests.Events(1, 2))).SaveSnapshotAsync(new Booked(2));
        await Client.Keys.AppendAsync(state, "deleted/a", KeyVersion.None, "2");
        await ForkAsync(state, key => key == "snapshots/a" ? 0 : 1);

        var error = await Assert.ThrowsAsync<InvalidDataException>(() => app.RecoverAsync("a"));

        Assert.Contains($"milena key append {state} 'deleted/a'", error.Message, StringComparison.Ordinal);
        await using var trusting = await Application.StartAsync(
            Client, app.Topic, hocon: "milena.persistence.trust-old-deletions = on");
        Assert.Empty((await trusting.RecoverAsync("a")).Replayed);
        await Client.Keys.AppendAsync(state, "deleted/a", KeyVersion.Any, decision);
        Assert.Equal(replayed, (await app.RecoverAsync("a")).Replayed.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_old_deletion_mark_stays_if_no_snapshot_was_saved_or_all_were_deleted(bool hadSnapshot)
    {
        await using var app = await StartAsync();
        var state = $"{app.Topic}-state";
        var writer = await app.WriteAsync("a", JournalTests.Events(1, 3));
        if (hadSnapshot)
        {
            await writer.SaveSnapshotAsync(new Booked(3));
            await writer.AskAsync<DeleteSnapshotSuccess>(actor => actor.DeleteSnapshot(3));
        }

        await Client.Keys.AppendAsync(state, "deleted/a", KeyVersion.None, "2");
        await ForkAsync(state, _ => int.MaxValue);

        Assert.Equal([new Booked(3)], (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task An_upgrade_keeps_the_deletion_marks_from_before_a_cutover_of_the_old_release()
    {
        await using var app = await StartAsync();
        var state = $"{app.Topic}-state";
        await app.WriteAsync("a", JournalTests.Events(1, 3));
        await (await app.WriteAsync("b", JournalTests.Events(1, 1))).SaveSnapshotAsync(new Booked(1));
        await Client.Keys.AppendAsync(state, "deleted/a", KeyVersion.None, "2");
        await ForkAsync(state, _ => int.MaxValue, hasLogId: false);

        await using var upgraded = await Application.StartAsync(Client, app.Topic);

        Assert.Equal([new Booked(3)], (await upgraded.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task A_running_application_continues_without_its_outdated_incarnations()
    {
        await using var app = await StartAsync();
        var outdated = await app.WriteAsync("a", JournalTests.Events(1, 2));
        await ForkAsync(app.Topic, _ => 1);
        await ForkAsync($"{app.Topic}-state", _ => 0);

        await app.WriteAsync("a", new Booked(20));

        await outdated.AskAsync<SaveSnapshotFailure>(actor => actor.SaveSnapshot("lost"));
        Assert.IsType<Failed>(await outdated.PersistAtomicallyAsync(new Booked(3)));
        Assert.Equal([new Booked(1), new Booked(20)], (await app.RecoverAsync("a")).Replayed);
    }

    [Fact]
    public async Task An_offset_beyond_a_fork_fails_its_query_and_names_where_to_continue()
    {
        await using var app = await StartAsync();
        await app.WriteAsync("a", JournalTests.Events(1, 3));
        var seen = await app.ToListAsync(app.Queries.CurrentAllEvents());
        await ForkAsync(app.Topic, _ => 2);
        await using var restarted = await StartAsync(app.Topic);
        await restarted.WriteAsync("a", JournalTests.Events(30, 31));

        var error = await Assert.ThrowsAsync<ArgumentException>(() => QueryAsync(app, $"{seen[2].Offset}"));

        var advised = error.Message.Split('\'')[3];
        Assert.Equal(JournalTests.Events(30, 31), await QueryAsync(app, advised));
        Assert.Equal(JournalTests.Events(30, 31), await QueryAsync(app, $"{seen[1].Offset}"));
        Assert.Equal(JournalTests.Events(30, 31), await QueryAsync(app, "2"));

        // The parts of the lost event must not be skipped in the event that has got its offset.
        var withinLostEvent = $"{seen[1].Offset}+0:1";
        error = await Assert.ThrowsAsync<ArgumentException>(() => QueryAsync(app, withinLostEvent));
        Assert.Equal(advised, error.Message.Split('\'')[3]);
    }

    [Fact]
    public async Task An_offset_without_a_log_is_reported_if_it_lies_beyond_a_fork()
    {
        await using var app = await StartAsync();
        await app.WriteAsync("a", JournalTests.Events(1, 3));
        await ForkAsync(app.Topic, _ => 2);
        await using var restarted = await StartAsync(app.Topic);
        await restarted.WriteAsync("a", JournalTests.Events(30, 31));
        Assert.Equal(JournalTests.Events(30, 31), await QueryAsync(restarted, "2"));
        Assert.Equal(PersistenceHealthStatus.Healthy, (await restarted.CheckJournalAsync()).Status);

        Assert.Equal([new Booked(31)], await QueryAsync(restarted, "3"));

        var health = await restarted.CheckJournalAsync();
        Assert.Equal(PersistenceHealthStatus.Degraded, health.Status);
        var advised = health.Description!.Split('\'')[3];
        Assert.Equal(JournalTests.Events(30, 31), await QueryAsync(restarted, advised));
    }

    [Fact]
    public async Task An_offset_without_a_log_is_reported_if_a_failback_has_brought_the_fork()
    {
        await using var app = await StartAsync();
        await app.WriteAsync("a", JournalTests.Events(1, 3));
        await ForkAsync(app.Topic, _ => 2, hasLogId: false);
        await using var returned = await StartAsync(app.Topic);
        await returned.WriteAsync("a", JournalTests.Events(30, 31));

        Assert.Equal([new Booked(31)], await QueryAsync(returned, "3"));

        Assert.Equal(PersistenceHealthStatus.Degraded, (await returned.CheckJournalAsync()).Status);
    }

    [Fact]
    public async Task Offsets_and_snapshots_of_a_deleted_topic_are_refused()
    {
        await using var app = await StartAsync();
        await BookAndTrimAsync(await app.RecoverAsync("a"), events: 2);
        var seen = await app.ToListAsync(app.Queries.CurrentAllEvents());
        await Client.Admin.DeleteTopicAsync(app.Topic);
        await using var restarted = await StartAsync(app.Topic);
        await restarted.WriteAsync("b", JournalTests.Events(1, 3));

        await Assert.ThrowsAsync<ArgumentException>(() => QueryAsync(restarted, $"{seen[0].Offset}"));
        var error = await Assert.ThrowsAsync<InvalidDataException>(() => restarted.RecoverAsync("a"));
        Assert.Contains($"milena topic delete {app.Topic}-state", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_actor_recovers_from_an_unfinished_restore()
    {
        await using var app = await StartAsync();
        await app.WriteAsync("a", new Booked(1));
        await SetAsync(app.Topic, "milena.standby", "restoring");
        await using var restarted = await StartAsync(app.Topic);

        var error = await Assert.ThrowsAsync<ClientException>(() => restarted.RecoverAsync("a"));

        Assert.Contains("unfinished", error.Message, StringComparison.Ordinal);
        await SetAsync(app.Topic, "milena.standby", "");
        Assert.Single((await restarted.RecoverAsync("a")).Replayed);
    }

    private static int CountBookings(Incarnation actor) =>
        ((actor.Snapshot?.Snapshot as Booked)?.Amount ?? 0) + actor.Replayed.Count;

    /// <summary>After every second event, saves a snapshot with their count and deletes all that is older.</summary>
    private static async Task BookAndTrimAsync(Incarnation writer, int events)
    {
        for (var count = 2; count <= events; count += 2)
        {
            await writer.PersistEachAsync(JournalTests.Events(count - 1, count));
            await writer.SaveSnapshotAsync(new Booked(count));
            await writer.DeleteEventsAsync(count);
            var older = new SnapshotSelectionCriteria(count - 1);
            await writer.AskAsync<DeleteSnapshotsSuccess>(actor => actor.DeleteSnapshots(older));
        }
    }

    private static async Task<IEnumerable<object>> QueryAsync(Application app, string offset) =>
        (await app.ToListAsync(app.Queries.CurrentAllEvents(JournalOffset.Parse(offset)))).Select(found => found.Event);

    private Task<Application> StartAsync(string? topic = null) =>
        Application.StartAsync(Client, topic, options => options.Partitions = 1);

    private Task SetAsync(string topic, string setting, string value) =>
        Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), setting, value);

    /// <summary>Replaces a topic with a forked copy that has only the first records of each key.</summary>
    private async Task ForkAsync(string topic, Func<string, int> countKept, bool hasLogId = true)
    {
        var records = await ReadAllAsync(new TopicPartition(topic, 0));
        var kept = records.GroupBy(record => record.Key!).SelectMany(key => key.Take(countKept(key.Key))).ToList();
        var settings = new Dictionary<string, string>
        {
            ["milena.key.index"] = "true",
            ["retention.ms"] = "-1",
            ["cleanup.policy"] = topic.EndsWith("-state", StringComparison.Ordinal) ? "compact" : "delete",
            ["milena.log.id"] = Uuid.ToText((await Client.Admin.DescribeTopicAsync(topic)).Id),
            ["milena.forks"] = $"1700000000:{kept.Count}",
        };
        if (!hasLogId)
        {
            settings.Remove("milena.log.id");
        }

        await Client.Admin.DeleteTopicAsync(topic);
        await Client.Admin.CreateTopicAsync(topic, partitions: 1, configs: settings);
        foreach (var record in kept)
        {
            await Client.Keys.AppendRecordsAsync<string, byte[]>(
                topic, record.Key!, KeyVersion.Any, [new(record.Value, record.Headers)]);
        }
    }

    private async Task<List<ConsumedRecord<string, byte[]>>> ReadAllAsync(TopicPartition partition)
    {
        await using var consumer = Client.CreateConsumer<string, byte[]>();
        var ends = await consumer.EndOffsetsAsync([partition], Wait.Token());
        consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = 0 });
        List<ConsumedRecord<string, byte[]>> records = [];
        while (records.Count < ends[partition])
        {
            records.AddRange(await consumer.NextBatchAsync(Wait.Token()));
        }

        return records;
    }
}
