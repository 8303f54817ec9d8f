using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// Tests the source and the sink with dialects that are installed as packages. The Oracle cases run only if
/// <c>MILENA_ORACLE_URL</c> points to an empty schema.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class InstalledDatabaseTests(DatabaseServers servers)
{
    private static readonly Schema Sale = Schema.OfStruct(
        "sale", new Field("id", Schema.Int32), new Field("item", Schema.String.Optional()));

    private static readonly (string, string)[] RecordKeySettings =
        [("pk.mode", "record_key"), ("pk.fields", "id"), ("delete.enabled", "true")];

    public static TheoryData<string> Kinds { get; } = ["bare", "duckdb", "firebird", "oracle"];

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_minimal_configuration_finds_new_and_changed_rows_across_restarts(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, item VARCHAR(20), updated_at TIMESTAMP NOT NULL)",
            InsertSale("hammer", 1), InsertSale("nail", 1), InsertSale("saw", 1));
        await using var source =
            await new TestSource(database.Url, ("table.whitelist", "sales"), ("batch.max.rows", "2")).StartAsync();

        Assert.Equal(["hammer", "nail"], Items(await source.ReadAsync(2)));
        await source.RestartAsync();
        Assert.Equal(["saw"], Items(await source.ReadAsync(1)));
        database.Run(
            "UPDATE sales SET item = 'screw', updated_at = TIMESTAMP '2024-01-01 00:00:02' WHERE id = 2",
            InsertSale("axe", 3));

        Assert.Equal(["screw", "axe"], Items(await source.ReadAsync(2)));
        Assert.Contains(
            source.Reported.Values,
            reported => reported.Contains("mode=timestamp+incrementing", StringComparison.Ordinal));

        static string InsertSale(string item, int second) =>
            $"INSERT INTO sales (item, updated_at) VALUES ('{item}', TIMESTAMP '2024-01-01 00:00:0{second}')";
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_query_is_read_with_the_types_of_its_result(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            "CREATE TABLE sales (id INT, item VARCHAR(20), price DECIMAL(10,2), sold TIMESTAMP)",
            "INSERT INTO sales VALUES (1, 'nail', 0.14, TIMESTAMP '2024-01-01 09:30:00.5')",
            "INSERT INTO sales VALUES (2, 'saw', 20, NULL)");
        await using var source = await new TestSource(
            database.Url,
            ("query", "SELECT * FROM sales WHERE price < 1"),
            ("incrementing.column.name", "id"),
            ("milena.column.types", "plain"))
            .StartAsync();

        var row = (Struct)Assert.Single(await source.ReadAsync(1)).Value!;

        Assert.Equal(
            "Struct{id=1,item=nail,price=0.14,sold=2024-01-01T09:30:00.5}", JavaText.Of(row), ignoreCase: true);
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_dropped_table_is_read_again_after_it_is_recreated(string kind)
    {
        var database = servers.Create(kind);
        const string Create = "CREATE TABLE sales (id INT PRIMARY KEY, item VARCHAR(20))";
        database.Run(Create, "INSERT INTO sales VALUES (7, 'nail')");
        await using var source = await new TestSource(
            database.Url, ("table.whitelist", "sales"), ("incrementing.column.name", "id")).StartAsync();
        await source.ReadAsync(1);

        database.RunInTransaction("DROP TABLE sales");
        await source.ReadNothingUntilAsync(
            () => source.Reported.Values.Any(reported => reported.StartsWith("Waits for", StringComparison.Ordinal)));
        database.Run(Create, "INSERT INTO sales VALUES (1, 'saw')");

        Assert.Equal(["saw"], Items(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task The_sink_creates_changes_and_deletes_rows_and_writes_no_record_twice(string kind)
    {
        var database = servers.Create(kind);
        (string, string)[] settings =
            [
                .. RecordKeySettings,
                ("insert.mode", "upsert"),
                ("auto.create", "true"),
                ("auto.evolve", "true"),
                ("milena.exactly.once", "true"),
            ];
        var wider = Schema.OfStruct("sale", [.. Sale.Fields, new Field("count", Schema.Int64)]);
        await using (var first = await TestSink.StartAsync(database, settings))
        {
            await first.PutAsync(SaleRecord(0, 1, "hammer"), SaleRecord(1, 2, "nail"), SaleRecord(2, 1, "saw"));
            await first.PutAsync(Tombstone(3, 2), SaleRecord(4, 3, null));
            Assert.Empty(first.Rejected);
        }

        await using var second = await TestSink.StartAsync(database, settings);
        await second.PutAsync(
            SaleRecord(1, 2, "nail"),
            Tombstone(5, 1),
            Record(6, 1, new Struct(wider) { ["id"] = 1, ["item"] = "axe", ["count"] = 5L }));

        Assert.Equal(5, second.SoughtOffset);
        Assert.Equal(["1,axe,5", "3,null,null"], database.Query("SELECT * FROM \"sales\" ORDER BY 1"));
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task The_sink_updates_a_table_that_was_created_without_quotes(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            "CREATE TABLE sales (id INT PRIMARY KEY, item VARCHAR(20))", "INSERT INTO sales VALUES (1, 'nail')");
        await using var sink = await TestSink.StartAsync(database, [.. RecordKeySettings, ("insert.mode", "update")]);

        await sink.PutAsync(SaleRecord(0, 1, "saw"), SaleRecord(1, 2, "axe"));

        Assert.Equal(["1,saw"], database.Query("SELECT * FROM sales"));
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Rows_that_the_database_refuses_are_rejected_and_the_others_written(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT PRIMARY KEY, item VARCHAR(20) NOT NULL)");
        SinkRecord[] records =
            [
                SaleRecord(0, 1, "nail"), SaleRecord(1, 1, "twice"), SaleRecord(2, 2, "saw"), Tombstone(3, 9),
                SaleRecord(4, 3, null),
                SaleRecord(5, 4, "axe"), Tombstone(6, 9),
            ];
        await using (var strict = await TestSink.StartAsync(database, ("milena.exactly.once", "true")))
        {
            strict.EndsOnErrors = true;
            await Assert.ThrowsAsync<ConnectException>(() => strict.PutAsync(records));
        }

        Assert.Empty(database.Query("SELECT * FROM sales"));
        await using var sink = await TestSink.StartAsync(database, ("milena.exactly.once", "true"));
        await sink.PutAsync(records);

        Assert.Equal([1, 3, 4, 6], sink.Rejected.Select(entry => entry.Offset));
        Assert.Equal(["1,nail", "2,saw", "4,axe"], database.Query("SELECT * FROM sales ORDER BY id"));
        Assert.Equal(["7"], database.Query("SELECT \"next_offset\" FROM \"milena_offsets\""));
    }

    [SkippableFact]
    public async Task Source_and_sink_resume_after_Firebird_is_killed_and_restarted()
    {
        var database = servers.Create("firebird");
        database.Run("CREATE TABLE sales (id INT PRIMARY KEY, item VARCHAR(20))");
        await using var sink = await TestSink.StartAsync(database);
        await using var source = await new TestSource(database.Url, ("incrementing.column.name", "id")).StartAsync();
        await sink.PutAsync(SaleRecord(0, 1, "nail"));
        await source.ReadAsync(1);

        servers.Firebird.Kill();
        try
        {
            await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(SaleRecord(1, 2, "saw")));
            await source.ReadNothingUntilAsync(() => source.Reported.ContainsKey("database"));
        }
        finally
        {
            servers.Firebird.Start();
        }

        await sink.PutAsync(SaleRecord(1, 2, "saw"));
        Assert.Equal(["saw"], Items(await source.ReadAsync(1)));
    }

    [Fact]
    public async Task A_DuckDB_query_can_read_other_files_only_with_external_access_enabled()
    {
        var database = servers.Create("duckdb");
        var file = $"{database.Url["jdbc:duckdb:".Length..]}.csv";
        await File.WriteAllTextAsync(file, "id,item\n1,nail\n");
        (string, string)[] settings = [("query", $"SELECT * FROM read_csv('{file}')"), ("mode", "bulk")];
        await using (var restricted = await new TestSource(database.Url, settings).StartAsync())
        {
            Assert.Contains(
                "Permission",
                (await Assert.ThrowsAsync<ConnectException>(() => restricted.ReadAsync(1))).Message,
                StringComparison.Ordinal);
        }

        await using var unrestricted =
            await new TestSource($"{database.Url}?enable_external_access=true", settings).StartAsync();
        Assert.Equal(["nail"], Items(await unrestricted.ReadAsync(1)));
    }

    private static IEnumerable<string?> Items(IEnumerable<SourceRecord> records) =>
        records.Select(record => Convert.ToString(((Struct)record.Value!)[1], CultureInfo.InvariantCulture));

    private static SinkRecord SaleRecord(long offset, int id, string? item) =>
        Record(offset, id, new Struct(Sale) { ["id"] = id, ["item"] = item });

    private static SinkRecord Tombstone(long offset, int id) => Record(offset, id, null);

    private static SinkRecord Record(long offset, int id, Struct? value) =>
        new(new RecordOrigin("sales", 0, offset), Schema.Int32, id, value?.Schema, value);
}
