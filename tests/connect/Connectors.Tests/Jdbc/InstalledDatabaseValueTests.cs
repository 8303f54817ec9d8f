using System.Globalization;
using System.Numerics;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;
using Milena.Data.Integration.Tests.RoundTrips;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// With each installable dialect, a value either round-trips unchanged or is rejected with an error that identifies it.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class InstalledDatabaseValueTests(DatabaseServers servers)
{
    private static readonly (string, string) InOslo = ("db.timezone", "Europe/Oslo");

    [SkippableTheory]
    [MemberData(nameof(InstalledDatabaseTests.Kinds), MemberType = typeof(InstalledDatabaseTests))]
    public async Task Sample_values_round_trip_through_an_auto_created_table(string kind)
    {
        var database = servers.Create(kind);

        // Build one column for each scalar type, and one row for each sample value.
        var shapes = Samples.Shapes.Values.Where(shape => shape is { Seed: 0, Shape.Kind: < Kind.Enum })
            .Select(shape => shape.Shape)
            .ToList();
        var cells = shapes.SelectMany(
            (shape, at) => Samples.Of(shape, seed: 1).Select(value => (Column: $"c{at}", Shape: shape, Value: value!)))
            .Where(
                cell => cell.Value is not Samples.UnpairedSurrogateText
                    && !IsKnownToBeAltered(kind, cell.Shape, cell.Value))
            .ToList();
        var fields = shapes.Select((shape, at) => new Field($"c{at}", SchemaOf(shape).Optional()));
        var schema = Schema.OfStruct("thing", [new("id", Schema.Int32), .. fields]);
        await using var sink = await TestSink.StartAsync(database, ("auto.create", "true"));

        await sink.PutAsync(
            [
                .. cells.Select(
                    (cell, id) => Record(
                        id, new Struct(schema) { ["id"] = id, [cell.Column] = ToRecordValue(cell.Shape, cell.Value) })),
            ]);

        // Exactly the values that the database cannot store must be rejected, each with an error that identifies it.
        var rejected = sink.Rejected.ToDictionary(entry => (int)entry.Offset, entry => entry.Cause);
        AssertNone(
            cells.Index()
                .Where(entry => CanStore(kind, entry.Item.Shape, entry.Item.Value) == rejected.ContainsKey(entry.Index))
                .Select(
                    entry => $"{entry.Item.Shape} {Reasons.FormatValue(entry.Item.Value)}: {rejected.GetValueOrDefault(entry.Index, "not refused")}"));
        AssertNone(rejected.Where(pair => !pair.Value.Contains(cells[pair.Key].Column, StringComparison.Ordinal)
            && !pair.Value.Contains("out of range", StringComparison.Ordinal)
            && !pair.Value.Contains("0x00", StringComparison.Ordinal))
            .Select(pair => $"{cells[pair.Key]} is not named: {pair.Value}"));
        Assert.Empty(sink.Reported.Values.OfType<string>());

        // All other values must be read back unchanged.
        var rows = await ReadAsync(database, "sales", cells.Count - rejected.Count);
        AssertNone(rows.Select(row => (Sent: cells[int.Parse($"{row["id"]}", CultureInfo.InvariantCulture)], Row: row))
            .Where(
                entry => !DataValues.AreEqual(
                    ToRecordValue(entry.Sent.Shape, entry.Sent.Value),
                    NarrowToShape(entry.Sent.Shape, entry.Row[entry.Sent.Column])))
            .Select(entry => $"{entry.Sent}: {JavaText.Of(entry.Row[entry.Sent.Column])}"));
    }

    [SkippableTheory]
    [InlineData("duckdb")]
    [InlineData("firebird")]
    [InlineData("oracle")]
    public async Task Database_specific_types_survive_a_copy_to_another_table(string kind)
    {
        var database = servers.Create(kind);
        var samples = GetDatabaseSpecificSamples(kind);
        var columns = string.Join(", ", samples.Select((sample, at) => $"c{at} {sample.Type}"));
        string[] tables = ["things", "copies", "plain_copies"];
        database.Run([
            .. tables.Select(table => $"CREATE TABLE {table} (id INT PRIMARY KEY, {columns})"),
            $"INSERT INTO things VALUES (1, {string.Join(", ", samples.Select(sample => sample.Sql))})",
            "INSERT INTO things (id) VALUES (2)"]);

        await CopyAsync("copies", await ReadAsync(database, "things", 2, InOslo));
        await CopyAsync(
            "plain_copies", await ReadAsync(database, "things", 2, InOslo, ("milena.column.types", "plain")));

        foreach (var table in tables)
        {
            var rows = await ReadAsync(database, table, 2, InOslo, ("milena.column.types", "plain"));
            AssertNone(samples.Select((sample, at) => (sample, Read: TextOf(rows[0][at + 1])))
                .Where(entry => entry.Read != entry.sample.Plain)
                .Select(entry => $"{table} {entry.sample}: {entry.Read}"));
            Assert.All(samples.Index(), entry => Assert.Null(rows[1][entry.Index + 1]));
        }

        static string TextOf(object? value) => value is byte[] bytes ? Convert.ToHexString(bytes) : JavaText.Of(value);

        async Task CopyAsync(string table, IReadOnlyList<Struct> rows)
        {
            await using var sink = await TestSink.StartAsync(
                database, ("table.name.format", table), ("insert.mode", "upsert"), ("pk.mode", "record_value"),
                ("pk.fields", rows[0].Schema.Fields[0].Name), InOslo);
            await sink.PutAsync([.. rows.Select((row, offset) => Record(offset, row))]);
            AssertNone(sink.Rejected.Select(entry => entry.Cause).Concat(sink.Reported.Values.OfType<string>()));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(InstalledDatabaseTests.Kinds), MemberType = typeof(InstalledDatabaseTests))]
    public async Task A_schemaless_value_is_converted_or_rejected_with_the_value_in_the_error(string kind)
    {
        var database = servers.Create(kind);
        database.Run("CREATE TABLE sales (id INT, price DECIMAL(10,2), sold TIMESTAMP)");
        await using var sink = await TestSink.StartAsync(database, InOslo);
        (object Id, object Price, object Sold)[] sales =
            [
                ("1", 19.999, "2024-07-01T10:00:00Z"),
                ("many", 1L, "2024-07-01"),
                (2.5, 1L, "2024-07-01"),
                (4L, 1L, "yesterday"),
            ];

        await sink.PutAsync([.. sales.Select((sale, offset) => new SinkRecord(
            new RecordOrigin("sales", 0, offset), null, null, null,
            new Dictionary<object, object?> { ["id"] = sale.Id, ["price"] = sale.Price, ["sold"] = sale.Sold }))]);

        Assert.Matches(
            "cannot hold many.*cannot hold 2.5.*cannot hold yesterday",
            string.Concat(sink.Rejected.Select(entry => entry.Cause)));
        Assert.Contains("19.999", Assert.Single(sink.Reported.Values), StringComparison.Ordinal);
        Assert.Equal(
            ["1"], database.Query("SELECT id FROM sales WHERE price = 20 AND sold = TIMESTAMP '2024-07-01 12:00:00'"));
    }

    /// <returns>Each type with a SQL literal, and the text expected with <c>milena.column.types=plain</c>.</returns>
    private static (string Type, string Sql, string Plain)[] GetDatabaseSpecificSamples(string kind) => kind switch
    {
        "duckdb" =>
        [
            ("UTINYINT", "255", "255"),
            ("UINTEGER", "4294967295", "4294967295"),
            ("UBIGINT", "18446744073709551615", "18446744073709551615"),
            ("HUGEINT", $"'{Int128.MinValue}'", $"{Int128.MinValue}"),
            ("UHUGEINT", $"'{UInt128.MaxValue}'", $"{UInt128.MaxValue}"),
            ("DECIMAL(38,37)", $"'-0.{new string('9', 37)}'", $"-0.{new string('9', 37)}"),
            ("DATE", "'0044-03-15 (BC)'", "-0043-03-15"),
            ("TIME", "'24:00:00'", "24:00:00"),
            ("TIME", "'09:30:00.123456'", "09:30:00.123456"),
            ("TIMESTAMP", "'20000-01-01 01:00:00.123'", "+20000-01-01T01:00:00.123"),
            ("TIMESTAMP_S", "'2024-07-01 12:00:01'", "2024-07-01T12:00:01"),
            ("TIMESTAMP_NS", "'2024-07-01 12:00:00.1234567'", "2024-07-01T12:00:00.1234567"),
            ("TIMESTAMPTZ", "'2024-10-27 02:30:00.123456+02'", "2024-10-27T00:30:00.123456Z"),
            ("TIMESTAMPTZ", "'0044-03-15 (BC) 12:00:00+00'", "-0043-03-15T12:00:00Z"),
            ("UUID", "'6f1ff5ba-0000-4000-8000-000000000001'", "6f1ff5ba-0000-4000-8000-000000000001"),
            ("INTERVAL", "'14 months 3 days'", "1 year 2 months 3 days"),
            ("ENUM('a', 'b')", "'b'", "b"),
            ("DECIMAL(4,2)[]", "[1.5, NULL]", "[1.50, NULL]"),
            ("VARCHAR[]", "['a, b', 'NULL', '']", "['a, b', 'NULL', '']"),
            ("STRUCT(a INT, b TEXT)", "{'a': 1, 'b': 'x'}", "{'a': 1, 'b': x}"),
            ("JSON", "'{\"a\": [1e2]}'", "{\"a\": [1e2]}"),
        ],
        "firebird" =>
        [
            ("NUMERIC(4,2)", "-99.99", "-99.99"), ("NUMERIC(18,0)", "999999999999999999", "999999999999999999"),
            ("DECIMAL(18,17)", "-9.99999999999999999", "-9.99999999999999999"), ("FLOAT", "0.5", "0.5"),
            ("CHAR(3)", "'ø😀'", "ø😀 "), ("VARCHAR(2)", "'😀😀'", "😀😀"), ("BLOB SUB_TYPE TEXT", "'Grüße'", "Grüße"),
            ("CHAR(16) CHARACTER SET OCTETS", "x'000102030405060708090A0B0C0D0E0F'",
                "000102030405060708090A0B0C0D0E0F"),
            ("VARCHAR(4) CHARACTER SET OCTETS", "x'00FF'", "00FF"),
            ("DATE", "'0001-01-01'", "0001-01-01"), ("TIME", "'23:59:59.9999'", "23:59:59.9999"),
            ("TIMESTAMP", "'2024-10-27 02:30:00.1234'", "2024-10-27T02:30:00.1234"), ("BOOLEAN", "TRUE", "true"),
        ],
        _ =>
        [
            ("NUMBER", "1 / 3", $"0.{new string('3', 40)}"),
            ("NUMBER", "-1E100", $"-1{new string('0', 100)}"),
            ("NUMBER(5,-2)", "1200", "1200"),
            ("INTEGER", new string('9', 38), new string('9', 38)),
            ("NUMBER(4,2)", "0.5", "0.5"),
            ("FLOAT", "0.1", "0.1"),
            ("BINARY_FLOAT", "0.5", "0.5"),
            ("BINARY_DOUBLE", "BINARY_DOUBLE_NAN", "NaN"),
            ("CHAR(3)", "'a'", "a  "),
            ("NVARCHAR2(3)", "UNISTR('\\00F8')", "ø"),
            ("CLOB", "TO_CLOB(RPAD('a', 4000, 'a')) || 'b'", $"{new string('a', 4000)}b"),
            ("RAW(4)", "HEXTORAW('00FF')", "00FF"),
            ("BLOB", "HEXTORAW('00FF')", "00FF"),
            ("DATE", "TO_DATE('2024-07-01 12:00:01', 'YYYY-MM-DD HH24:MI:SS')", "2024-07-01T12:00:01"),
            ("TIMESTAMP", "TIMESTAMP '2024-07-01 12:00:00.123456'", "2024-07-01T12:00:00.123456"),
            ("TIMESTAMP WITH TIME ZONE", "TIMESTAMP '2024-07-01 12:00:00 Europe/Oslo'", "2024-07-01T10:00:00Z"),
            ("TIMESTAMP WITH LOCAL TIME ZONE", "TIMESTAMP '2024-07-01 12:00:00 +02:00'", "2024-07-01T10:00:00Z"),
            ("INTERVAL YEAR TO MONTH", "INTERVAL '1-2' YEAR TO MONTH", "+01-02"),
        ],
    };

    /// <summary>
    /// Whether the database is documented to alter the value. For example, Npgsql treats .NET's minimum and maximum
    /// times as infinity.
    /// </summary>
    private static bool IsKnownToBeAltered(string kind, Shape shape, object value) => (kind, value) switch
    {
        ("oracle", "" or byte[] { Length: 0 } or 0f or 0d) => true,
        ("bare", Samples.FirstDay or (Samples.FirstDay * Samples.MillisecondsPerDay)) => true,
        ("duckdb", long day) when shape.Kind == Kind.Date => WideTime.OfDays((int)day).IsInfinite,
        _ => false,
    };

    private static bool CanStore(string kind, Shape shape, object value) => (kind, shape.Kind, value) switch
    {
        ("duckdb" or "bare", _, string text) => !text.Contains('\0'),
        ("duckdb", Kind.Timestamp, long ms) => ms != long.MinValue && WideTime.OfMilliseconds(ms).Year < 294_248,
        ("duckdb", _, _) or ("oracle", Kind.Float or Kind.Double or Kind.Time, _) => true,
        ("firebird", _, BigDecimal number) => BigInteger.Abs(number.Unscaled) < BigInteger.Pow(10, 18),
        ("bare", _, BigDecimal number) => BigInteger.Abs(number.Unscaled).GetBitLength() <= 96,
        (_, _, float or double) => double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)),
        (_, Kind.Date, long day) => day is >= Samples.FirstDay and <= Samples.LastDay,
        (_, Kind.Time, long ms) => ms < Samples.MillisecondsPerDay,
        (_, Kind.Timestamp, long ms) => WideTime.OfMilliseconds(ms).FitsDateTime,
        _ => true,
    };

    private static Schema SchemaOf(Shape shape) => shape.Kind switch
    {
        Kind.Decimal => LogicalTypes.DecimalSchema(shape.Scale),
        Kind.Date => LogicalTypes.DateSchema,
        Kind.Time => LogicalTypes.TimeSchema,
        Kind.Timestamp => LogicalTypes.TimestampSchema,
        Kind.Text => Schema.String,
        Kind.Bytes => Schema.Bytes,
        _ => new[]
        {
            Schema.Boolean, Schema.Int8, Schema.Int16, Schema.Int32, Schema.Int64, Schema.Float32, Schema.Float64,
        }[(int)shape.Kind],
    };

    /// <summary>Converts a sample to the .NET type that a Connect record uses.</summary>
    private static object ToRecordValue(Shape shape, object value) => (shape.Kind, value) switch
    {
        (Kind.Int8, long number) => (sbyte)number,
        (Kind.Int16, long number) => (short)number,
        (Kind.Int32, long number) => (int)number,
        (Kind.Date, long day) => WideTime.OfDays((int)day).ToDate(),
        (Kind.Time, long ms) =>
            ms == Samples.MillisecondsPerDay ? LogicalTypes.EndOfDay : new TimeOnly(ms * TimeSpan.TicksPerMillisecond),
        (Kind.Timestamp, long ms) => WideTime.OfMilliseconds(ms).ToTimestamp(),
        _ => value,
    };

    /// <summary>
    /// Converts a value that was read back to the sample's type, because the column's type may be wider.
    /// </summary>
    private static object? NarrowToShape(Shape shape, object? read) => (shape.Kind, read) switch
    {
        (Kind.Boolean, BigDecimal number) => number.Unscaled.IsOne,
        ( >= Kind.Int8 and <= Kind.Int64, not null) =>
            ToRecordValue(shape, long.Parse(JavaText.Of(read), CultureInfo.InvariantCulture)),
        (Kind.Date, DateTime time) => DateOnly.FromDateTime(time),
        (Kind.Time, DateTime time) => ToRecordValue(shape, ((WideTime)time).Milliseconds),
        _ => read,
    };

    private static void AssertNone(IEnumerable<string> faults)
    {
        var text = string.Join('\n', faults);
        Assert.True(text.Length == 0, text);
    }

    private static SinkRecord Record(long offset, Struct value) =>
        new(new RecordOrigin("sales", 0, offset), null, null, value.Schema, value);

    private static async Task<IReadOnlyList<Struct>> ReadAsync(
        TestDatabase database, string table, int count, params (string, string)[] settings)
    {
        await using var source = await new TestSource(
            database.Url, [("table.whitelist", table), ("incrementing.column.name", "id"), .. settings]).StartAsync();
        return [.. (await source.ReadAsync(count)).Select(record => (Struct)record.Value!)];
    }
}
