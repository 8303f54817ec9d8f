using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Tests the source's offsets for tables that are read by a timestamp column.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class TimestampModeTests(DatabaseServers servers)
{
    private const string CreateSalesTable = "CREATE TABLE sales (id INT PRIMARY KEY, updated_at TIMESTAMP NOT NULL)";

    /// <summary>2024-07-01 12:00 UTC.</summary>
    private const long NoonMs = 1_719_835_200_000;
    private const long HourMs = 3_600_000;

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task No_row_is_skipped_in_the_repeated_hour_at_the_end_of_daylight_saving_time(string kind)
    {
        var database = servers.Create(kind);
        database.Run(CreateSalesTable, "INSERT INTO sales VALUES (1, '2024-10-27 00:50:00')");
        using var server = new MySqlSettings(database, MySqlSettings.Oslo);
        await using var source = await new TestSource(database.Url).StartAsync();
        Assert.Equal(
            new DateTime(2024, 10, 27, 0, 50, 0),
            ((Struct)Assert.Single(await source.ReadAsync(1)).Value!)["updated_at"]);

        database.Run(
            "SET time_zone = '+00:00'",
            "INSERT INTO sales VALUES (2, '2024-10-27 01:10:00'), (3, '2024-10-27 02:10:00')");
        await source.RestartAsync();

        Assert.Equal([2, 3], Ids(await source.ReadAsync(1)));
    }

    /// <param name="storedHours">The stored offset minus the UTC time of row 2, the last row read, in hours.</param>
    [SkippableTheory]
    [InlineData("+09:00", "UTC", 9, new[] { 3 })]
    [InlineData("+09:00", "Asia/Tokyo", 0, new[] { 3 })]
    [InlineData("+00:00", "-05:00", 5, new[] { 3 })]
    [InlineData(MySqlSettings.Oslo, "UTC", 2, new[] { 3 })]
    [InlineData("-05:00", "UTC", -5, new[] { 1, 2, 3 })]
    [InlineData("-05:00", "UTC", 0, new[] { 3 })]
    public async Task Resuming_from_an_offset_in_server_local_time_skips_no_row(
        string zone, string setting, int storedHours, int[] expected)
    {
        var database = servers.Create("mariadb");
        database.Run(
            CreateSalesTable,
            "INSERT INTO sales VALUES (1, '2024-07-01 11:00:00'), (2, '2024-07-01 12:00:00'), (3, '2024-07-01 12:00:01')");
        using var server = new MySqlSettings(database, zone);
        await using var source = new TestSource(database.Url, ("db.timezone", setting));
        source.Offsets[TestSource.KeyOf(new Dictionary<string, object?> { ["table"] = "sales" })] =
            new Dictionary<string, object?> { ["timestamp"] = NoonMs + (storedHours * HourMs), ["incrementing"] = 2L };
        await source.StartAsync();

        Assert.Equal(expected, Ids(await source.ReadAsync(1)));

        database.Run("SET time_zone = '+00:00'", "INSERT INTO sales VALUES (4, '2024-07-01 12:00:02')");
        await source.RestartAsync();
        Assert.Equal([4], Ids(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_shifted_offset_of_release_0_5_is_continued_and_stored_without_its_shift(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            CreateSalesTable, "INSERT INTO sales VALUES (1, '2024-07-01 12:00:00'), (2, '2024-07-01 12:00:01')");
        using var server = new MySqlSettings(database, "-05:00");
        await using var source = new TestSource(database.Url);
        source.Offsets[TestSource.KeyOf(new Dictionary<string, object?> { ["table"] = "sales" })] =
            new Dictionary<string, object?>
            {
                ["incrementing"] = 1L,
                ["timestamp"] = NoonMs - (5 * HourMs),
                ["timestamp_nanos"] = 0L,
                ["milena_shift_ms"] = 5 * HourMs,
            };
        await source.StartAsync();

        var offset = Assert.Single(await source.ReadAsync(1)).SourceOffset;

        Assert.Equal(NoonMs + 1000, offset["timestamp"]);
        Assert.Equal(0L, offset["milena_shift_ms"]);
    }

    [SkippableTheory]
    [InlineData("mariadb", "+09:00")]
    [InlineData("mariadb", "-05:00")]
    [InlineData("mysql", "+09:00")]
    [InlineData("mysql", "-05:00")]
    public async Task Local_DATETIME_and_UTC_TIMESTAMP_columns_can_be_combined_to_detect_changes(
        string kind, string zone)
    {
        var database = servers.Create(kind);
        using var server = new MySqlSettings(database, zone);
        database.Run(
            "CREATE TABLE sales (id INT PRIMARY KEY, updated_at TIMESTAMP NULL, created_at DATETIME NOT NULL)",
            "INSERT INTO sales VALUES (1, NOW() - INTERVAL 3 MINUTE, NOW() - INTERVAL 1 DAY)");
        await using var source = await new TestSource(database.Url, ("db.timezone", "UTC")).StartAsync();
        Assert.Equal([1], Ids(await source.ReadAsync(1)));

        database.Run(
            "INSERT INTO sales VALUES (2, NULL, NOW() - INTERVAL 2 MINUTE), (3, NOW() - INTERVAL 1 MINUTE, NOW() - INTERVAL 1 DAY)");

        Assert.Equal([2, 3], Ids(await source.ReadAsync(1)));
    }

    [SkippableFact]
    public async Task A_task_resumes_after_timestamps_before_the_year_1()
    {
        var database = servers.Create("postgresql");
        database.Run(
            CreateSalesTable,
            "INSERT INTO sales VALUES (1, '-infinity'), (2, '-infinity'), (3, '0044-03-15 12:00:00.000001 BC'), (4, '0001-01-02')");
        await using var source =
            await new TestSource(database.Url, ("batch.max.rows", "1"), ("db.timezone", "Europe/Oslo")).StartAsync();

        for (var id = 1; id <= 4; id++)
        {
            Assert.Equal([id], Ids(await source.ReadAsync(1)));
            await source.RestartAsync();
        }
    }

    private static IEnumerable<int> Ids(IEnumerable<SourceRecord> records) =>
        records.Select(record => (int)((Struct)record.Value!)["id"]!);
}
