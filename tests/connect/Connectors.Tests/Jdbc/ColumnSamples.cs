using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>A column type with sample values, each as a SQL expression and as the expected record value.</summary>
internal sealed record ColumnSample(string Type, IReadOnlyList<(string Sql, object? Value)> Values);

/// <summary>Generates boundary values and random values for the column types of one database.</summary>
/// <remarks>
/// Random dates are written as offsets from 1970, so that the database's calendar arithmetic checks the connector's.
/// </remarks>
internal sealed class ColumnSamples(string kind, int seed)
{
    public const long DayMs = 86_400_000;

    /// <summary>In days since 1970: the date range of .NET, and the wider range of PostgreSQL's timestamps.</summary>
    public const int FirstDay = -719_162, LastDay = 2_932_896, FirstWideDay = -2_440_588, LastWideDay = 106_762_939;

    private const int RandomValues = 6;

    private readonly Random _random = new(seed);

    /// <summary>
    /// Returns samples of every column type. The expected values assume <c>db.timezone=Europe/Oslo</c>.
    /// </summary>
    public IReadOnlyList<ColumnSample> All() => kind switch
    {
        "postgresql" =>
        [
            Sample("BOOLEAN", ("true", true), ("false", false)),
            Integers("SMALLINT", short.MinValue, short.MaxValue, number => (short)number),
            Integers("INTEGER", int.MinValue, int.MaxValue, number => (int)number),
            Integers("BIGINT", long.MinValue, long.MaxValue, number => number),
            Decimals("NUMERIC(1000,0)", 1000, 0), Decimals("NUMERIC(65,30)", 65, 30), Decimals("NUMERIC(4,4)", 4, 4),
            Decimals("NUMERIC", 80, 38),
            Floats("REAL", float.NaN, float.PositiveInfinity, float.NegativeInfinity, float.Epsilon),
            Doubles("DOUBLE PRECISION", double.NaN, double.PositiveInfinity, double.NegativeInfinity, double.Epsilon),
            Texts("TEXT"), Bytes("BYTEA"),
            Sample("DATE", [
                ("'0044-03-15 BC'", -735_160), ("'5874897-12-31'", 2_145_042_905),
                .. Days(FirstWideDay, LastWideDay).Select(day => ($"DATE '1970-01-01' + {day}", DateOf(day)))]),
            Times("TIME"),
            Sample(
                "TIMESTAMPTZ", Moments(FirstWideDay, LastWideDay, ms => $"({PostgreSqlTime(ms)}) AT TIME ZONE 'UTC'")),
            Sample("TIMESTAMP", [.. WallClocks(), ("'20000-01-01 01:00:00'", 568_971_820_800_000L)]),
            Sample("UUID", ("'6f1ff5ba-0000-4000-8000-000000000001'", "6f1ff5ba-0000-4000-8000-000000000001")),
            Sample("JSONB", ("'{\"a\": [1e2, null]}'", "{\"a\": [100, null]}")),
            Sample("INT[]", ("'{{1,NULL},{3,4}}'", "{{1,NULL},{3,4}}")),
            Sample("INTERVAL", ("'-178000000 years'", "-178000000 years")),
            Sample("TIMETZ", ("'24:00:00-15:59'", "24:00:00-15:59")),
        ],
        "mariadb" or "mysql" =>
        [
            Integers("TINYINT", sbyte.MinValue, sbyte.MaxValue, number => (sbyte)number),
            Integers("TINYINT UNSIGNED", 0, byte.MaxValue, number => (short)number),
            Integers("SMALLINT", short.MinValue, short.MaxValue, number => (short)number),
            Integers("MEDIUMINT", -8_388_608, 8_388_607, number => (int)number),
            Integers("INT", int.MinValue, int.MaxValue, number => (int)number),
            Integers("INT UNSIGNED", 0, uint.MaxValue, number => number),
            Integers("BIGINT", long.MinValue, long.MaxValue, number => number),
            Decimals("DECIMAL(65,0)", 65, 0), Decimals("DECIMAL(65,30)", 65, 30), Decimals("DECIMAL(4,4)", 4, 4),
            Floats("FLOAT"), Doubles("DOUBLE"), Texts("LONGTEXT", "a\0b"), Bytes("LONGBLOB"),
            Sample("DATE", [
                ("'0000-12-30'", FirstDay - 2),
                .. Days(FirstDay, LastDay).Select(day => ($"DATE '1970-01-01' + INTERVAL {day} DAY", DateOf(day)))]),
            Sample("YEAR", ("1901", new DateOnly(1901, 1, 1)), ("2155", new DateOnly(2155, 1, 1))),
            Times("TIME(6)"),
            Sample(
                "TIMESTAMP(3)",
                Moments(1, 24_854, ms => $"TIMESTAMP '1970-01-01 00:00:00' + INTERVAL {ms}000 MICROSECOND")),
            Sample("DATETIME(6)", WallClocks()),
            Sample("BIT(1)", ("0", (sbyte)0), ("1", (sbyte)1)),
            Sample("BIT(64)", ("0xffffffffffffffff", Enumerable.Repeat(byte.MaxValue, 8).ToArray())),
            Sample("ENUM('a', '1')", ("'a'", "a"), ("'1'", "1")),
            // MariaDB stores JSON text verbatim, whereas MySQL normalizes it.
            Sample(
                "JSON",
                ("'{\"a\": [1e2, null]}'", kind == "mysql" ? "{\"a\": [100.0, null]}" : "{\"a\": [1e2, null]}")),
        ],
        _ =>
        [
            Sample("BOOLEAN", ("1", true), ("0", false)),
            Integers("INTEGER", long.MinValue, long.MaxValue, number => number),
            Decimals("DECIMAL(15,4)", 15, 4),
            Sample(
                "REAL",
                ("0.5", 0.5),
                ("9e999", double.PositiveInfinity),
                ("-9e999", double.NegativeInfinity),
                ("16777215", 16777215d)),
            Texts("TEXT", "a\0b"), Bytes("BLOB"),
            Sample("DATE", [
                ("'-0043-03-15'", -735_160), ("'+20000-01-01'", 6_585_322),
                .. Days(FirstDay, LastDay).Select(day => ($"date({day * 86_400L}, 'unixepoch')", DateOf(day)))]),
            Times("TIME"),
            Sample("DATETIME", [.. WallClocks(), ("'+20000-01-01 01:00:00.000'", 568_971_820_800_000L)]),
        ],
    };

