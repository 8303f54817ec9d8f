using System.Reflection;
using Microsoft.Data.SqlClient;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.SqlServer;

public sealed class JdbcDialectTests
{
    private readonly SqlServerDialect _dialect = new();

    [Fact]
    public void Every_generated_statement_is_valid_Transact_SQL()
    {
        string[] queries = ["TablesSql", "ColumnsSql", "IncarnationSql"];
        string[] times = ["date", "smalldatetime", "datetime2", "datetimeoffset"];
        Schema[] schemas =
        [
            Schema.Int8, Schema.Int32, Schema.Int64, Schema.Float32, Schema.Float64, Schema.Boolean, Schema.String,
            Schema.Bytes,
            LogicalTypes.DecimalSchema(2), LogicalTypes.DateSchema, LogicalTypes.TimeSchema,
            LogicalTypes.TimestampSchema,
        ];
        var table = _dialect.Quote(new TableName("shop", "dbo", "a]; b"));
        var west = WallClock.FromZoneId("-05:00").Zone;
        string[] statements =
        [
            .. queries.Select(
                name => (string)typeof(Dialect).GetProperty(
                    name, BindingFlags.NonPublic | BindingFlags.Instance)!.GetValue(_dialect)!),
            _dialect.BeforeWriting(null)!,
            _dialect.SetIsolation("SNAPSHOT")!,
            _dialect.Upsert(table, ["[a]", "[b]"], ["[c]"], ["@p0", "@p1", "@p2"]),
            _dialect.Upsert(table, ["[a]"], [], ["@p0"]),
            .. times.SelectMany(type => new[] { null, west }.Select(
                zone => $"SELECT a FROM {table} WHERE a < {_dialect.Now(type, TimeSpan.Zero, zone, true)} ORDER BY a{_dialect.Limit(9)}")),
            .. schemas.Select(
                type => $"CREATE TABLE {table} (a {_dialect.ColumnFor(type, true, true)} NOT NULL, b {_dialect.ColumnFor(type, false, false)} NULL)"),
        ];

        Assert.All(statements, statement => TransactSql.Parse(statement));
    }

    [Fact]
    public void Queries_on_a_smalldatetime_column_lag_30_more_seconds_to_allow_for_rounding() => Assert.Equal(
        _dialect.Now("datetime2", TimeSpan.FromSeconds(31), null, true),
        _dialect.Now("smalldatetime", TimeSpan.FromSeconds(1), null, true));

    [Fact]
    public void The_driver_takes_every_value_that_the_sink_sets()
    {
        (Schema Schema, object? Value, string Type)[] values =
        [
            (Schema.Int8, (sbyte)-1, "SmallInt"),
            (Schema.Bytes, null, "VarBinary"),
            (LogicalTypes.DateSchema, new DateOnly(2026, 1, 1), "Date"),
            (LogicalTypes.TimeSchema, new TimeOnly(1, 2), "Time"),
            (LogicalTypes.TimestampSchema, DateTimeOffset.UnixEpoch, "DateTimeOffset"),
            (LogicalTypes.DecimalSchema(2), BigDecimal.Parse("1.25"), "NVarChar"),
        ];

        Assert.All(values, value =>
        {
            var parameter = new SqlParameter();
            _dialect.SetValue(parameter, value.Schema, value.Value);
            Assert.Equal(value.Type, $"{parameter.SqlDbType}");
        });
    }
}
