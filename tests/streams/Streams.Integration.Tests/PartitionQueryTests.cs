using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Queries with a result and a position for each partition.</summary>
public sealed class PartitionQueryTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private readonly StreamsBuilder _builder = new();

    private MilenaClient Client => milena.Broker.Client;

    private CancellationToken Deadline { get; } = Wait.Token();

    [Fact]
    public async Task A_partition_answers_only_after_reaching_the_position_bound_and_keeps_its_position_after_a_restart()
    {
        await Client.Admin.CreateTopicAsync(_id, 2, cancellation: Deadline);
        _builder.Table<string, string>(_id, store: "names");
        var first = new TopicPartition(_id, 0);
        var scope = new QueryScope
        {
            Partitions = [0, 1, 7],
            Bound = new Dictionary<TopicPartition, long> { [first] = 2 },
        };
        await using (var app = _builder.Start(Client, _id))
        {
            await app.WhenRunningAsync(Deadline);
            await app.PauseAsync(Deadline);
            foreach (var key in new[] { "eu-a", "eu-b", "us-a" })
            {
                await Client.SendAsync(_id, key, "x", partition: 0, cancellation: Deadline);
            }

            Assert.Equal(
                [PartitionOutcome.NotUpToBound, PartitionOutcome.Answered, PartitionOutcome.NotHere],
                (await app.QueryAsync<IReadOnlyKeyValueStore<string, string>, string>("names", Keys, scope, Deadline))
                    .Partitions.OrderBy(partition => partition.Key).Select(partition => partition.Value.Outcome));
            app.Resume();
            var result = await WhenRespondedAsync<IReadOnlyKeyValueStore<string, string>, string>(app, Keys, scope);
            Assert.Equal(("us-a eu-b eu-a", ""), (result.Partitions[0].Value, result.Partitions[1].Value));
            var names = app.KeyValueStore<string, string>("names");
            Assert.Equal(["eu-a", "eu-b"], names.WithPrefix("eu-").Select(entry => entry.Key));
            Assert.Equal(["us-a", "eu-b"], names.ReverseRange("eu-b", "z").Select(entry => entry.Key));

            await Assert.ThrowsAsync<ArgumentException>(
                () => app.QueryAsync("names", (IKeyValueStore<string, string> store) => store.Count));
            await Assert.ThrowsAsync<ArgumentException>(
                () => app.QueryAsync<IReadOnlyKeyValueStore<string, string>, string>(
                    "names",
                    Keys,
                    new QueryScope { Bound = new Dictionary<TopicPartition, long> { [new("other", 0)] = 0 } }));
        }

        await using var next = _builder.Start(Client, _id);
        await next.WhenRunningAsync(Deadline);
        Assert.Equal(
            scope.Bound,
            (await next.QueryAsync<IReadOnlyKeyValueStore<string, string>, string>("names", Keys, scope, Deadline))
                .Position);

        static string Keys(IReadOnlyKeyValueStore<string, string> store) =>
            string.Join(' ', store.ReverseAll().Select(entry => entry.Key));
    }

    [Fact]
    public async Task Versioned_values_and_suppressed_updates_survive_a_restart_from_local_state()
    {
        await Client.Admin.CreateTopicsAsync([new(_id, 1), new($"{_id}-out", 1)], cancellation: Deadline);
        _builder.Table<string, string>(
            _id, store: new Materialized<string, string> { Name = "names", History = TimeSpan.FromHours(1) })
            .ToStream()
            .ToTable()
            .Suppress(Suppressed.UntilTimeLimit(TimeSpan.FromMinutes(10)), "held")
            .ToStream()
            .To($"{_id}-out");
        var start = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        foreach (var (value, minute) in new[] { ("a", 0), (null, 1), ("c", 2) })
        {
            await Client.SendAsync(_id, "key", value, timestamp: start.AddMinutes(minute), cancellation: Deadline);
        }

        var folder = Directory.CreateTempSubdirectory("milena-state-").FullName;
        var scope = new QueryScope { Bound = new Dictionary<TopicPartition, long> { [new(_id, 0)] = 2 } };
        for (var run = 0; run < 2; run++)
        {
            var fetched = 0L;
            await using var app = _builder.Start(
                Client,
                _id,
                new StreamsOptions
                {
                    StateDirectory = folder,
                    OnRestoring = progress => fetched += progress.End - progress.Start,
                });
            await app.WhenRunningAsync(Deadline);
            var (all, late) = (await WhenRespondedAsync(
                app,
                (IReadOnlyVersions<string, string> names) =>
                    (names.VersionsOf("key"), names.VersionsOf("key", start.AddMinutes(1))),
                scope))
                .Partitions[0].Value;
            Assert.Equal(
                [new("a", start, start.AddMinutes(1)), new Versioned<string>("c", start.AddMinutes(2), null)], all);
            Assert.Equal([all[1]], late);
            Assert.Equal(0, fetched);
            if (run == 1)
            {
                await Client.SendAsync(_id, "other", "x", timestamp: start.AddMinutes(20), cancellation: Deadline);
                await using var reader = Client.CreateConsumer<string, string>([$"{_id}-out"], group: null);
                Assert.Equal("c", (await reader.NextAsync(Deadline)).Value);
            }
        }

        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_standby_moves_to_another_zone_and_serves_queries_at_its_reported_host()
    {
        await Client.Admin.CreateTopicAsync(_id, 1, cancellation: Deadline);
        await Client.SendAsync(_id, "key", "x", Deadline);
        _builder.Table<string, string>(_id, store: "names");
        StreamsApplication Start(string name) => _builder.Start(Client, _id, new StreamsOptions
        {
            StandbyReplicas = 1,
            ApplicationServer = name,
            Tags = new Dictionary<string, string> { ["zone"] = name[..1] },
            CommitInterval = TimeSpan.FromMilliseconds(50),
            Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100) },
        });
        await using var active = Start("a1");
        await active.WhenRunningAsync(Deadline);
        await using var sameZone = Start("a2");
        await WhenCopiedAsync(sameZone, "a2");
        await using var otherZone = Start("b1");
        await WhenCopiedAsync(otherZone, "b1");

        Task WhenCopiedAsync(StreamsApplication app, string name) => Wait.WhenAsync(
            () => Task.WhenAny(app.NextChange(), milena.Broker.NextChangeAsync()),
            async () => await app.FindHostsAsync("names", "key", cancellation: Deadline)
                is { Partition: 0, Active.Address: "a1", Copies: [var copy] }
                && copy == new StoreHost(name, IsHere: true) && app.State == StreamsState.Running
                && (await app.QueryAsync(
                    "names",
                    (IReadOnlyKeyValueStore<string, string> names) => names.Count,
                    new() { WithCopies = true }))
                    .Partitions.GetValueOrDefault(0)?.Value == 1);
    }

    private Task<QueryResult<T>> WhenRespondedAsync<TStore, T>(
        StreamsApplication app, Func<TStore, T> query, QueryScope scope)
        where TStore : class, IStateStore => Wait.WhenAsync(
            app.NextChange,
            () => app.QueryAsync("names", query, scope, Deadline),
            result => result.Partitions[0].Outcome == PartitionOutcome.Answered);
}
