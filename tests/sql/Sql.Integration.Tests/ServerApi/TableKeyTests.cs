using System.Text;
using System.Text.Json.Nodes;
using Dapper;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Server.Running;
using Milena.Streams.Disk;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A table has one row for each key, wherever producers have placed its records.</summary>
public sealed class TableKeyTests(BrokerFixture broker) : IClassFixture<BrokerFixture>, IDisposable
{
    private const int Partitions = 4;
    private const int KeyCount = 12;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("table-keys");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task Queries_and_inserts_follow_the_rule_in_both_dialects(int seed, bool hasDisk)
    {
        var topic = $"rule-{seed}";
        var options = SqlInTest.Defaults with
        {
            StateDirectory = _folder.FullName,
            OpenDisk = hasDisk ? folder => new RocksDisk(folder) : null,
            MaxStateBytes = 1000,
        };
        await using var sql = await SqlInTest.StartAsync(broker, $"rule_{seed}", options);
        await sql.RunAsync(CreateTable(topic));
        await using var connection = await ConnectAsync(sql);
        var random = new Random(seed);
        var expected = new Dictionary<string, int>();

        // The other producer's clock is ahead.
        var time = DateTimeOffset.UtcNow.AddMinutes(10);
        for (var value = 0; value < 40; value++)
        {
            var key = $"k{random.Next(KeyCount / 2)}";
            expected[key] = value;
            switch (random.Next(4))
            {
                case 0:
                    await sql.RunAsync($"INSERT INTO t VALUES ('{key}', -1); INSERT INTO t VALUES ('{key}', {value});");
                    break;
                case 1:
                    await connection.ExecuteAsync($"INSERT INTO t VALUES ('{key}', -1), ('{key}', {value})");
                    break;
                default:
                    await SendAsync(topic, key, value, random.Next(Partitions), time.AddSeconds(value));
                    break;
            }

            Assert.Equal(value, await connection.QuerySingleAsync<int>($"SELECT v FROM t WHERE id = '{key}'"));
            Assert.Equal(
                [$"[{expected.Count},{expected.Values.Sum()}]"],
                await sql.QueryAsync("SELECT COUNT(*) AS n, SUM(a.v) AS total FROM t a JOIN t b ON a.id = b.id;"));
        }

        Assert.Equal(hasDisk, Directory.Exists(Path.Combine(_folder.FullName, "spilled")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Views_and_queries_agree_on_keys_that_decode_alike(bool hasDisk)
    {
        var topic = $"alike_{hasDisk}";
        var options = SqlInTest.Defaults with
        {
            StateDirectory = _folder.FullName,
            OpenDisk = hasDisk ? folder => new RocksDisk(folder) : null,
            MaxStateBytes = 1,
        };
        await using var sql = await SqlInTest.StartAsync(broker, topic, options);
        await sql.RunAsync($"""
            CREATE TABLE t (a INT PRIMARY KEY, b INT PRIMARY KEY, v INT)
              WITH (KAFKA_TOPIC='{topic}', FORMAT='JSON', PARTITIONS={Partitions});
            CREATE MATERIALIZED VIEW total WITH (kafka_topic = '{topic}_total') AS
              SELECT count(*) AS n, sum(v) AS v FROM t;
            """);
        (string Key, int? Value, int Partition)[] records =
        [
            ("""{"A":1,"B":1}""", 1000, 0), ("""{"b": 1, "a": 1}""", 1, 0),
            ("""{"a": 2, "b": 2}""", 1000, 1), ("""{"A":2,"B":2}""", 2, 0),
            ("""{"A":3,"B":3}""", 1000, 2), ("""{ "A":3,"B":3}""", null, 3),
            ("""{"A":4,"other":1}""", 4, 0), ("""{"A":4,"other":2}""", 8, 0),
        ];
        var time = DateTimeOffset.UtcNow;
        foreach (var (index, (key, value, partition)) in records.Index())
        {
            await SendAsync(topic, key, value, partition, time.AddSeconds(index));
        }

        await sql.RunAsync("REFRESH MATERIALIZED VIEW total;");

        Assert.Equal(["[4,15]"], await sql.QueryAsync("SELECT * FROM total;"));
        Assert.Equal(["[4,15]"], await sql.QueryAsync("SELECT COUNT(*) AS n, SUM(v) AS v FROM t;"));
        await using var connection = await ConnectAsync(sql);
        await connection.ExecuteAsync("UPDATE t SET v = 16 WHERE a = 1");
        Assert.Equal(30, await connection.QuerySingleAsync<long>("SELECT sum(v) FROM t"));
    }

    [Theory]
    [InlineData("CreateTime")]
    [InlineData("LogAppendTime")]
    public async Task An_insert_leaves_its_key_a_row_in_only_one_partition(string timestampType)
    {
        var topic = $"moved-{timestampType}";
        await broker.Client.Admin.CreateTopicAsync(
            topic, Partitions, configs: new Dictionary<string, string> { ["message.timestamp.type"] = timestampType });
        await using var sql = await SqlInTest.StartAsync(broker, $"moved_{timestampType}");
        await sql.RunAsync(CreateTable(topic));
        await Task.WhenAll(Enumerable.Range(0, Partitions).Select(partition => SendAsync(topic, "a", 100, partition)));
        await sql.RunAsync("INSERT INTO t (ROWTIME, id, v) VALUES (0, 'a', 1);");

        await using var reader = new PullQueryReader(broker.Client);
        var table = (await sql.NodeAsync()).Engine.Find("T");
        var latest = Assert.Single(await reader.FindLatestAsync(table, ["a"u8.ToArray()], Wait.Token()))!.Value;
        Assert.Equal([Murmur2Hash.PartitionOf("a"u8, Partitions)], latest.PartitionsWithRows);
        Assert.Equal(["[1]"], await sql.QueryAsync("SELECT SUM(v) AS total FROM t;"));
    }

    [Fact]
    public async Task A_rejected_insert_keeps_the_row_in_the_other_partition()
    {
        const string Topic = "rejected";
        await broker.Client.Admin.CreateTopicAsync(
            Topic, Partitions, configs: new Dictionary<string, string> { ["max.message.bytes"] = "500" });
        await using var sql = await SqlInTest.StartAsync(broker, Topic);
        await sql.RunAsync(CreateTable(Topic).Replace("v INT", "v INT, note STRING", StringComparison.Ordinal));
        await SendAsync(Topic, "a", 100, FindOtherPartition("a"));
        var insert = $"INSERT INTO t VALUES ('a', 1, '{new string('x', 1000)}');";
        Assert.NotEqual(200, (await sql.PostAsync("/ksql", new JsonObject { ["ksql"] = insert })).Status);
        Assert.Equal(["[100]"], await sql.QueryAsync("SELECT SUM(v) AS total FROM t;"));
    }

    [Fact]
    public async Task A_scan_warns_of_a_row_that_compaction_would_bring_back()
    {
        const string Topic = "hidden";
        await using var sql = await SqlInTest.StartAsync(broker, Topic);
        await sql.RunAsync($"{CreateTable(Topic)} INSERT INTO t (ROWTIME, id, v) VALUES (5, 'a', 1);");
        await SendAsync(Topic, "a", value: null, FindOtherPartition("a"));
        await using var connection = await ConnectAsync(sql);
        var notices = CollectNotices(connection);
        Assert.Empty(await connection.QueryAsync("SELECT * FROM t"));
        Assert.Contains("comes back when compaction", Assert.Single(notices), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_table_without_compaction_warns_and_loses_the_rows_that_its_log_has_lost()
    {
        const string Topic = "retained";
        const string Cure = $"milena topic alter {Topic} --set cleanup.policy=compact";
        await broker.Client.Admin.CreateTopicAsync(Topic, Partitions);
        await using var sql = await SqlInTest.StartAsync(broker, Topic);
        var warnings = await RunForWarningsAsync(sql, CreateTable(Topic));
        Assert.EndsWith(Cure, Assert.Single(warnings), StringComparison.Ordinal);
        await Task.WhenAll(Enumerable.Range(0, 10).Select(number => SendAsync(Topic, $"k{number}", number, 1)));
        Assert.Equal(["[10]"], await sql.QueryAsync("SELECT COUNT(*) AS n FROM t;"));

        await broker.Client.Admin.DeleteRecordsAsync(new TopicPartition(Topic, 1), 6);
        Assert.Equal(["[4]"], await sql.QueryAsync("SELECT COUNT(*) AS n FROM t;"));
        Assert.Equal(["[1]"], await sql.QueryAsync("SELECT COUNT(*) AS n FROM t WHERE id IN ('k5', 'k6');"));
        warnings = await RunForWarningsAsync(sql, "CREATE MATERIALIZED VIEW heads AS SELECT count(*) FROM t;");
        Assert.EndsWith(Cure, Assert.Single(warnings), StringComparison.Ordinal);
        Assert.Empty(await RunForWarningsAsync(sql, CreateTable("compacted", name: "other")));
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_query_whose_results_depend_on_misplaced_keys_says_so_also_after_a_restart()
    {
        const string Topic = "misplaced";
        await using (var sql = await SqlInTest.StartAsync(broker, Topic))
        {
            await sql.RunAsync(
                $"""
                {CreateTable(Topic)} {CreateTable("regular", name: "u")}
                CREATE TABLE grouped AS SELECT v, COUNT(*) AS n FROM t GROUP BY v;
                CREATE TABLE joined AS SELECT t.id AS id, t.v AS v FROM t JOIN u ON t.id = u.id;
                CREATE TABLE untouched AS SELECT v, COUNT(*) AS n FROM u GROUP BY v;
                """,
                new JsonObject { ["commit.interval.ms"] = "100" });
            var keys = Enumerable.Range(0, KeyCount).Select(number => $"k{number}").ToList();
            await Task.WhenAll(keys.Select(key => SendAsync(Topic, key, 1, FindCrc32Partition(key))));
            await sql.RunAsync(string.Concat(keys.Select(key => $"INSERT INTO u VALUES ('{key}', 2);")));
            await sql.WhenCommittedAsync();
            Assert.Equal(["JOINED"], await ListMisplacedAsync(sql));

            await Task.WhenAll(keys.Select(key => SendAsync(Topic, key, 2, partition: null)));
            await sql.WhenCommittedAsync();
            Assert.Equal(["GROUPED", "JOINED"], await ListMisplacedAsync(sql));
        }

        await using var restarted = await SqlInTest.StartAsync(broker, Topic);
        await Wait.UntilAsync(async () => await ListMisplacedAsync(restarted) is ["GROUPED", "JOINED"]);
        await using var connection = await ConnectAsync(restarted);
        var notices = CollectNotices(connection);
        await connection.QueryAsync("SELECT * FROM untouched");
        Assert.Empty(notices);
        await connection.QueryAsync("SELECT * FROM grouped");
        Assert.Contains("a key in several partitions", Assert.Single(notices), StringComparison.Ordinal);
    }

    private static string CreateTable(string topic, string name = "t") =>
        $"CREATE TABLE {name} (id STRING PRIMARY KEY, v INT) "
        + $"WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS={Partitions});";

    private static int FindOtherPartition(string key) =>
        (Murmur2Hash.PartitionOf(Encoding.UTF8.GetBytes(key), Partitions) + 1) % Partitions;

    private static int FindCrc32Partition(string key) =>
        (int)(System.IO.Hashing.Crc32.HashToUInt32(Encoding.UTF8.GetBytes(key)) % Partitions);

    private static async Task<NpgsqlConnection> ConnectAsync(SqlInTest sql)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={sql.ListenForPostgres()};Username=test;Pooling=false;Timeout=0;Command Timeout=0");
        await connection.OpenAsync(Wait.Token());
        return connection;
    }

    private static List<string> CollectNotices(NpgsqlConnection connection)
    {
        var notices = new List<string>();
        connection.Notice += (_, raised) => notices.Add(raised.Notice.MessageText);
        return notices;
    }

    private static async Task<List<string>> RunForWarningsAsync(SqlInTest sql, string statement) =>
        [.. (await sql.RunAsync(statement))[0]!["warnings"]!.AsArray().Select(warning => (string)warning!["message"]!)];

    private static async Task<List<string>> ListMisplacedAsync(SqlInTest sql) =>
    [
        .. (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray()
            .Where(query => (string?)query!["health"]?["state"] == "MISPLACED")
            .Select(query => (string)query!["sinks"]![0]!),
    ];

    private async Task SendAsync(string topic, string key, int? value, int? partition, DateTimeOffset? time = null)
    {
        var json = value is null ? null : $$"""{"v": {{value}}}""";
        await broker.Client.SendAsync(topic, key, json, partition: partition, timestamp: time);
    }
}
