using Milena.Support;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Runs random DML and DDL in a database. Each reader here must give the rows of its query there.</summary>
[Trait("Set", "Full")]
[Collection(nameof(CaptureServers))]
public sealed class CapturedTableOracleTests(CaptureServers servers)
{
    private const int StatementsPerRound = 10;

    private static readonly string[] Databases = ["postgres", "mariadb"];

    public static IEnumerable<object[]> Runs =>
        from seed in TestProfile.Seeds(usual: 1, nightly: 10)
        from database in Databases
        select new object[] { database, seed };

    [SkippableTheory]
    [MemberData(nameof(Runs))]
    public Task Views_equal_their_queries_in_the_database(string database, int seed) =>
        RunAsync(servers.GetDatabase(database), servers.Node, $"one_{database}_{seed}", seed, disturb: _ => { });

    [SkippableTheory]
    [InlineData("postgres", 1, "disabled")]
    [InlineData("mariadb", 2, "disabled")]
    [InlineData("postgres", 2, "enabled")]
    [InlineData("mariadb", 1, "enabled")]
    public async Task Views_equal_their_queries_on_three_nodes_that_are_killed(
        string database, int seed, string exactlyOnce)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts three nodes, and belongs to the nightly set");
        var server = servers.GetDatabase(database);
        using var cluster = new CaptureCluster(
            nodeCount: 3,
            "num.partitions=12",
            "default.replication.factor=3",
            "min.insync.replicas=2",
            $"connect.exactly.once.source.support={exactlyOnce}");
        await RunAsync(server, cluster, $"three_{database}_{seed}", seed, RestartSometimes);

        void RestartSometimes(Random random)
        {
            if (random.Next(3) == 0)
            {
                cluster.Restart(random);
            }
        }
    }

    /// <param name="table">Also names the connector.</param>
    /// <param name="disturb">Called while the changes of a round are on their way.</param>
    private static async Task RunAsync(
        CapturedDatabase database, CaptureCluster cluster, string table, int seed, Action<Random> disturb)
    {
        var random = new Random(seed);
        var isPostgres = database is CapturedPostgres;
        var changes = new RandomChanges(table, isPostgres, random);
        await database.RunAsync($"{changes.CreateTable()}; {changes.ChangeRows(3 * StatementsPerRound)}");
        await cluster.CreateConnectorAsync(table, CreateSettings(database, table, seed + (isPostgres ? 0 : 1)));
        var topic = $"{table}.{database.Schema}.{table}";
        await cluster.WaitForRecordsAsync(table, topic, count: 1);

        var definition = $"TABLE {table} WITH (KAFKA_TOPIC='{topic}', FORMAT='CDC')";
        Assert.Empty((await cluster.Sql.RunAsync($"CREATE {definition}")).Warnings);
        var rows = $"SELECT tenant, id, grp, CAST(amount AS decimal(8,2)), qty, began, length(note) FROM {table}";
        var totals = "SELECT grp, count(*) AS n, CAST(sum(amount) AS decimal(20,2)) AS amount, sum(qty) AS qty, "
            + $"max(began) AS began, sum(length(note)) AS letters FROM {table} GROUP BY grp";
        var quantities = $"SELECT tenant, id, qty FROM {table}";
        await cluster.Sql.RunAsync($"CREATE MATERIALIZED VIEW totals_{table} AS {totals}");
        await cluster.PostAsync("ksql", $"CREATE TABLE quantities_{table} AS {quantities};");

        foreach (var statement in changes.ShuffleDefinitions())
        {
            await RunRoundAsync(statement);
            await CompareAsync($"SELECT * FROM quantities_{table}", quantities);
        }

        // A query of ksqlDB's planner stores all columns of a table, so only the other readers outlast this.
        await RunRoundAsync(changes.RemoveColumns());

        // A chunk that was read before the DDL can arrive after it, and a replacement reads the newest record.
        // Once no row has the column that was renamed last, no such chunk is on its way.
        await WaitForWarningAsync($"SELECT extra FROM {table}", "no such column");

        // New columns come with a replacement, while the views keep running.
        var replaced = await cluster.Sql.RunAsync($"CREATE OR REPLACE {definition}");
        Assert.Contains("ID, AMOUNT, QTY, SPARE, EXTRA", Assert.Single(replaced.Warnings), StringComparison.Ordinal);
        await CompareAsync($"SELECT id, added, renamed FROM {table}", $"SELECT id, added, renamed FROM {table}");

        // What cannot be followed gives a warning.
        await WaitForWarningAsync($"SELECT spare FROM {table}", "no such column");
        await database.RunAsync($"UPDATE {table} SET qty = 3000000000, amount = 0.1234");
        await WaitForWarningAsync($"SELECT qty FROM {table}", "does not fit the type integer");
        await WaitForWarningAsync($"SELECT amount FROM {table}", "does not fit the type numeric(8,2)");
        await cluster.DeleteConnectorAsync(table);

        async Task CompareAsync(string here, string there) =>
            await cluster.WaitForRowsAsync(table, here, await database.RunAsync(there));

        async Task RunRoundAsync(string statement)
        {
            await database.RunAsync(
                $"{changes.ChangeRows(StatementsPerRound)}; {statement}; {changes.ChangeRows(StatementsPerRound)}");
            disturb(random);
            await CompareAsync(rows, rows);
            await CompareAsync($"SELECT * FROM totals_{table}", totals);
        }

        Task WaitForWarningAsync(string query, string text) => cluster.WaitForAsync(
            table,
            query,
            result => result.Rows is []
                && result.Warnings.Exists(line => line.Contains(text, StringComparison.Ordinal)),
            $"no rows, and a warning with '{text}'");
    }

    /// <summary>Even variants have Avro values, and no tombstones.</summary>
    private static Dictionary<string, string> CreateSettings(CapturedDatabase database, string table, int variant)
    {
        var settings = database.CreateSettings(prefix: table, table);
        settings["table.sync"] = "true";
        settings["incremental.snapshot.chunk.size"] = "16";
        if (variant % 2 == 0)
        {
            settings["value.converter"] = "io.confluent.connect.avro.AvroConverter";
            settings["tombstones.on.delete"] = "false";
        }

        return settings;
    }
}