    /// <summary>
    /// Boundary values of Connect's types, for tables that the sink creates. Not every database can store all of them.
    /// </summary>
    public IReadOnlyList<(Schema Schema, IReadOnlyList<object> Values)> GetRecordSamples() =>
    [
        (Schema.Int8, [sbyte.MinValue, sbyte.MaxValue]),
        (Schema.Int16, [short.MinValue, short.MaxValue]),
        (Schema.Int32, [int.MinValue, int.MaxValue]),
        (Schema.Int64, [long.MinValue, long.MaxValue]),
        (Schema.Float32, ValuesOf(Floats("", float.NaN, float.PositiveInfinity))),
        (Schema.Float64, ValuesOf(Doubles("", double.NaN, double.NegativeInfinity))),
        (LogicalTypes.DecimalSchema(0), [.. ValuesOf(Decimals("", 65, 0)), BigDecimal.Parse(new string('9', 66))]),
        (LogicalTypes.DecimalSchema(30), ValuesOf(Decimals("", 65, 30))),
        (Schema.String, ValuesOf(Texts("", "a\0b"))),
        (Schema.Bytes, ValuesOf(Bytes(""))),
        (LogicalTypes.DateSchema, [FirstDay - 2, .. Days(FirstWideDay, LastWideDay).Select(DateOf)]),
        (LogicalTypes.TimeSchema, ValuesOf(Times(""))),
        (LogicalTypes.TimestampSchema,
            [-62_135_769_600_000L, .. Moments(FirstWideDay, LastWideDay, _ => "").Select(moment => moment.Value!)]),
    ];

    private static ColumnSample Sample(string type, params IEnumerable<(string Sql, object? Value)> values) =>
        new(type, [("NULL", null), .. values]);

    private static object[] ValuesOf(ColumnSample sample) =>
        [.. sample.Values.Select(entry => entry.Value).OfType<object>()];

    private static object DateOf(int day) =>
        day is >= FirstDay and <= LastDay ? DateOnly.FromDayNumber(day - FirstDay) : day;

    private static string PostgreSqlTime(long ms) =>
        $"DATE '1970-01-01' + {ms / DayMs} + INTERVAL '{ms % DayMs} milliseconds'";

    /// <summary>
    /// Oslo local times with their UTC values: summer, winter, the repeated hour in autumn, and the end of 9999.
    /// </summary>
    private static (string Sql, object? Value)[] WallClocks() =>
    [
        ("'2024-07-01 12:00:00.123'", new DateTime(2024, 7, 1, 10, 0, 0, 123)),
        ("'1970-01-01 00:59:59.999'", new DateTime(1969, 12, 31, 23, 59, 59, 999)),
        ("'2024-10-27 02:30:00.000'", new DateTime(2024, 10, 27, 1, 30, 0)),
        ("'9999-12-31 23:59:59.999'", new DateTime(9999, 12, 31, 22, 59, 59, 999)),
    ];

