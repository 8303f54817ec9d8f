using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class ColumnValueTests(DatabaseServers servers)
{
    private const string LongDecimal = "1234567890123456789012345678.901234567891";

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_zero_date_is_null_in_a_nullable_column_and_the_epoch_otherwise(string kind)
    {
        var row = await ReadAsync(kind, "zero DATE, never DATE NOT NULL", "'0000-00-00', '0000-00-00'");

        Assert.Equal([null, new DateOnly(1970, 1, 1)], Fields(row, "zero", "never"));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task MariaDb_and_MySql_values_are_read_without_loss(string kind)
    {
        var row = await ReadAsync(
            kind,
            "tiny TINYINT(1) NOT NULL, small SMALLINT UNSIGNED, whole INT UNSIGNED, big BIGINT UNSIGNED, number DECIMAL(40,12), part FLOAT, bits BIT(10), name VARCHAR(20), kind ENUM('a','b'), doc JSON, data VARBINARY(4), day DATE, hour TIME, born DATETIME(6), zero DATETIME, never DATETIME NOT NULL, gone INT, founded YEAR",
            $"1, 65535, 4294967295, 9223372036854775807, {LongDecimal}, 1.5, b'1000000001', 'Ærøskøbing', 'b', '{{\"a\": 1}}', x'00ff', '2024-02-29', '23:59:58', '2024-02-29 12:00:00.123456', '0000-00-00 00:00:00', '0000-00-00 00:00:00', NULL, 1999");

        Assert.Equal(
            [
                (sbyte)1, 65535, 4294967295L, long.MaxValue, BigDecimal.Parse(LongDecimal), 1.5f, "Ærøskøbing", "b",
                "{\"a\": 1}",
                new DateOnly(2024, 2, 29), new TimeOnly(23, 59, 58), new DateTime(2024, 2, 29, 12, 0, 0, 123, 456),
                null, DateTime.UnixEpoch, null,
                new DateOnly(1999, 1, 1)
            ],
            Fields(
                row, "tiny", "small", "whole", "big", "number", "part", "name", "kind", "doc", "day", "hour", "born",
                "zero", "never", "gone",
                "founded"));
        Assert.Equal([0, 0xff], (byte[])row["data"]!);
        Assert.Equal([2, 1], (byte[])row["bits"]!);
        Assert.False(row.Schema.FieldOf("tiny")!.Schema.IsOptional);
        Assert.True(row.Schema.FieldOf("small")!.Schema.IsOptional);
    }

    [SkippableFact]
    public async Task PostgreSql_values_are_read_without_loss()
    {
        var row = await ReadAsync(
            "postgresql",
            "yes BOOLEAN NOT NULL, small SMALLINT, big BIGINT, number NUMERIC(40,12), free NUMERIC, part REAL, name TEXT, id UUID, doc JSONB, tags TEXT[], data BYTEA, day DATE, hour TIME, born TIMESTAMP, moment TIMESTAMPTZ, span INTERVAL, gone INT",
            $"true, -5, 9223372036854775807, {LongDecimal}, 0.5, 1.5, 'Ærøskøbing', '6f1ff5ba-0000-4000-8000-000000000001', '{{\"a\": 1}}', '{{x,y}}', '\\x00ff', '2024-02-29', '23:59:58', '2024-02-29 12:00:00.123456', '2024-02-29 12:00:00+02', '1 day', NULL");

        Assert.Equal(
            [
                true, (short)-5, long.MaxValue, BigDecimal.Parse(LongDecimal), BigDecimal.Parse("0.5").WithScale(38),
                1.5f,
                "Ærøskøbing",
                "6f1ff5ba-0000-4000-8000-000000000001", "{\"a\": 1}", "{x,y}", new DateOnly(2024, 2, 29),
                new TimeOnly(23, 59, 58),
                new DateTime(2024, 2, 29, 12, 0, 0, 123, 456), new DateTime(2024, 2, 29, 10, 0, 0), "1 day", null
            ],
            Fields(
                row, "yes", "small", "big", "number", "free", "part", "name", "id", "doc", "tags", "day", "hour",
                "born", "moment", "span", "gone"));
        Assert.Equal([0, 0xff], (byte[])row["data"]!);
    }

    [SkippableFact]
    public async Task Sqlite_values_are_read_without_loss()
    {
        var row = await ReadAsync(
            "sqlite",
            "big BIGINT, number TEXT, price DECIMAL(10,2), part REAL, name VARCHAR(20), data BLOB, day DATE, born DATETIME, java DATETIME, gone INT",
            $"9223372036854775807, '{LongDecimal}', 12.5, 1.5, 'Ærøskøbing', x'00ff', '2024-02-29', '2024-02-29 12:00:00.123', 1709208000123, NULL");

        var born = new DateTime(2024, 2, 29, 12, 0, 0, 123);
        Assert.Equal(
            [
                long.MaxValue, LongDecimal, BigDecimal.Parse("12.50"), 1.5, "Ærøskøbing", new DateOnly(2024, 2, 29),
                born,
                born, null,
            ],
            Fields(row, "big", "number", "price", "part", "name", "day", "born", "java", "gone"));
        Assert.Equal([0, 0xff], (byte[])row["data"]!);
    }

    [SkippableFact]
    public async Task An_unsigned_value_above_the_int64_range_is_rejected_unless_mapped_to_decimal()
    {
        const string huge = "18446744073709551615";
        var rejected = await Assert.ThrowsAsync<DataException>(() => ReadAsync("mariadb", "big BIGINT UNSIGNED", huge));
        Assert.Contains("'big'", rejected.Message, StringComparison.Ordinal);

        Assert.Equal(
            BigDecimal.Parse(huge),
            (await ReadAsync("mariadb", "big BIGINT UNSIGNED", huge, ("bigint.unsigned.mapping", "decimal")))["big"]);
    }

    [SkippableTheory]
    [InlineData("none", "1.50", typeof(BigDecimal))]
    [InlineData("best_fit", "1.5", typeof(double))]
    public async Task The_numeric_mapping_setting_determines_the_value_type(string mapping, string expected, Type type)
    {
        foreach (var kind in new[] { "mariadb", "postgresql" })
        {
            var value = (await ReadAsync(kind, "price NUMERIC(10,2)", "1.5", ("numeric.mapping", mapping)))["price"]!;
            Assert.Equal(
                (type, expected),
                (value.GetType(), Convert.ToString(value, System.Globalization.CultureInfo.InvariantCulture)));
        }
    }

    [SkippableFact]
    public async Task Times_are_in_the_time_zone_of_the_database()
    {
        foreach (var kind in new[] { "mariadb", "postgresql", "sqlite" })
        {
            var column = kind == "mariadb" ? "born DATETIME" : "born TIMESTAMP";
            var row = await ReadAsync(kind, column, "'2024-07-01 12:00:00'", ("db.timezone", "Europe/Oslo"));
            Assert.Equal(new DateTime(2024, 7, 1, 10, 0, 0), row["born"]);
            Assert.Equal(
                "1719828000000000",
                (await ReadAsync(
                    kind,
                    "born TIMESTAMP NULL",
                    "'2024-07-01 10:00:00'",
                    ("timestamp.granularity", "micros_string")))["born"]);
        }
    }

    private async Task<Struct> ReadAsync(
        string kind, string columns, string values, params (string Name, string Value)[] settings)
    {
        var database = servers.Create(kind);
        database.Run($"CREATE TABLE things ({columns})", $"INSERT INTO things VALUES ({values})");
        await using var source = await new TestSource(database.Url, [("mode", "bulk"), .. settings]).StartAsync();
        var value = (Struct)Assert.Single(await source.ReadAsync(1)).Value!;
        value.Validate();
        return value;
    }

    private static object?[] Fields(Struct row, params string[] names) => [.. names.Select(name => row[name])];
}
