using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Tests the source on tables with a nullable timestamp column.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class NullableTimestampTests(DatabaseServers servers)
{
    private const string AutoUpdatedTimestampColumn =
        "updated_at TIMESTAMP NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP";

    public static TheoryData<string, string, int> Seeds
    {
        get
        {
            var seeds = new TheoryData<string, string, int>();
            foreach (var kind in new[] { "mariadb", "mysql", "postgresql", "sqlite", "duckdb", "firebird" })
            {
                for (var seed = 1; seed <= (TestProfile.IsNightly ? 5 : 1); seed++)
                {
                    seeds.Add(kind, "", seed);
                    seeds.Add(kind, seed % 2 == 1 ? "timestamp+incrementing" : "timestamp", seed);
                }
            }

            return seeds;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public async Task Each_new_row_and_each_update_arrives_once_over_restarts(string kind, string mode, int seed)
    {
        var database = servers.Create(kind);
        var random = new Random(seed);
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, n INT, updated_at {database.TimestampType})");
        // Otherwise the source's open query would lock out this test's writes.
        database.Run(kind == "sqlite" ? ["PRAGMA journal_mode = WAL"] : []);
        await using var source = await new TestSource(
            database.Url, ("mode", mode), ("batch.max.rows", "3"), ("poll.interval.ms", "1")).StartAsync();
        var rows = 0;
        var version = 0;
        for (var round = 1; round <= 8; round++)
        {
            // Every insert and update writes a unique version number to column n. Each must be read exactly once.
            var now = $"'2020-01-01 00:00:{round:00}'";
            string[] times = ["NULL", now, now, "'2001-01-01 00:00:00'", database.IsMySql ? "0" : "NULL"];
            if (mode != "")
            {
                // Only the automatic mode finds a new row that has an old time.
                times = ["NULL", now];
            }

            var updated = Enumerable.Range(1, rows).Where(_ => random.Next(4) == 0).ToList();
            var firstVersion = version + 1;
            var inserted = random.Next(1, 8);
            database.RunInTransaction(
            [
                .. updated.Select(id => $"UPDATE sales SET n = {++version}, updated_at = {now} WHERE id = {id}"),
                .. Enumerable.Range(0, inserted)
                    .Select(
                        _ => $"INSERT INTO sales (n, updated_at) VALUES ({++version}, {times[random.Next(times.Length)]})"),
            ]);
            rows += inserted;

            var versions = new List<int>();
            while (versions.Count <= version - firstVersion)
            {
                versions.AddRange(Versions(await source.ReadAsync(1)));
                if (random.Next(3) == 0)
                {
                    await source.RestartAsync();
                }
            }

            Assert.Equal(Enumerable.Range(firstVersion, version - firstVersion + 1), versions.Order());
        }
    }

    [SkippableFact]
    public async Task An_incrementing_only_offset_is_resumed_and_updates_to_earlier_rows_are_read()
    {
        var database = servers.Create("mariadb");
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, n INT, {AutoUpdatedTimestampColumn})",
            "INSERT INTO sales VALUES (1, 1, NULL), (2, 2, '2020-01-02'), (3, 3, NULL), (4, 4, '2020-01-01')");
        await using var source = new TestSource(database.Url);
        source.Offsets[TestSource.KeyOf(new Dictionary<string, object?> { ["table"] = "sales" })] =
            new Dictionary<string, object?> { ["incrementing"] = 2L };
        await source.StartAsync();
        Assert.Equal([3, 4, 2], Versions(await source.ReadAsync(3)));

        database.Run("UPDATE sales SET n = 5 WHERE id = 1");

        Assert.Equal([5], Versions(await source.ReadAsync(1)));
        Assert.Contains(
            source.Reported.Values,
            note => note.Contains("without a value in updated_at are read once", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task Without_an_incrementing_column_an_auto_updated_timestamp_is_tracked_and_null_rows_are_read_in_bulk()
    {
        var database = servers.Create("mariadb");
        database.Run(
            $"CREATE TABLE sales (code CHAR(1) PRIMARY KEY, n INT, {AutoUpdatedTimestampColumn})",
            "INSERT INTO sales VALUES ('a', 1, NULL), ('b', 2, '2020-01-01')");
        await using var source = await new TestSource(database.Url, ("poll.interval.ms", "3600000")).StartAsync();
        Assert.Equal([1, 2], Versions(await source.ReadAsync(2)));

        database.Run("INSERT INTO sales VALUES ('c', 3, '2020-01-02')");
        await source.RestartAsync();

        Assert.Equal([1, 3], Versions(await source.ReadAsync(2)));
    }

    [Fact]
    public async Task The_status_suggests_an_unused_timestamp_column()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE sales (n INT, updated_at TIMESTAMP)", "INSERT INTO sales VALUES (1, NULL)");
        await using var source = await new TestSource(database.Url).StartAsync();

        await source.ReadAsync(1);

        Assert.Matches(
            "mode=bulk.*If every change sets updated_at, name it in timestamp.column.name",
            source.Reported["mode of sales"]);
    }

    [Theory]
    [InlineData("timestamp+incrementing", "table.whitelist", "sales", new[] { 1, 4, 5 })]
    [InlineData("timestamp", "table.whitelist", "sales", new[] { 1, 4, 5 })]
    [InlineData("timestamp+incrementing", "validate.non.null", "false", new[] { 5 })]
    [InlineData("timestamp+incrementing", "timestamp.initial", "-1", new[] { 5 })]
    public async Task Rows_that_an_earlier_release_left_out_are_read_unless_a_setting_excludes_them(
        string mode, string setting, string value, int[] expected)
    {
        var database = servers.Create("sqlite");
        database.Run(
            "CREATE TABLE sales (id INTEGER PRIMARY KEY, n INT, updated_at TIMESTAMP)",
            "INSERT INTO sales VALUES (1, 1, NULL), (2, 2, '1970-01-02'), (3, 3, '1970-01-01'), (4, 4, NULL)",
            "INSERT INTO sales VALUES (5, 5, '1970-01-02')");
        await using var source = new TestSource(database.Url, ("mode", mode), (setting, value));
        source.Offsets[TestSource.KeyOf(new Dictionary<string, object?> { ["table"] = "sales" })] =
            new Dictionary<string, object?> { ["timestamp"] = 86_400_000L, ["incrementing"] = 2L };
        await source.StartAsync();

        var records = await PollLoop.RunAsync(
            source.PollAsync, read => Versions(read).Contains(5), () => source.Reported.Values);

        Assert.Equal(expected, Versions(records));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("postgresql")]
    public async Task Rows_of_a_query_without_a_time_or_counter_are_reported(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (a TIMESTAMP NULL, n INT, b {database.TimestampType})",
            "INSERT INTO sales VALUES (NULL, 1, NULL), (NULL, 2, '2020-01-01')");
        await using var source = await new TestSource(
            database.Url, ("query", "SELECT * FROM sales"), ("timestamp.column.name", "a,b")).StartAsync();
        Assert.Equal([2], Versions(await source.ReadAsync(1)));
        Assert.Contains("are not read: 1.", source.Reported["null times of the query"]);

        database.Run("INSERT INTO sales VALUES ('2020-01-02', 3, NULL)");
        await source.RestartAsync();

        Assert.Equal([3], Versions(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [InlineData("sqlite", "1700000000000", "NULL", "NULL")]
    [InlineData("postgresql", "-1", "NULL", "NULL")]
    [InlineData("postgresql", "-1", "NOT NULL", "CURRENT_TIMESTAMP AT TIME ZONE 'UTC'")]
    [InlineData("mariadb", "-1", "NOT NULL", "CURRENT_TIMESTAMP(6)")]
    public async Task A_restart_before_the_first_record_keeps_the_initial_position(
        string kind, string initial, string constraint, string time)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (id INTEGER PRIMARY KEY, n INT, updated_at TIMESTAMP(6) {constraint})",
            "INSERT INTO sales VALUES (1, 1, '2020-01-01')");
        await using var source = await new TestSource(
            database.Url, ("mode", "timestamp"), ("timestamp.initial", initial)).StartAsync();
        await source.ReadNothingUntilAsync(() => source.Offsets.Count > 0);

        database.Run($"INSERT INTO sales VALUES (2, 2, {time})");
        await source.RestartAsync();

        Assert.Equal([2], Versions(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task The_status_names_time_settings_that_the_mode_ignores()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE sales (id INTEGER PRIMARY KEY)", "INSERT INTO sales VALUES (1)");
        await using var source = await new TestSource(
            database.Url, ("timestamp.delay.interval.ms", "60000"), ("timestamp.initial", "-1")).StartAsync();

        await source.ReadAsync(1);

        Assert.EndsWith("timestamp.delay.interval.ms, timestamp.initial.", source.Reported["mode of sales"]);
    }

    [Fact]
    public async Task A_restarted_counter_of_rows_without_a_time_is_reported()
    {
        var database = servers.Create("sqlite");
        database.Run(
            "CREATE TABLE sales (id INTEGER PRIMARY KEY, updated_at TIMESTAMP)", "INSERT INTO sales VALUES (9, NULL)");
        await using var source = await new TestSource(database.Url, ("mode", "timestamp+incrementing")).StartAsync();
        await source.ReadAsync(1);

        database.Run("DELETE FROM sales", "INSERT INTO sales VALUES (1, NULL)");
        await source.ReadNothingUntilAsync(() => source.Reported.ContainsKey("counter of sales"));
        database.Run("INSERT INTO sales VALUES (2, NULL)");

        await source.ReadNothingUntilAsync(() => source.Reported.ContainsKey("rows of sales"));
    }

    [SkippableFact]
    public async Task Rows_without_a_time_are_read_after_a_truncation_but_not_again_after_a_rewrite()
    {
        var database = servers.Create("postgresql");
        database.Run(
            "CREATE TABLE sales (id SERIAL PRIMARY KEY, n INT, updated_at TIMESTAMP)",
            "INSERT INTO sales (n, updated_at) VALUES (1, NULL), (2, '2020-01-01')");
        await using var source = await new TestSource(database.Url, ("mode", "timestamp+incrementing")).StartAsync();
        await source.ReadAsync(2);

        database.Run("TRUNCATE sales RESTART IDENTITY", "INSERT INTO sales (n) VALUES (3), (4)");
        await source.RestartAsync();
        Assert.Equal([3, 4], Versions(await source.ReadAsync(1)));

        database.Run("CLUSTER sales USING sales_pkey", "INSERT INTO sales (n) VALUES (5)");
        Assert.Equal([5], Versions(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task The_timestamp_delay_catches_a_late_row_without_a_time()
    {
        var database = servers.Create("sqlite");
        database.Run(
            "CREATE TABLE sales (id INTEGER PRIMARY KEY, n INT, updated_at TIMESTAMP)",
            "INSERT INTO sales VALUES (2, 2, NULL)");
        await using var source = await new TestSource(
            database.Url, ("mode", "timestamp+incrementing"), ("timestamp.delay.interval.ms", "50")).StartAsync();
        Assert.Empty(await source.PollAsync());

        database.Run("INSERT INTO sales VALUES (1, 1, NULL)");

        Assert.Equal([1, 2], Versions(await source.ReadAsync(2)));
    }

    private static IEnumerable<int> Versions(IEnumerable<SourceRecord> records) =>
        records.Select(record => (Struct)record.Value!)
            .Select(
                row => Convert.ToInt32(
                    row[row.Schema.Fields[1].Name], System.Globalization.CultureInfo.InvariantCulture));
}