    private IEnumerable<T> DrawValues<T>(Func<T> draw) => Enumerable.Range(0, RandomValues).Select(_ => draw());

    private ColumnSample Integers(string type, long min, long max, Func<long, object> convert) =>
        Sample(
            type,
            new[] { min, max, 0 }.Concat(DrawValues(() => _random.NextInt64(min, max)))
                .Select(number => ($"{number}", (object?)convert(number))));

    private ColumnSample Decimals(string type, int precision, int scale)
    {
        var nines = new string('9', precision);
        return Sample(type, new[] { nines, $"-{nines}", "0", "1" }
            .Concat(DrawValues(() => new string(_random.GetItems<char>("0123456789", _random.Next(1, precision + 1)))))
            .Select(digits => BigDecimal.Parse(digits) with { Scale = scale })
            .Select(number => ($"'{number}'", (object?)number)));
    }

    private ColumnSample Floats(string type, params float[] more) =>
        Sample(type, new[] { 16_777_215f, 0.1f, float.MaxValue, float.MinValue }
            .Concat(more)
            .Concat(DrawValues(() => float.ScaleB(_random.NextSingle(), _random.Next(-100, 100))))
            .Select(number => (string.Create(CultureInfo.InvariantCulture, $"'{(double)number}'"), (object?)number)));

    private ColumnSample Doubles(string type, params double[] more) =>
        Sample(type, new[] { 0.1 + 0.2, double.MaxValue, double.MinValue }
            .Concat(more)
            .Concat(DrawValues(() => double.ScaleB(_random.NextDouble(), _random.Next(-1000, 1000))))
            .Select(number => (string.Create(CultureInfo.InvariantCulture, $"'{number}'"), (object?)number)));

    private ColumnSample Texts(string type, params string[] more) =>
        Sample(type, new[] { "", " ", @"C:\temp\", "it's \"so\"\r\n", "\uFEFFmark", "😀", "@p0 ? $1" }
            .Concat(more)
            .Concat(
                DrawValues(
                    () => string.Concat(
                        _random.GetItems<string>(["\\", "'", "\"", "%", "ø", "😀", "\n", "\u001a", " "], 12))))
            .Select(text => (ToTextLiteral(text), (object?)text)));

    private string ToTextLiteral(string text)
    {
        var hex = Convert.ToHexString(Encoding.UTF8.GetBytes(text));
        return kind == "postgresql" ? $"convert_from('\\x{hex}', 'UTF8')" : $"CAST(x'{hex}' AS CHAR)";
    }

    private ColumnSample Bytes(string type) =>
        Sample(type, new byte[][] { [], [0], [.. Enumerable.Range(0, 256).Select(number => (byte)number)] }
            .Concat(DrawValues(() => _random.GetItems<byte>([0, 0x22, 0x27, 0x5c, 0xff], 12)))
            .Select(
                bytes => (kind == "postgresql"
                    ? $"'\\x{Convert.ToHexString(bytes)}'"
                    : $"x'{Convert.ToHexString(bytes)}'",
                    (object?)bytes)));

    private ColumnSample Times(string type) => Sample(type, [
        ("'24:00:00.000'", (int)DayMs),
        .. new[] { 0, DayMs - 1 }.Concat(DrawValues(() => _random.NextInt64(DayMs)))
            .Select(ms => new TimeOnly(ms * TimeSpan.TicksPerMillisecond))
            .Select(time => (string.Create(CultureInfo.InvariantCulture, $"'{time:HH:mm:ss.fff}'"), (object?)time))]);

    private IEnumerable<int> Days(int first, int last) =>
        new[] { first, last, FirstDay - 1, FirstDay, LastDay, LastDay + 1, 0, -1 }
            .Concat(DrawValues(() => _random.Next(first, last)))
            .Concat(DrawValues(() => _random.Next(first, Math.Min(last, LastDay))))
            .Where(day => day >= first && day <= last);

    /// <summary>
    /// Generates UTC instants. The three constants are the two instants at which it was 02:30 in Oslo on 2024-10-27,
    /// and 02:30 UTC on the day when Oslo skipped that local time.
    /// </summary>
    private IEnumerable<(string Sql, object? Value)> Moments(int first, int last, Func<long, string> write) =>
        new[] { first * DayMs, ((last + 1) * DayMs) - 1, 1_729_989_000_000, 1_729_992_600_000, 1_711_852_200_000 }
            .Concat(Days(first, last).Select(day => (day * DayMs) + _random.NextInt64(DayMs)))
            .Select(ms => (write(ms), (object?)(ms is >= FirstDay * DayMs and < (LastDay + 1) * DayMs
                ? DateTime.UnixEpoch.AddTicks(ms * TimeSpan.TicksPerMillisecond)
                : ms)));
}
