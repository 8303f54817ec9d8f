using Milena.Connect.Api;
using Milena.Connectors.Tests.Postgres;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// Tests the JDBC sink with rows from the PostgreSQL change data capture source, which use Debezium's logical types.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class ChangeSinkTests(DatabaseServers servers)
{
    private const string Columns = "d DATE, t3 TIME(3), t6 TIME, s3 TIMESTAMP(3), s6 TIMESTAMP, n NUMERIC";

    /// <summary>Both timestamps fall into the hour that Oslo skips when daylight saving time starts.</summary>
    private const string Row =
        "'2026-11-02', '09:30:00.125', '24:00', '2026-03-29 02:30:00.125', '1980-04-06 02:30:00.000001', -12.5";

    [SkippableTheory]
    [InlineData("adaptive")]
    [InlineData("isostring")]
    public async Task A_copy_in_PostgreSql_has_the_values_of_its_source(string times)
    {
        const string all = $"{Columns}, z TIMESTAMPTZ, i INTERVAL, b BIT(12)";
        await using var source = new CapturedDatabase(servers, ("time.precision.mode", times));
        var records = await CaptureAsync(
            source, all, $"{Row}, '2026-10-25 00:30:00.5Z', '01:02:03.000004', B'000100000011'",
            "'0044-03-15 BC', '00:00', '00:00:00.000001', 'infinity', '20000-01-01 10:00', 1e50, '-infinity', '-1 second', B'000000000000'",
            "'infinity', NULL, NULL, '1969-12-31 23:59:59.999', '-infinity', NULL, NULL, NULL, NULL");
        var copy = servers.Create("postgresql");
        copy.Run($"CREATE TABLE sales (id INT, {all})");

        await WriteAsync(copy, records);

        const string query = "SELECT sales::text FROM sales ORDER BY id";
        Assert.Equal(source.Query(query), string.Join(';', copy.Query(query)));
    }

    [SkippableTheory]
    [InlineData(
        "postgresql",
        "TEXT",
        "2026-11-02,09:30:00.125,24:00:00,2026-03-29 02:30:00.125,1980-04-06 02:30:00.000001,-12.5")]
    [InlineData(
        "mariadb",
        "CHAR",
        "2026-11-02,09:30:00.125,24:00:00.000000,2026-03-29 02:30:00.125,1980-04-06 02:30:00.000001,-12.500000000000000000")]
    [InlineData(
        "mysql",
        "CHAR",
        "2026-11-02,09:30:00.125,24:00:00.000000,2026-03-29 02:30:00.125,1980-04-06 02:30:00.000001,-12.500000000000000000")]
    [InlineData(
        "sqlite", "TEXT", "2026-11-02,09:30:00.125,24:00:00,2026-03-29 02:30:00.125,1980-04-06 02:30:00.000001,-12.5")]
    public async Task New_columns_hold_dates_times_and_decimals(string kind, string text, string expected)
    {
        await using var source = new CapturedDatabase(servers);
        var copy = servers.Create(kind);

        await WriteAsync(copy, await CaptureAsync(source, Columns, Row));

        var columns = Columns.Split(", ").Select(column => $"CAST({column.Split(' ')[0]} AS {text})");
        Assert.Equal([expected], copy.Query($"SELECT {string.Join(", ", columns)} FROM sales"));
    }

    [SkippableFact]
    public async Task Existing_integer_and_text_columns_receive_the_raw_values_of_logical_types()
    {
        await using var source = new CapturedDatabase(servers);
        var copy = servers.Create("postgresql");
        copy.Run("CREATE TABLE sales (id INT, d INT, t3 INT, t6 BIGINT, s3 BIGINT, s6 BIGINT, n TEXT)");

        await WriteAsync(copy, await CaptureAsync(source, Columns, Row));

        Assert.Equal(
            ["""0,20759,34200125,86400000000,1774751400125,323836200000001,{"scale":1,"value":"gw=="}"""],
            copy.Query("SELECT * FROM sales"));
    }

    private static async Task<SinkRecord[]> CaptureAsync(CapturedDatabase source, string columns, params string[] rows)
    {
        source.Run(
        [
            $"CREATE TABLE sales (id INT PRIMARY KEY, {columns})",
            .. rows.Select((row, id) => $"INSERT INTO sales VALUES ({id}, {row})"),
        ]);
        await source.StartAsync();
        var after = (await source.ReadAsync(rows.Length)).Select(change => (Struct)((Struct)change.Value!)["after"]!);
        return
        [
            .. after.Select(
                (row, offset) => new SinkRecord(new RecordOrigin("sales", 0, offset), null, null, row.Schema, row)),
        ];
    }

    private static async Task WriteAsync(TestDatabase copy, SinkRecord[] records)
    {
        await using var sink = await TestSink.StartAsync(copy, ("auto.create", "true"), ("db.timezone", "Europe/Oslo"));
        await sink.PutAsync(records);
        Assert.Empty(sink.Rejected);
    }
}
