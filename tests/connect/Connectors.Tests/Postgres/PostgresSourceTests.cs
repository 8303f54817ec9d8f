using System.Globalization;
using Milena.Connect.Api;
using Milena.Connectors.Postgres;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.Postgres;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class PostgresSourceTests(DatabaseServers servers)
{
    [SkippableFact]
    public async Task Snapshot_rows_and_changes_use_Debeziums_format()
    {
        await using var database = new CapturedDatabase(servers, ("table.include.list", @"public\.(orders|notes)"));
        database.Run(
            "CREATE TABLE orders (id INT PRIMARY KEY, item TEXT NOT NULL, price NUMERIC(8,2))",
            "CREATE TABLE notes (text TEXT)",
            "CREATE TABLE secrets (id INT)");
        database.Run(
            "INSERT INTO orders VALUES (1, 'apple', 1.5), (2, 'pear', NULL)",
            "INSERT INTO notes VALUES ('hello')",
            "INSERT INTO secrets VALUES (1)");
        await database.StartAsync();
        var rows = await database.ReadAsync(3);
        Assert.Equal(["shop.public.notes", "shop.public.orders", "shop.public.orders"], rows.Select(row => row.Topic));
        Assert.Equal(["first", "first_in_data_collection", "last"], rows.Select(row => SourceOf(row)["snapshot"]));
        Assert.Null(rows[0].Key);
        var first = (Struct)rows[1].Value!;
        Assert.Equal(
            ("r", "shop.public.orders.Envelope", "shop.public.orders.Key"),
            (first["op"], rows[1].ValueSchema!.Name, rows[1].KeySchema!.Name));
        Assert.Equal((1, "apple", new BigDecimal(150, 2)), ValuesOf(first["after"]));

        // The second statement changes the key: a row is deleted, and another is created.
        database.Run(
            "BEGIN; INSERT INTO secrets VALUES (2); INSERT INTO orders VALUES (3, 'fig', 2); UPDATE orders SET id = 4 WHERE id = 3; UPDATE orders SET price = 3 WHERE id = 4; COMMIT",
            "DELETE FROM orders WHERE id = 4");

        var changes = await database.ReadAsync(7);
        Assert.Equal(
            ["c3", "d3", "3", "c4", "u4", "d4", "4"],
            changes.Select(change => $"{(change.Value as Struct)?["op"]}{((Struct)change.Key!)["id"]}"));
        Assert.Equal((4, "", null), ValuesOf(((Struct)changes[5].Value!)["before"]));
        Assert.Equal("shop.public.orders", changes[6].Topic);
        Assert.Equal("__debezium.newkey", Assert.Single(changes[1].Headers).Name);
        Assert.Equal("false", SourceOf(changes[0])["snapshot"]);
        Assert.True((long)SourceOf(changes[5])["lsn"]! > (long)SourceOf(changes[0])["lsn"]!);

        static (object?, object?, object?) ValuesOf(object? row) =>
            row is Struct values ? (values["id"], values["item"], values["price"]) : default;
    }

    [SkippableFact]
    public async Task Values_are_the_same_in_snapshots_and_in_changes()
    {
        await using var database = new CapturedDatabase(
            servers,
            ("column.mask.with.4.chars", @"public\.t\.(o|f)"),
            ("column.truncate.to.2.chars", @"public\.t\.l"));
        database.Run(
            "CREATE EXTENSION hstore",
            "CREATE TYPE mood AS ENUM ('good', 'bad')",
            "CREATE DOMAIN price AS NUMERIC(6,1)",
            "CREATE TABLE t (a BOOL, b BYTEA, c MONEY, d DATE, e TIME(3), f TIMETZ, g TIMESTAMP, h TIMESTAMPTZ, i INTERVAL, j BIT(10), k NUMERIC, l mood, m price, n TEXT[], o CHAR(3), p FLOAT4, q TIMESTAMP(0), r JSONB, s HSTORE)",
            """
            INSERT INTO t VALUES (true, '\x01ff', -1234.5, '0044-03-15 BC', '23:59:59.5', '01:00+02', '1969-12-31 23:59:59.999999', '2024-02-29 12:00:00.25+01', '1 mon -1 day 00:00:01.5', B'1000000001', 12.50, 'bad', 2.5, '{a,NULL,"b, \"c\""}', 'x', 0.1, 'infinity', '{"a": 1}', '"k"=>"ä, \"", "n"=>NULL')
            """);
        await database.StartAsync();
        var row = AfterOf((await database.ReadAsync(1))[0]);
        database.Run("INSERT INTO t SELECT * FROM t");
        var inserted = AfterOf((await database.ReadAsync(1))[0]);

        Assert.Equal(row, inserted);
        Assert.Equal(
            [
                "True", "Af8=", "-1234.50", "-735160", "86399500", "****", "-1", "2024-02-29T11:00:00.25Z",
                "2543401500000", "AQI=", "2:BOI=", "ba",
                "2.5", "a|null|b, \"c\"", "****", "0.1",
                "9223372036825200000", "{\"a\": 1}", "{\"k\":\"ä, \\\"\",\"n\":null}",
            ],
            row.Schema.Fields.Select(field => TextOf(row[field.Name])));
        Assert.Equal(
            "io.debezium.time.Date Time ZonedTime MicroTimestamp ZonedTimestamp MicroDuration Timestamp",
            $"io.debezium.time.{string.Join(' ', row.Schema.Fields.Select(field => field.Schema.Name ?? "").Where(name => name.StartsWith("io.debezium.time.", StringComparison.Ordinal)).Select(name => name["io.debezium.time.".Length..]))}");

        static string TextOf(object? value) => value switch
        {
            null => "null",
            byte[] bytes => Convert.ToBase64String(bytes),
            Struct number => $"{number["scale"]}:{TextOf(number["value"])}",
            IReadOnlyList<object?> list => string.Join('|', list.Select(TextOf)),
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };
    }

    [SkippableFact]
    public async Task A_task_restarted_mid_transaction_resumes_after_the_last_delivered_record()
    {
        await using var database = new CapturedDatabase(servers, ("snapshot.mode", "no_data"), ("max.batch.size", "1"));
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (0)");
        await database.StartAsync();
        await database.WaitForStreamingAsync();
        // One statement writes several rows at the same WAL position.
        database.Run("INSERT INTO t SELECT generate_series(1, 5)", "INSERT INTO t VALUES (6)");
        var arrived = await database.ReadAsync(3);
        await database.ReadAsync(2, arrive: false);

        await database.RestartAsync(arrived[^1].SourceOffset);

        Assert.Equal([1, 2, 3], arrived.Select(IdOf));
        Assert.Equal([4, 5, 6], (await database.ReadAsync(3)).Select(IdOf));
    }

    [SkippableFact]
    public async Task The_slot_advances_only_after_records_are_delivered()
    {
        await using var database = new CapturedDatabase(servers);
        var isConfirmed =
            $"SELECT confirmed_flush_lsn >= '{{0}}' FROM pg_replication_slots WHERE slot_name = '{database.Slot}'";
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");
        await database.StartAsync();
        await database.ReadAsync(1);
        database.Run("INSERT INTO t VALUES (2)");
        var end = database.Query("SELECT pg_current_wal_lsn()::text");
        await database.ReadAsync(1, arrive: false);
        await database.RestartAsync();
        Assert.Equal("False", database.Query(string.Format(null, isConfirmed, end)));

        // These changes are not captured, and the server may still discard their log.
        database.Run("CREATE UNLOGGED TABLE u AS SELECT 1", "INSERT INTO t VALUES (3)");
        Assert.Equal(3, IdOf((await database.ReadAsync(1))[0]));
        database.Run("CREATE TABLE others AS SELECT 1 AS x WHERE false", "SELECT pg_switch_wal()");
        await database.WaitForAsync(
            string.Format(null, isConfirmed, database.Query("SELECT pg_current_wal_lsn()::text")), "True");

        // The slot is now ahead of the last row. This must not be reported as missed changes.
        await database.RestartAsync();
        database.Run("INSERT INTO t VALUES (4)");
        Assert.Equal(4, IdOf((await database.ReadAsync(1))[0]));
    }

    [SkippableTheory]
    [InlineData("public.t", "table.include.list=public.t")]
    [InlineData("public.t, public.other, public.later", "table.include.list=public.t")]
    [InlineData("", "none of the connector's tables")]
    public async Task A_table_that_leaves_the_publication_is_a_failure_until_it_is_back(string list, string reason)
    {
        await using var database = new CapturedDatabase(servers, ("table.include.list", list));
        database.Run(
            "CREATE TABLE t (id INT PRIMARY KEY)",
            "CREATE TABLE other (id INT PRIMARY KEY)",
            "INSERT INTO t VALUES (1)");
        database.Run($"CREATE PUBLICATION dbz_publication FOR TABLE {(list.Length == 0 ? "t" : "t, other")}");
        await database.StartAsync();
        await database.ReadAsync(1);
        Assert.Null(database.Failures["tables"]);

        database.Run("ALTER PUBLICATION dbz_publication DROP TABLE t");
        await database.ReadNothingUntilAsync(() => database.Failures["tables"] is not null);
        Assert.Contains(reason, database.Failures["tables"], StringComparison.Ordinal);
        database.Run("ALTER PUBLICATION dbz_publication ADD TABLE t");
        Assert.Equal("incremental", SourceOf((await database.ReadAsync(1))[0])["snapshot"]);
        await database.ReadNothingUntilAsync(() => database.Failures["tables"] is null);
        database.Run("INSERT INTO t VALUES (2)");
        Assert.Equal(2, IdOf((await database.ReadAsync(1))[0]));
    }

    [SkippableFact]
    public async Task The_task_fails_if_another_connector_consumed_changes_from_its_slot()
    {
        await using var shop = new CapturedDatabase(servers);
        await using var warehouse =
            new CapturedDatabase(shop, ("topic.prefix", "warehouse"), ("table.include.list", "public.t, public.typo"));
        shop.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");
        await shop.StartAsync();
        await shop.ReadAsync(1);
        await shop.DisposeAsync();
        shop.Run("INSERT INTO t VALUES (2)");
        var end = shop.Query("SELECT pg_current_wal_lsn()::text");

        await warehouse.StartAsync();
        Assert.Equal([1, 2, 2], (await warehouse.ReadAsync(3)).Select(IdOf));
        Assert.Contains("table.include.list=public.typo", warehouse.Notes["tables"], StringComparison.Ordinal);
        await warehouse.WaitForAsync(
            $"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots WHERE slot_name = '{shop.Slot}'", "True");
        await warehouse.DisposeAsync();

        await shop.StartAsync();
        var failure = await Assert.ThrowsAsync<ConnectException>(() => shop.ReadAsync(1));
        Assert.Contains("has gone on without this connector", failure.Message, StringComparison.Ordinal);
        Assert.Contains("If pg_upgrade has moved the slot", failure.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task The_task_fails_if_another_connector_consumed_changes_during_its_snapshot()
    {
        await using var shop = new CapturedDatabase(servers, ("max.batch.size", "1"));
        await using var warehouse = new CapturedDatabase(shop, ("topic.prefix", "warehouse"));
        shop.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2), (3)");
        await shop.StartAsync();
        await shop.ReadAsync(1);
        shop.Run("INSERT INTO t VALUES (4)");
        var end = shop.Query("SELECT pg_current_wal_lsn()::text");

        await warehouse.StartAsync();
        Assert.Equal([1, 2, 3, 4, 4], (await warehouse.ReadAsync(5)).Select(IdOf));
        await warehouse.WaitForAsync(
            $"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots WHERE slot_name = '{shop.Slot}'", "True");
        await warehouse.DisposeAsync();

        Assert.Equal([2, 3], (await shop.ReadAsync(2)).Select(IdOf));
        var failure = await Assert.ThrowsAsync<ConnectException>(() => shop.ReadAsync(1));
        Assert.Contains("has gone on without this connector", failure.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Streaming_continues_across_server_restarts_and_schema_changes()
    {
        await using var database = new CapturedDatabase(
            servers, ("provide.transaction.metadata", "true"), ("publication.autocreate.mode", "filtered"));
        database.Run(
            "CREATE TABLE t (id INT PRIMARY KEY, large TEXT)",
            "INSERT INTO t SELECT 1, string_agg(md5(i::text), '') FROM generate_series(1, 500) i");
        await database.StartAsync();
        await database.ReadAsync(1);
        database.Run("ALTER TABLE t ADD COLUMN mood TEXT DEFAULT 'fine' NOT NULL", "UPDATE t SET mood = 'better'");
        var changes = await database.ReadAsync(3);
        Assert.Equal(["shop.transaction", "shop.public.t", "shop.transaction"], changes.Select(change => change.Topic));
        var after = AfterOf(changes[1]);
        Assert.Equal(("__debezium_unavailable_value", "better"), (after["large"], after["mood"]));
        Assert.Equal("fine", after.Schema.FieldOf("mood")!.Schema.Default);
        Assert.Equal(1L, ((Struct)changes[2].Value!)["event_count"]);

        var stopping = Task.Run(() => servers.StopPostgreSql("fast"));
        await database.ReadNothingUntilAsync(() => stopping.IsCompleted);
        await stopping;
        servers.ResumePostgreSql();
        database.Run("ALTER TABLE t DROP COLUMN large", "INSERT INTO t VALUES (2, 'good')");

        var row = AfterOf((await database.ReadAsync(3))[1]);
        Assert.Equal(["id", "mood"], row.Schema.Fields.Select(field => field.Name));
    }

    [SkippableFact]
    public async Task A_dropped_slot_fails_the_task_unless_snapshot_mode_is_when_needed()
    {
        await using var database = new CapturedDatabase(servers);
        database.Run("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)");
        await database.StartAsync();
        await database.ReadAsync(1);
        await database.DisposeAsync();
        // The server may take a moment to see that the reader has gone.
        Wait.Until(
            () => database.Query($"SELECT active FROM pg_replication_slots WHERE slot_name = '{database.Slot}'")
                == "False",
            () => "the slot has no reader");
        database.Run($"SELECT pg_drop_replication_slot('{database.Slot}')");

        await database.StartAsync();

        var failure = await Assert.ThrowsAsync<ConnectException>(() => database.ReadAsync(1));
        Assert.Contains("snapshot.mode=when_needed", failure.Message, StringComparison.Ordinal);

        // A crash before the first offset is stored does not hide that the slot is a new one.
        var before = database.Offset;
        await using var again = new CapturedDatabase(database, ("snapshot.mode", "when_needed"));
        await again.RestartAsync(before);
        var rows = await again.ReadAsync(1, arrive: false);
        await again.RestartAsync(before);
        Assert.Equal(rows[0].Key, Assert.Single(await again.ReadAsync(1)).Key);
    }

    [Theory]
    [InlineData(
        "column.mask.hash.SHA-256.with.salt.x",
        "public.t.name",
        "column.mask.hash.SHA-256.with.salt.x is not supported")]
    [InlineData("table.exclude.list", "public.t", "table.include.list and table.exclude.list exclude each other")]
    public async Task Unsupported_or_conflicting_settings_are_rejected(
        string name, string value, string problem)
    {
        await using var connector = new PostgresConnector();
        var config = connector.Config.Parse(new Dictionary<string, string?>
        {
            ["database.hostname"] = "x",
            ["database.user"] = "x",
            ["database.dbname"] = "x",
            ["topic.prefix"] = "x",
            ["table.include.list"] = "public.t",
            [name] = value,
        });
        Assert.Contains(
            problem,
            Assert.Single(await connector.FindProblemsAsync(config, default)).Message,
            StringComparison.Ordinal);
    }

    private static Struct AfterOf(SourceRecord record) => (Struct)((Struct)record.Value!)["after"]!;

    private static Struct SourceOf(SourceRecord record) => (Struct)((Struct)record.Value!)["source"]!;

    private static int IdOf(SourceRecord record) => (int)((Struct)record.Key!)["id"]!;
}
