using System.Net;
using System.Net.Sockets;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class JdbcSourceTests(DatabaseServers servers)
{
    [SkippableFact]
    public async Task With_second_precision_a_row_is_read_only_after_its_second_has_ended()
    {
        // Until the second ends, another row may get the same timestamp. Reading earlier would skip that row forever.
        var database = servers.Create("postgresql");
        database.Run(
            "CREATE TABLE sales (amount INT, changed TIMESTAMP(0) NOT NULL)",
            "INSERT INTO sales VALUES (1, date_trunc('second', LOCALTIMESTAMP))");
        await using var source = await new TestSource(
            database.Url, ("mode", "timestamp"), ("timestamp.column.name", "changed")).StartAsync();

        Assert.Equal([1], Amounts(await source.ReadAsync(1)));

        Assert.Equal(
            ["1"], database.Query("SELECT count(*) FROM sales WHERE changed < date_trunc('second', LOCALTIMESTAMP)"));
    }

    [Fact]
    public async Task The_status_includes_the_cause_of_a_failed_connection()
    {
        // The socket holds the port without listening, so connections to it are refused.
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        await using var source = await new TestSource($"jdbc:postgresql://{closed.LocalEndPoint}/shop").StartAsync();

        Assert.Contains(
            $"Failed to connect to {closed.LocalEndPoint}: ", source.Reported["database"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unavailable_database_replaces_the_missing_table_message_in_the_status()
    {
        var folder = Directory.CreateTempSubdirectory();
        await using var source =
            await new TestSource($"jdbc:sqlite:{folder.FullName}/shop.db", ("table.whitelist", "gone")).StartAsync();
        Assert.StartsWith("Waits for tables", Assert.Single(source.Reported.Values), StringComparison.Ordinal);

        folder.Delete(recursive: true);
        await source.DivideAsync();

        Assert.StartsWith("Waits for SQLite", Assert.Single(source.Reported.Values), StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task With_only_a_url_and_a_table_list_a_mode_is_chosen_for_each_table()
    {
        var database = servers.Create("mariadb");
        database.Run(
            "CREATE USER IF NOT EXISTS ''@'127.0.0.1'", "GRANT ALL ON *.* TO ''@'127.0.0.1'",
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)", "INSERT INTO sales (amount) VALUES (5)",
            $"CREATE TABLE orders (id {database.AutoIncrementKey}, updated_at DATETIME NOT NULL)",
            "INSERT INTO orders (updated_at) VALUES ('2024-05-01 12:00:00')",
            "CREATE TABLE customers (name VARCHAR(20))", "INSERT INTO customers VALUES ('Åse')",
            "CREATE TABLE secrets (name VARCHAR(20))");
        await using var source = await new TestSource(
            database.Url.Replace("&user=root", ""), ("table.whitelist", "sales,orders,customers"))
            .StartAsync(tasks: 2);

        var records = await source.ReadAsync(3);

        Assert.Equal(["customers", "orders", "sales"], records.Select(record => record.Topic).Order());
        Assert.Equal(3, source.Reported.Keys.Count(subject => subject != "types"));
        Assert.Contains(
            source.Reported.Values,
            reported => reported.Contains("mode=timestamp+incrementing", StringComparison.Ordinal));
        Assert.Contains(
            source.Reported.Values, reported => reported.Contains("mode=incrementing", StringComparison.Ordinal));
        Assert.Contains(source.Reported.Values, reported => reported.Contains("mode=bulk", StringComparison.Ordinal));
    }

    [SkippableTheory]
    [InlineData("mariadb", "demo.sales")]
    [InlineData("mysql", "demo.sales")]
    [InlineData("postgresql", "public.sales")]
    [InlineData("sqlite", "sales")]
    public async Task New_rows_are_read_exactly_once_across_a_restart(string kind, string name)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)",
            "INSERT INTO sales (amount) VALUES (1), (2), (3)");
        await using var source = await new TestSource(
            database.Url, ("mode", "incrementing"), ("topic.prefix", "shop-"), ("batch.max.rows", "2"))
            .StartAsync();
        Assert.Equal([1, 2, 3], Amounts(await source.ReadAsync(3)));

        database.Run("INSERT INTO sales (amount) VALUES (4)");
        var record = Assert.Single(await source.ReadAsync(1));
        Assert.Equal(("shop-sales", 4L), (record.Topic, record.SourceOffset["incrementing"]));
        Assert.Equal(
            name,
            System.Text.RegularExpressions.Regex.Replace((string)record.SourcePartition["table"]!, @"demo\d+", "demo"));
        Assert.Equal("1", record.SourcePartition["protocol"]);

        await source.RestartAsync();
        database.Run("INSERT INTO sales (amount) VALUES (5)");
        Assert.Equal([5], Amounts(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [InlineData("mariadb", true)]
    [InlineData("mysql", true)]
    [InlineData("mariadb", false)]
    [InlineData("mysql", false)]
    [InlineData("postgresql", true)]
    [InlineData("postgresql", false)]
    [InlineData("sqlite", true)]
    [InlineData("sqlite", false)]
    public async Task Rows_with_equal_timestamps_across_a_batch_boundary_are_neither_lost_nor_repeated(
        string kind, bool hasKey)
    {
        var database = servers.Create(kind);
        var rows = string.Join(
            ", ", Enumerable.Range(1, 25).Select(id => $"({id}, '2024-05-01 12:00:{(id > 20 ? 2 : 1):00}.5')"));
        database.Run(
            $"CREATE TABLE sales (amount INT{(hasKey ? " PRIMARY KEY" : "")}, changed {database.TimestampType} NOT NULL)",
            $"INSERT INTO sales VALUES {rows}");
        await using var source = await new TestSource(
            database.Url,
            ("mode", "timestamp"),
            ("timestamp.column.name", "changed"),
            ("batch.max.rows", "10")).StartAsync();

        var read = new List<SourceRecord>(await source.PollAsync());
        Assert.Equal(10, read.Count);
        if (hasKey)
        {
            // The offset includes the row's key, so a new task can resume right after that row.
            await source.RestartAsync();
        }

        read.AddRange(await source.ReadAsync(15));
        database.Run(
            "INSERT INTO sales VALUES (26, '2024-05-01 12:00:03')",
            "UPDATE sales SET changed = '2024-05-01 12:00:04' WHERE amount = 1");
        read.AddRange(await source.ReadAsync(2));

        Assert.Equal(
            [.. Enumerable.Range(1, 26), 1],
            hasKey ? Amounts(read) : Amounts(read.Take(25)).Order().Concat(Amounts(read.Skip(25))));
        Assert.Equal(1_714_564_804_000L, read[^1].SourceOffset["timestamp"]);
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task A_custom_query_may_have_a_WHERE_clause(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)",
            "INSERT INTO sales (amount) VALUES (1), (20), (30)");
        await using var source = await new TestSource(
            database.Url,
            ("query", "SELECT id AS number, amount FROM sales WHERE amount > 10 -- the large ones"),
            ("incrementing.column.name", "number"),
            ("topic.prefix", "large")).StartAsync();

        var records = await source.ReadAsync(2);

        Assert.Equal([20, 30], Amounts(records));
        Assert.Equal(("large", 3L), (records[1].Topic, records[1].SourceOffset["incrementing"]));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task A_custom_query_preserves_column_types(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (amount INT, price DECIMAL(10,2), born {database.TimestampType} NOT NULL)",
            "INSERT INTO sales VALUES (1, 2.5, '2024-05-01 12:00:00'), (2, 3.5, '2024-05-01 12:00:01')");
        await using var source = await new TestSource(
            database.Url,
            ("query", "SELECT amount, price, born AS moment FROM sales"),
            ("timestamp.column.name", "moment")).StartAsync();

        var records = await source.ReadAsync(2);
        database.Run("INSERT INTO sales VALUES (3, 2.5, '2024-05-01 12:00:02')");

        Assert.Equal([1, 2, 3], Amounts(records.Concat(await source.ReadAsync(1))));
        var first = (Struct)records[0].Value!;
        Assert.Equal(new DateTime(2024, 5, 1, 12, 0, 0), first["moment"]);
        Assert.Equal(BigDecimal.Parse("2.50"), ((BigDecimal)first["price"]!).WithScale(2));
        Assert.Equal("shop", records[0].Topic);
    }

    [SkippableTheory]
    [InlineData("mariadb", "`Shop.Orders`", "`Größe`")]
    [InlineData("mysql", "`Shop.Orders`", "`Größe`")]
    [InlineData("postgresql", "\"Shop.Orders\"", "\"Größe\"")]
    [InlineData("sqlite", "\"Shop.Orders\"", "\"Größe\"")]
    public async Task Names_may_have_dots_capitals_and_accents(string kind, string table, string column)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE {table} (id {database.AutoIncrementKey}, {column} INT)",
            $"INSERT INTO {table} ({column}) VALUES (7)",
            "CREATE TABLE unused (id INT)");
        await using var source = await new TestSource(database.Url).StartAsync();

        var record = Assert.Single(await source.ReadAsync(1));
        Assert.Equal(
            ("Shop.Orders", 7L),
            (record.Topic,
                Convert.ToInt64(((Struct)record.Value!)["Größe"], System.Globalization.CultureInfo.InvariantCulture)));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    public async Task A_table_may_change_while_it_is_read(string kind)
    {
        var database = servers.Create(kind);
        var rows = string.Join(", ", Enumerable.Range(1, 5000).Select(id => $"({id})"));
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)",
            $"INSERT INTO sales (amount) VALUES {rows}");
        await using var source = await new TestSource(database.Url, ("batch.max.rows", "100")).StartAsync();
        var read = new List<SourceRecord>(await source.PollAsync());

        database.Run("INSERT INTO sales (amount) VALUES (5001)", "DELETE FROM sales WHERE id = 1");
        read.AddRange(await source.ReadAsync(4901));
        database.Run("ALTER TABLE sales ADD note VARCHAR(10)", "INSERT INTO sales (amount, note) VALUES (5002, 'new')");
        read.AddRange(await source.ReadAsync(1));

        Assert.Equal(Enumerable.Range(1, 5002), Amounts(read));
        Assert.Equal("new", ((Struct)read[^1].Value!)["note"]);
    }

    [SkippableTheory]
    [InlineData("mariadb", "NOW()", "NOW() - INTERVAL 2 HOUR")]
    [InlineData("mysql", "NOW()", "NOW() - INTERVAL 2 HOUR")]
    [InlineData("postgresql", "LOCALTIMESTAMP", "LOCALTIMESTAMP - INTERVAL '2 hours'")]
    [InlineData("sqlite", "datetime('now')", "datetime('now', '-2 hours')")]
    public async Task Recent_changes_are_held_back_by_the_timestamp_delay(string kind, string now, string before)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT, updated_at {database.TimestampType} NOT NULL)",
            $"INSERT INTO sales (amount, updated_at) VALUES (1, {before}), (2, {now})");
        await using var delayed =
            await new TestSource(database.Url, ("timestamp.delay.interval.ms", "3600000")).StartAsync();
        await using var undelayed = await new TestSource(database.Url).StartAsync();

        Assert.Equal([1, 2], Amounts(await undelayed.ReadAsync(2)));
        Assert.Equal([1], Amounts(await delayed.ReadAsync(1)));
        for (var i = 0; i < 4; i++)
        {
            Assert.Empty(await delayed.PollAsync());
        }
    }

    /// <remarks>Most applications write UTC timestamps, even if the database server is in another time zone.</remarks>
    [SkippableTheory]
    [InlineData("mariadb", "UTC_TIMESTAMP", "UTC_TIMESTAMP - INTERVAL 2 HOUR")]
    [InlineData("mysql", "UTC_TIMESTAMP", "UTC_TIMESTAMP - INTERVAL 2 HOUR")]
    [InlineData("postgresql", "now() AT TIME ZONE 'UTC'", "now() AT TIME ZONE 'UTC' - INTERVAL '2 hours'")]
    public async Task The_timestamp_delay_also_applies_when_the_server_time_zone_is_ahead_of_UTC(
        string kind, string now, string before)
    {
        var database = servers.Create(kind);
        database.Run(
            database.IsMySql
                ? "SET GLOBAL time_zone = '+09:00'"
                : $"ALTER DATABASE {new Uri(database.Url["jdbc:".Length..]).AbsolutePath[1..]} SET timezone = 'Asia/Tokyo'");
        try
        {
            database.Run(
                $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT, updated_at {database.TimestampType} NOT NULL)",
                $"INSERT INTO sales (amount, updated_at) VALUES (1, {before}), (2, {now})");
            await using var source =
                await new TestSource(database.Url, ("timestamp.delay.interval.ms", "3600000")).StartAsync();
            Assert.Equal([1], Amounts(await source.ReadAsync(1)));
            for (var i = 0; i < 4; i++)
            {
                Assert.Empty(await source.PollAsync());
            }
        }
        finally
        {
            if (database.IsMySql)
            {
                database.Run("SET GLOBAL time_zone = 'SYSTEM'");
            }
        }
    }

    [SkippableFact]
    public async Task An_unsuitable_timestamp_column_or_a_missing_incrementing_column_is_rejected()
    {
        var database = servers.Create("mariadb");
        database.Run("CREATE TABLE sales (name VARCHAR(20), amount INT)");
        foreach (var (setting, column, expected)
            in new[]
            {
                ("timestamp.column.name", "amount", "needs a time"),
                ("incrementing.column.name", "id", "has no column 'id'. It has name, amount.")
            })
        {
            await using var source = await new TestSource(database.Url, (setting, column)).StartAsync();
            Assert.Contains(
                expected,
                (await Assert.ThrowsAsync<ConfigException>(() => source.ReadAsync(1))).Message,
                StringComparison.Ordinal);
        }
    }

    [SkippableFact]
    public async Task New_tables_are_noticed()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE old (id INTEGER PRIMARY KEY)");
        await using var source = await new TestSource(
            database.Url, ("table.whitelist", "old, young"), ("table.poll.interval.ms", "50")).StartAsync();
        Assert.Contains("young", source.Reported["database"], StringComparison.Ordinal);

        database.Run("CREATE TABLE young (id INTEGER PRIMARY KEY)", "INSERT INTO young VALUES (1)");
        Assert.True(await source.NewTasks.WaitAsync(Wait.Timeout), "The new table is noticed.");
        await source.DivideAsync();

        Assert.Equal("young", Assert.Single(await source.ReadAsync(1)).Topic);
        Assert.False(source.Reported.ContainsKey("database"));
    }

    [SkippableFact]
    public async Task A_database_outage_is_reported_and_the_source_resumes_afterwards()
    {
        var database = servers.Create("postgresql");
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)",
            "INSERT INTO sales (amount) VALUES (1)");
        await using var source = await new TestSource(database.Url, ("connection.backoff.ms", "50")).StartAsync();
        Assert.Equal([1], Amounts(await source.ReadAsync(1)));

        servers.StopPostgreSql();
        await source.ReadNothingUntilAsync(() => source.Reported.ContainsKey("database"));

        Assert.StartsWith("Waits for PostgreSQL at 127.0.0.1", source.Reported["database"], StringComparison.Ordinal);
        servers.ResumePostgreSql();
        database.Run("INSERT INTO sales (amount) VALUES (2)");
        Assert.Equal([2], Amounts(await source.ReadAsync(1)));
        Assert.False(source.Reported.ContainsKey("database"));
    }

    [SkippableTheory]
    [InlineData("""{"protocol": "1", "table": "public.sales"}""", "public.sales")]
    [InlineData("""{"protocol": "1", "table": "DATABASE.public.sales"}""", "DATABASE.public.sales")]
    [InlineData("""{"table": "sales"}""", "public.sales")]
    public async Task The_source_resumes_from_offsets_stored_by_Confluents_connector(string partition, string kept)
    {
        var database = servers.Create("postgresql");
        var name = new Uri(database.Url["jdbc:".Length..]).AbsolutePath[1..];
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)",
            "INSERT INTO sales (amount) VALUES (1), (2), (3)");
        await using var source = new TestSource(database.Url, ("mode", "incrementing"));
        var sourcePartition = System.Text.Json.JsonSerializer.Deserialize<Dictionary<string, string>>(
            partition.Replace("DATABASE", name))!
            .ToDictionary(pair => pair.Key, pair => (object?)pair.Value);
        source.Offsets[TestSource.KeyOf(sourcePartition)] = new Dictionary<string, object?> { ["incrementing"] = 2L };
        await source.StartAsync();

        var record = Assert.Single(await source.ReadAsync(1));
        Assert.Equal(
            (3, kept.Replace("DATABASE", name)), (((Struct)record.Value!)["amount"], record.SourcePartition["table"]));
    }

    private static IEnumerable<int> Amounts(IEnumerable<SourceRecord> records) =>
        records.Select(
            record =>
                Convert.ToInt32(((Struct)record.Value!)["amount"], System.Globalization.CultureInfo.InvariantCulture));
}
