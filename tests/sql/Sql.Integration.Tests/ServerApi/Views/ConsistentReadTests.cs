using System.Buffers.Binary;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Server;
using Milena.Sql.Server.Running;
using Milena.Sql.Testing;
using Milena.Streams;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Views;

/// <summary>Readers of views see only results that were true, with one row for each key of a table.</summary>
[Trait("Set", "Full")]
public sealed class ConsistentReadTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int Purses = 10;
    private const int Owners = 30;
    private const int Partitions = 12;

    private readonly string _service = $"{Guid.NewGuid():N}_";

    private AdminClient Admin => broker.Client.Admin;

    private string Input => $"{_service}in";

    private SqlOptions Options => SqlInTest.Defaults with
    {
        Settings = new Dictionary<string, string>(SqlInTest.Defaults.Settings)
        {
            ["ksql.output.topic.name.prefix"] = _service,
        },
    };

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 3)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Reads_during_updates_and_restarts_show_only_true_totals(int seed)
    {
        var random = new Random(seed);
        await using var sql = await CreatePursesAsync("""
            CREATE MATERIALIZED VIEW owned AS SELECT owner, sum(coins) AS coins FROM purses GROUP BY owner;
            CREATE MATERIALIZED VIEW total AS SELECT sum(coins)::int AS coins FROM owned;
            CREATE MATERIALIZED VIEW copied AS SELECT * FROM owned;
            CREATE MATERIALIZED VIEW strays AS
              SELECT id FROM purses p WHERE NOT EXISTS (SELECT 1 FROM copied c WHERE c.owner = p.owner);
            REFRESH MATERIALIZED VIEW total;
            REFRESH MATERIALIZED VIEW strays;
            """);
        var lookup = $"SELECT sum(coins) FROM owned WHERE owner IN ({string.Join(',', Enumerable.Range(0, Owners))});";
        for (var round = 0; round < (TestProfile.IsNightly ? 6 : 2); round++)
        {
            // Some tasks move to the second server, and back when it stops.
            await using var other = await SqlInTest.StartAsync(broker, _service, Options);
            await ReadWhileMovingAsync(round % 2 == 0 ? sql : other);
        }

        await sql.RunAsync("REFRESH MATERIALIZED VIEW strays;");
        Assert.Equal(
            (await sql.QueryAsync("SELECT owner, sum(coins) FROM purses GROUP BY owner;")).Order(),
            (await sql.QueryAsync("SELECT * FROM copied;")).Order());
        Assert.Empty(await sql.QueryAsync("SELECT * FROM strays;"));

        async Task ReadWhileMovingAsync(SqlInTest reader)
        {
            var moving = MoveAsync();
            while (!moving.IsCompleted)
            {
                Assert.Equal(["[1000]"], await reader.QueryAsync("SELECT * FROM total;"));
                Assert.Equal(["[1000]"], await reader.QueryAsync("SELECT sum(coins) FROM copied;"));
                Assert.Equal(["[1000]"], await reader.QueryAsync(lookup));
                Assert.Empty(await reader.QueryAsync("SELECT * FROM strays;"));
                await Task.WhenAny(moving, broker.NextChange());
            }

            await moving;
        }

        async Task MoveAsync()
        {
            for (var step = 0; step < 4; step++)
            {
                for (var move = 0; move < 10; move++)
                {
                    await WritePurseAsync(random.Next(Purses), random.Next(Owners));
                }

                await sql.RunAsync("REFRESH MATERIALIZED VIEW total;");
            }
        }
    }

    [Fact]
    public async Task Readers_ignore_records_behind_the_latest_cut()
    {
        await using var sql = await CreatePursesAsync("""
            CREATE MATERIALIZED VIEW owned AS SELECT owner, sum(coins) AS coins FROM purses GROUP BY owner;
            REFRESH MATERIALIZED VIEW owned;
            """);
        await PauseAsync(sql);

        // To a reader, this looks like a transaction whose marker has reached only one partition.
        await broker.Client.SendAsync($"{_service}OWNED", "99", """{"COINS":100}""");
        await WritePurseAsync(id: 0, owner: 99);

        Assert.Equal(["[1000]"], await sql.QueryAsync("SELECT sum(coins) FROM owned;"));
        await sql.RunAsync("""
            CREATE MATERIALIZED VIEW checked AS SELECT (SELECT sum(coins)::int FROM owned), max(owner) FROM purses;
            """);
        await sql.WhenAsync(() => sql.QueryAsync("SELECT * FROM checked;"), rows => rows.Count > 0);
        Assert.Equal([$"[1000,{Purses - 1}]"], await sql.QueryAsync("SELECT * FROM checked;"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("WITH (parallel = true)")]
    public async Task A_key_counts_once_after_partitions_were_added(string options)
    {
        await using var sql = await CreatePursesAsync(
            $"""
            CREATE MATERIALIZED VIEW total {options} AS SELECT count(*) AS n, sum(owner) AS owners FROM purses;
            REFRESH MATERIALIZED VIEW total;
            """,
            partitions: 2);
        await PauseAsync(sql);
        await Admin.CreatePartitionsAsync(Input, 3);
        await using var client = broker.CreateClient();
        var later = DateTimeOffset.UtcNow.AddSeconds(1);
        for (var id = 0; id < Purses; id++)
        {
            var value = id == 0 ? null : """{"owner":1}"""u8.ToArray();
            await client.SendAsync(Input, ToKey(id), value, partition: 2, timestamp: later);
        }

        await sql.RunAsync("RESUME ALL; REFRESH MATERIALIZED VIEW total;");

        Assert.Equal([$"[{Purses - 1},{Purses - 1}]"], await sql.QueryAsync("SELECT * FROM total;"));
    }

    [Fact]
    public async Task Keys_that_decode_alike_have_one_row_and_an_unreadable_record_is_reported()
    {
        await using var sql = await SqlInTest.StartAsync(broker, _service, Options);
        await sql.RunAsync($"""
            CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='{Input}', FORMAT='JSON', PARTITIONS=1);
            CREATE MATERIALIZED VIEW total AS SELECT count(*) AS keys, sum(n) AS n FROM t;
            """);
        await broker.Client.SendAsync(Input, "1", """{"n":1}""");
        await broker.Client.SendAsync(Input, " 1", """{"n":10}""");
        await broker.Client.SendAsync(Input, "2", """{"n":100}""");
        await broker.Client.SendAsync(Input, "2", """{"n":"many"}""");
        await sql.RunAsync("REFRESH MATERIALIZED VIEW total;");

        Assert.Equal(["[1,10]"], await sql.QueryAsync("SELECT * FROM total;"));
        var shown = (await sql.RunAsync("SHOW QUERIES;")).ToJsonString();
        Assert.Contains("cannot be read", shown, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("WITH (parallel = true) AS SELECT count(*) FROM purses", "runs in parallel")]
    [InlineData("AS SELECT count(*) FROM spread", "SPREAD, or a view that feeds it")]
    [InlineData("AS SELECT count(*) FROM rich JOIN poor USING (id)", "RICH and POOR come from the same records")]
    [InlineData("AS SELECT count(*) FROM rich JOIN purses USING (id)", null)]
    public void A_view_that_can_show_half_of_an_update_says_so(string definition, string? expected)
    {
        using var host = new TestHost();
        var engine = host.CreateEngine();
        var statements = engine.Parse($"""
            CREATE TABLE purses (id INT PRIMARY KEY, coins INT)
              WITH (KAFKA_TOPIC='p', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE MATERIALIZED VIEW rich AS SELECT * FROM purses WHERE coins > 5;
            CREATE MATERIALIZED VIEW poor AS SELECT * FROM purses WHERE coins < 9;
            CREATE MATERIALIZED VIEW spread WITH (parallel = true) AS SELECT * FROM purses;
            CREATE MATERIALIZED VIEW v {definition};
            """).ToList();
        statements[..^1].ForEach(engine.Execute);

        var warning = Messages.FindWarning(engine.Prepare(statements[^1], engine.Settings)!, engine.Catalog);

        Assert.Equal(expected is null, warning is null);
        Assert.Contains(expected ?? "", warning ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reader_passes_the_tombstone_deadline_only_if_it_lags_by_the_retention()
    {
        var settings = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
        await Admin.CreateTopicAsync(Input, 1, configs: settings);
        var time = new FakeTimeProvider();
        var deadline = new TombstoneDeadline(Admin, time, [new TopicPartition(Input, 0)]);
        for (var hours = 0; hours < 48; hours += 6)
        {
            Assert.False(await HasPassedAsync(), "An idle reader misses nothing.");
        }

        await broker.Client.SendAsync(Input, "unread", "{}");
        for (var hours = 0; hours < 24; hours += 6)
        {
            Assert.False(await HasPassedAsync(), "Tombstones stay for a day.");
        }

        Assert.True(await HasPassedAsync());

        ValueTask<bool> HasPassedAsync()
        {
            time.Advance(TimeSpan.FromHours(6));
            return deadline.HasPassedAsync(_ => 0, Wait.Token());
        }
    }

    [Fact]
    public void A_repair_that_makes_no_progress_fails_the_view()
    {
        var attempts = new RepairAttempts();
        var partition = new TopicPartition("stock", 0);
        foreach (var committed in new long[] { 5, 5, 5, 6, 6, 6 })
        {
            Assert.IsType<MissedTombstonesException>(attempts.CountFailure(partition, committed));
        }

        var error = Assert.IsType<StreamsException>(attempts.CountFailure(partition, committed: 6));
        Assert.Contains("Raise delete.retention.ms of the topic stock", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Single_tasks_spread_over_the_nodes()
    {
        var members = Enumerable.Range(1, 3)
            .Select(node => new MemberSubscription($"{node}", []) { InstanceId = $"n{node}" })
            .ToList();

        var counts = Enumerable.Range(0, 90)
            .CountBy(view => TaskAssignor.ChooseMember($"view{view}", members))
            .ToList();

        Assert.Equal(3, counts.Count);
        Assert.All(counts, count => Assert.InRange(count.Value, 18, 42));
    }

    private static byte[] ToKey(int id)
    {
        var key = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(key, id);
        return key;
    }

    private async Task<SqlInTest> CreatePursesAsync(string views, int partitions = Partitions)
    {
        var sql = await SqlInTest.StartAsync(broker, _service, Options);
        await sql.RunAsync($"""
            CREATE TABLE purses (id INT PRIMARY KEY, owner INT, coins INT)
              WITH (KAFKA_TOPIC='{Input}', VALUE_FORMAT='JSON', PARTITIONS={partitions});
            """);
        for (var id = 0; id < Purses; id++)
        {
            await WritePurseAsync(id, owner: id);
        }

        await sql.RunAsync(views);
        return sql;
    }

    private async Task WritePurseAsync(int id, int owner)
    {
        var value = new JsonObject { ["owner"] = owner, ["coins"] = 100 }.ToJsonString();
        await broker.Client.SendAsync(Input, ToKey(id), Encoding.UTF8.GetBytes(value));
    }

    private async Task PauseAsync(SqlInTest sql)
    {
        await sql.RunAsync("PAUSE ALL;");
        var node = await sql.NodeAsync();
        var group = node.Options.GroupOf(node.Engine.Queries.Single());
        await sql.WhenAsync(() => Admin.DescribeGroupAsync(group), found => found.Members.Count == 0);
    }
}
