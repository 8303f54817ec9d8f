using System.Data.SqlTypes;
using Milena.Connect.Api;
using Milena.Connectors.SqlServer;
using Milena.Connectors.Tests.Jdbc;
using Milena.Connectors.Tests.MySql;

namespace Milena.Connectors.Tests.SqlServer;

public sealed class SqlServerTypeTests
{
    private const string Digits = "-1234567890123456789012345678.0123456789";

    private static readonly DateTime PreciseTime = new DateTime(2018, 6, 20, 15, 13, 16).AddTicks(9_451_047);

    /// <summary>
    /// For each column type: a SQL literal, the value that the driver is documented to return for it, and the expected
    /// field of the change event.
    /// </summary>
    private static readonly (string Type, int Scale, string Sql, object Read, string Field)[] Samples =
    [
        ("bit", 0, "1", true, "True"),
        ("tinyint", 0, "255", (byte)255, "255"),
        ("smallint", 0, "-32768", short.MinValue, "-32768"),
        ("bigint", 0, "9223372036854775807", long.MaxValue, "9223372036854775807"),
        ("real", 0, "16777216", 16777216f, "16777216"),
        ("float", 0, "0.30000000000000004e0", 0.1 + 0.2, "0.30000000000000004"),
        ("decimal(38,10)", 10, Digits, SqlDecimal.Parse(Digits), Digits),
        ("money", 4, "922337203685477.5807", 922337203685477.5807m, "922337203685477.5807"),
        ("date", 0, "'0001-01-01'", DateTime.MinValue, "-719162"),
        ("time(3)", 3, "'23:59:59.999'", TimeSpan.FromMilliseconds(86_399_999), "86399999"),
        ("time(7)", 7, "'15:13:16.9451047'", PreciseTime.TimeOfDay, "54796945104700"),
        ("smalldatetime", 0, "'2018-06-20T15:13:00'", new DateTime(2018, 6, 20, 15, 13, 0), "1529507580000"),
        ("datetime", 3, "'2018-06-20T15:13:16.947'", new DateTime(2018, 6, 20, 15, 13, 16, 947), "1529507596947"),
        ("datetime2(6)", 6, "'2018-06-20T15:13:16.945104'", PreciseTime.AddTicks(-7), "1529507596945104"),
        ("datetime2(7)", 7, "'2018-06-20T15:13:16.9451047'", PreciseTime, "1529507596945104700"),
        ("datetimeoffset", 7, "'2018-06-20T15:13:16.9451047+02:00'",
            new DateTimeOffset(PreciseTime, TimeSpan.FromHours(2)),
            "2018-06-20T13:13:16.9451047Z"),
        ("nvarchar(max)", 0, "N'Grüße 😀'", "Grüße 😀", "Grüße 😀"),
        ("varbinary(8)", 0, "0x00FF", new byte[] { 0, 255 }, "00FF"),
        ("uniqueidentifier", 0, $"'{Guid.AllBitsSet}'", Guid.AllBitsSet, "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF"),
        ("xml", 0, "'<a>b</a>'", "<a>b</a>", "<a>b</a>"),
        ("hierarchyid", 0, "'/1/2/'", "/1/2/", "/1/2/"),
        ("geography", 0, "'POINT (10 60)'", "POINT (10 60)", "POINT (10 60)"),
    ];

    private static string Columns =>
        $"id int PRIMARY KEY, {string.Join(", ", Samples.Select((sample, at) => $"c{at} {sample.Type}"))}";

    [Fact]
    public void Driver_values_are_converted_to_Debezium_field_values()
    {
        var settings = new Dictionary<string, string?>
        {
            ["database.hostname"] = "stand-in.invalid",
            ["database.user"] = "capture",
            ["database.names"] = "shop",
            ["topic.prefix"] = "live"
        };
        var types = new ColumnTypes(new SqlServerSettings(new SqlServerConnector().Config.Parse(settings)));
        var columns = Samples.Select(sample => new ServerType(sample.Type.Split('(')[0], 38, sample.Scale)).ToList();

        Assert.Equal(
            Samples.Select(sample => sample.Field),
            Samples.Zip(
                columns,
                (entry, type) =>
                    CapturedServer.ShowValue(types.ResolveType(type).Read(Session.FormatValue(entry.Read)!))));
        TransactSql.Parse(
            $"SELECT {string.Join(", ", columns.Append(new("own", 0, 0)).Select(type => types.BuildSelectExpression("c.[a]]b]", type)))} FROM t AS c");
        var tooLate = Assert.Throws<DataException>(
            () => types.ResolveType(new ServerType("datetime2", 27, 7)).Read(Session.FormatValue(DateTime.MaxValue)!));
        Assert.Contains("isostring", tooLate.Message);
    }

    [SkippableFact]
    public async Task A_real_server_gives_the_same_values_in_a_snapshot_and_in_a_change()
    {
        Skip.IfNot(RealServer.IsGiven, "it needs with-a-real-server.sh");
        await using var db = new CapturedTables();
        db.Create("t", Columns);
        db.Commit(Insert(1));
        await db.StartAsync();
        await db.ExpectAsync($"r 1|{string.Join('|', Samples.Select(sample => sample.Field))}");

        db.Commit(Insert(2));

        await db.ExpectAsync($"c 2|{string.Join('|', Samples.Select(sample => sample.Field))}");
    }

    [SkippableFact]
    public async Task The_JDBC_connectors_copy_a_table_of_a_real_server()
    {
        using var server = new RealServer();
        var db = server.Database;
        db.Run(
            $"CREATE TABLE dbo.t ({Columns})",
            $"CREATE TABLE dbo.copies ({Columns})",
            Insert(1),
            "INSERT INTO dbo.t (id) VALUES (2)");
        var rows = await ReadAsync("t", ("mode", "incrementing"), ("incrementing.column.name", "id"));

        foreach (var table in new[] { "copies", "created" })
        {
            await using var sink = await TestSink.StartAsync(
                db, ("table.name.format", table), ("auto.create", "true"), ("insert.mode", "upsert"),
                ("pk.mode", "record_value"), ("pk.fields", "id"));
            await sink.PutAsync(
                [
                    .. rows.Concat(rows)
                        .Select(
                            (row, at) => new SinkRecord(new RecordOrigin("sales", 0, at), null, null, row.Schema, row)),
                ]);
            Assert.Empty(sink.Rejected);
            Assert.Equal(
                rows.Select(CapturedServer.Show),
                (await ReadAsync(table, ("mode", "bulk"))).Select(CapturedServer.Show));
        }

        db.Run("UPDATE dbo.t SET c12 = '2018-06-20T15:13:16.947'");
        await ReadAsync(
            "t",
            ("mode", "timestamp+incrementing"),
            ("incrementing.column.name", "id"),
            ("timestamp.column.name", "c12"));

        async Task<List<Struct>> ReadAsync(string table, params (string, string)[] settings)
        {
            await using var source =
                await new TestSource(db.Url, [("table.whitelist", table), .. settings]).StartAsync();
            return [.. (await source.ReadAsync(2)).Take(2).Select(record => (Struct)record.Value!)];
        }
    }

    private static string Insert(int id) =>
        $"INSERT INTO dbo.t VALUES ({id}, {string.Join(", ", Samples.Select(sample => sample.Sql))})";
}
