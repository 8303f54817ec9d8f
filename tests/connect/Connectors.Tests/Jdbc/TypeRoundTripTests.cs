using System.Globalization;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// Each value either round-trips unchanged, or is rejected with an error that gives the value and a fix. The test
/// tables have one column per type and one row per value.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class TypeRoundTripTests(DatabaseServers servers)
{
    private static readonly (string, string) InOslo = ("db.timezone", "Europe/Oslo");

    public static TheoryData<string, int> Runs()
    {
        var runs = new TheoryData<string, int>();
        foreach (var kind in new[] { "mariadb", "mysql", "postgresql", "sqlite" })
        {
            foreach (var seed in TestProfile.Seeds(usual: 2, nightly: 100))
            {
                runs.Add(kind, seed);
            }
        }

        return runs;
    }

    [SkippableTheory]
    [MemberData(nameof(Runs))]
    public async Task Column_values_are_read_correctly_and_survive_a_copy_to_another_table(string kind, int seed)
    {
        var database = servers.Create(kind);
        var samples = new ColumnSamples(kind, seed).All();
        var cells = samples.SelectMany((sample, at) =>
            sample.Values.Select(entry => (Column: $"c{at}", sample.Type, entry.Sql, entry.Value))).ToList();
        var columns = string.Join(", ", samples.Select((sample, at) => $"c{at} {sample.Type} NULL"));
        database.Run([
            .. new[] { "things", "copies", "plain_copies" }.Select(
                table => $"CREATE TABLE {table} (id INT PRIMARY KEY, {columns})"),
            "BEGIN",
            .. cells.Select((cell, id) => $"INSERT INTO things (id, {cell.Column}) VALUES ({id}, {cell.Sql})"),
            "COMMIT"]);
        using var server = new MySqlSettings(database, MySqlSettings.Oslo, seed % 2 == 0 ? "" : "NO_BACKSLASH_ESCAPES");

        var rows = await ReadAsync(database, "things", cells.Count, InOslo);
        AssertSame(rows);

        await WriteAsync("copies", rows);
        AssertSame(await ReadAsync(database, "copies", cells.Count, InOslo));

        var plain = await ReadAsync(database, "things", cells.Count, InOslo, ("milena.column.types", "plain"));
        Assert.All(plain[0].Schema.Fields, field => Assert.Null(field.Schema.Name));
        await WriteAsync("plain_copies", plain);
        AssertSame(await ReadAsync(database, "plain_copies", cells.Count, InOslo));

        void AssertSame(IReadOnlyList<Struct> read) => AssertNone(cells.Zip(read)
            .Where(pair => !DataValues.AreEqual(pair.First.Value, pair.Second[pair.First.Column]))
            .Select(pair =>
                $"{pair.First.Type} {pair.First.Sql}: {JavaText.Of(pair.Second[pair.First.Column])}, not {JavaText.Of(pair.First.Value)}"));

        async Task WriteAsync(string table, IReadOnlyList<Struct> values)
        {
            await using var sink = await TestSink.StartAsync(database, ("table.name.format", table), InOslo);
            await sink.PutAsync([.. values.Select((value, offset) => Record(offset, value))]);
            AssertNone(
                sink.Rejected.Select(entry => $"{cells[(int)entry.Offset]}: {entry.Cause}")
                    .Concat(sink.Reported.Values.OfType<string>()));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Runs))]
    public async Task Record_values_round_trip_through_an_auto_created_table_or_are_rejected_with_their_column_name(
        string kind, int seed)
    {
        var database = servers.Create(kind);
        var samples = new ColumnSamples(kind, seed).GetRecordSamples();
        var cells = samples.SelectMany(
            (sample, at) => sample.Values.Select(value => (Column: $"c{at}", sample.Schema, Value: value))).ToList();
        var schema = Schema.OfStruct("thing",
            [
                new("id", Schema.Int32),
                .. samples.Select((sample, at) => new Field($"c{at}", sample.Schema.Optional())),
            ]);
        using var server = new MySqlSettings(database, MySqlSettings.Oslo, seed % 2 == 0 ? "" : "NO_BACKSLASH_ESCAPES");
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));

        await sink.PutAsync(
        [
            .. cells.Select((cell, id) => Record(id, new Struct(schema) { ["id"] = id, [cell.Column] = cell.Value })),
        ]);

        Assert.Equal(
            cells.Index()
                .Where(entry => !CanStore(entry.Item.Schema, entry.Item.Value))
                .Select(entry => (long)entry.Index),
            sink.Rejected.Select(entry => entry.Offset));
        Assert.All(
            sink.Rejected,
            entry => Assert.Matches(
                $"'{cells[(int)entry.Offset].Column}'.* cannot hold \\S+.*fields.whitelist", entry.Cause));
        if (kind == "sqlite")
        {
            // In SQLite, the sink stores decimals and times as text. Copy the rows to a table with declared types, so
            // that the source can parse them. A view would lose the type names.
            database.Run(
                "ALTER TABLE sales RENAME TO texts",
                "CREATE TABLE sales (id INT, c0 INT, c1 INT, c2 INT, c3 INT, c4 REAL, c5 REAL, c6 TEXT, c7 TEXT, c8 TEXT, c9 BLOB, "
                + "c10 DATE, c11 TIME, c12 DATETIME)",
                "INSERT INTO sales SELECT * FROM texts");
        }

        var rows = await ReadAsync(database, "sales", cells.Count - sink.Rejected.Count);
        AssertNone(rows.Select(row => (Sent: cells[Convert.ToInt32(row["id"], CultureInfo.InvariantCulture)], Row: row))
            .Where(
                entry => !DataValues.AreEqual(
                    entry.Sent.Value, NarrowToSentType(entry.Sent.Value, entry.Row[entry.Sent.Column])))
            .Select(
                entry => $"{entry.Sent.Schema}: {JavaText.Of(entry.Row[entry.Sent.Column])}, not {JavaText.Of(entry.Sent.Value)}"));

        // FirstDay - 306 is March 1 of the year 0.
        bool CanStore(Schema type, object value) => (kind, type.Name, value) switch
        {
            ("postgresql", _, string text) => !text.Contains('\0'),
            ("sqlite", _, float.NaN or double.NaN) => false,
            ("mariadb" or "mysql", _, float or double) =>
                double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)),
            ("mariadb" or "mysql", _, BigDecimal number) => number.Unscaled < System.Numerics.BigInteger.Pow(10, 65),
            ("mariadb" or "mysql", LogicalTypes.Date, int day) => day is < 0 and >= ColumnSamples.FirstDay - 306,
            ("mariadb" or "mysql", LogicalTypes.Timestamp, long ms) =>
                ms is < 0 and >= (ColumnSamples.FirstDay - 306) * ColumnSamples.DayMs,
            _ => true,
        };

        // A database may have a wider type than the record.
        static object? NarrowToSentType(object sent, object? read) => sent switch
        {
            BigDecimal number => BigDecimal.Parse($"{read}").WithScale(number.Scale),
            sbyte or short or int or float => Convert.ChangeType(read, sent.GetType(), CultureInfo.InvariantCulture),
            _ => read,
        };
    }

    [SkippableTheory]
    [InlineData("postgresql", "NUMERIC", "'NaN'", "NaN", "CAST")]
    [InlineData("mariadb", "TIME", "'-838:59:59'", "-838:59:59", "milena.column.types")]
    [InlineData("mysql", "TIME", "'-838:59:59'", "-838:59:59", "milena.column.types")]
    [InlineData(
        "mariadb", "BIGINT UNSIGNED", "18446744073709551615", "18446744073709551615", "bigint.unsigned.mapping")]
    [InlineData("mysql", "BIGINT UNSIGNED", "18446744073709551615", "18446744073709551615", "bigint.unsigned.mapping")]
    [InlineData("sqlite", "INTEGER", "2.5", "2.5", "CAST")]
    [InlineData("sqlite", "INTEGER", "'many'", "many", "CAST")]
    [InlineData("sqlite", "TEXT", "x'ff00'", "FF00", "CAST")]
    public async Task A_value_that_does_not_fit_its_field_is_reported_with_a_fix(
        string kind, string type, string sql, string shown, string fix)
    {
        var database = servers.Create(kind);
        database.Run($"CREATE TABLE things (id INT, odd {type})", $"INSERT INTO things VALUES (1, {sql})");

        var rejected = await Assert.ThrowsAsync<DataException>(() => ReadAsync(database, "things", 1));

        Assert.Matches($"'odd'.*{shown}.*{fix}", rejected.Message);
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    public async Task A_table_created_from_the_first_record_does_not_truncate_later_values(string kind)
    {
        var database = servers.Create(kind);
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));
        (object Price, object Weight)[] sales =
            [(10L, 0.5), (2.5, 0.5), ("0.1", 0.5), (3.0, 2L), (4L, 9_007_199_254_740_993L), ("many", 0.5)];

        await sink.PutAsync([.. sales.Select((sale, id) => Json(id, ("price", sale.Price), ("weight", sale.Weight)))]);

        // SQLite keeps any value in an INTEGER column.
        Assert.Equal(
            kind == "sqlite" ? ["10", "2.5", "0.1", "3", "many"] : ["10", "3"],
            database.Query("SELECT price FROM sales ORDER BY id"));
        Assert.All(sink.Rejected, entry => Assert.Contains(
            JavaText.Of(entry.Offset == 4 ? sales[4].Weight : sales[entry.Offset].Price),
            entry.Cause,
            StringComparison.Ordinal));
        Assert.All(sink.Rejected, entry => Assert.Contains("ALTER TABLE", entry.Cause, StringComparison.Ordinal));
        if (kind != "sqlite")
        {
            database.Run(
                $"ALTER TABLE sales {(database.IsMySql ? "MODIFY price" : "ALTER price TYPE")} DECIMAL(30,17)");
            await sink.PutAsync(Json(9, ("price", 0.1 + 0.2), ("weight", 0.5)));
            Assert.Equal(["0.30000000000000004"], database.Query("SELECT price FROM sales WHERE id = 9"));
        }
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    public async Task Values_that_are_rounded_or_altered_to_fit_their_columns_are_reported(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT, price DECIMAL(10,2), part FLOAT4, name TEXT)");
        await using var sink = await TestSink.StartAsync(database);

        await sink.PutAsync(Json(0, ("price", 19.999), ("part", 0.123456789), ("name", "cut \ud83d")));

        Assert.Equal(["20.00,cut \uFFFD"], database.Query("SELECT price, name FROM sales"));
        Assert.Contains("19.999", sink.Reported["column sales.price"], StringComparison.Ordinal);
        Assert.Contains("0.123456789", sink.Reported["column sales.part"], StringComparison.Ordinal);
        Assert.Contains("half", sink.Reported["column sales.name"], StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Values_too_large_for_a_PostgreSql_column_are_named_in_the_error()
    {
        var database = servers.Create("postgresql");
        database.Run("CREATE TABLE sales (id INT, small SMALLINT, name VARCHAR(3))");
        await using var sink = await TestSink.StartAsync(database);

        await sink.PutAsync(Json(0, ("small", 1e6)), Json(1, ("name", "Alice")), Json(2, ("name", "😀😀😀 ")));

        Assert.Matches(
            "1000000.*ALTER TABLE.*Alice.*ALTER TABLE", string.Concat(sink.Rejected.Select(entry => entry.Cause)));
        Assert.Equal(["😀😀😀"], database.Query("SELECT name FROM sales"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_non_strict_server_truncates_values_only_if_the_url_allows_it(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT, small TINYINT, name VARCHAR(3), day DATE)");
        SinkRecord[] records = [Json(0, ("small", 300L)), Json(1, ("name", "Alice")), Json(2, ("day", 20115L))];
        await using var sink = await TestSink.StartAsync(database);
        await using var lenient =
            await TestSink.StartAsync(new TestDatabase(kind, $"{database.Url}&jdbcCompliantTruncation=false"));

        await sink.PutAsync(records);
        await lenient.PutAsync(records[..2]);

        Assert.Matches(
            "cannot hold 300.*cannot hold Alice.*cannot hold 20115",
            string.Concat(sink.Rejected.Select(entry => entry.Cause)));
        Assert.Equal(["127,null", "null,Ali"], database.Query("SELECT small, name FROM sales ORDER BY id"));
    }

    [SkippableFact]
    public async Task Plain_column_types_give_readable_decimals_and_dates_and_the_status_suggests_them()
    {
        var database = servers.Create("postgresql");
        database.Run(
            "CREATE TABLE things (id INT, price NUMERIC(10,2), free NUMERIC, day DATE, hour TIME, born TIMESTAMP, moment TIMESTAMPTZ, until DATE)",
            "INSERT INTO things VALUES (1, 0.14, 2.50, '2026-11-02', '09:30', '2026-11-02 09:30:00.5', '2026-11-02 09:30+01', 'infinity')");
        await using var source = await new TestSource(database.Url, ("mode", "bulk")).StartAsync();

        var withDefaults = (Struct)(await source.ReadAsync(1))[0].Value!;
        var plain = (await ReadAsync(database, "things", 1, ("milena.column.types", "plain")))[0];
        var mixed =
            (await ReadAsync(database, "things", 1, ("milena.column.types", "plain"), ("numeric.mapping", "none")))[0];

        Assert.Equal(
            [BigDecimal.Parse("0.14"), new DateOnly(2026, 11, 2), DateOnly.MaxValue],
            [withDefaults["price"], withDefaults["day"], withDefaults["until"]]);
        Assert.Contains("milena.column.types=plain", source.Reported["types"], StringComparison.Ordinal);
        Assert.Equal(
            "Struct{id=1,price=0.14,free=2.50,day=2026-11-02,hour=09:30:00,born=2026-11-02T09:30:00.5,moment=2026-11-02T08:30:00Z,until=infinity}",
            JavaText.Of(plain));
        Assert.Equal([0.14, withDefaults["price"]], [plain["price"], mixed["price"]]);
    }

    [SkippableFact]
    public async Task The_Java_drivers_infinity_values_are_written_as_infinity()
    {
        var database = servers.Create("postgresql");
        var schema = Schema.OfStruct(
            "sale", new Field("day", LogicalTypes.DateSchema), new Field("moment", LogicalTypes.TimestampSchema));
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"), InOslo);

        await sink.PutAsync(
            Record(0, new Struct(schema) { ["day"] = int.MinValue, ["moment"] = 9_223_372_036_825_200_000 }));

        Assert.Equal(["-infinity,infinity"], database.Query("SELECT day::text, moment::text FROM sales"));
    }

    private static void AssertNone(IEnumerable<string> faults)
    {
        var text = string.Join('\n', faults);
        Assert.True(text.Length == 0, text);
    }

    private static SinkRecord Record(long offset, object value) =>
        new(new RecordOrigin("sales", 0, offset), null, null, (value as Struct)?.Schema, value);

    private static SinkRecord Json(long id, params (string Name, object Value)[] fields) =>
        Record(
            id,
            fields.Prepend((Name: "id", Value: id))
                .ToDictionary(field => (object)field.Name, field => (object?)field.Value));

    private static async Task<IReadOnlyList<Struct>> ReadAsync(
        TestDatabase database, string table, int count, params (string, string)[] settings)
    {
        await using var source = await new TestSource(
            database.Url,
            [
                ("table.whitelist", table),
                ("mode", "incrementing"),
                ("incrementing.column.name", "id"),
                .. settings,
            ]).StartAsync();
        return [.. (await source.ReadAsync(count)).Select(record => (Struct)record.Value!)];
    }
}
