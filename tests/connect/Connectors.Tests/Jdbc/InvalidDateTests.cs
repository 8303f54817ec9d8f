using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Tests the source with invalid dates that MySQL can store, such as February 30.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class InvalidDateTests(DatabaseServers servers)
{
    private const string AllowInvalidDates = "SET sql_mode = 'ALLOW_INVALID_DATES'";

    private static readonly string[] Times =
    [
        "0000-00-00", "2024-00-10", "2025-02-28", "2025-02-30", "2025-02-31 10:00:00", "2025-03-00", "2025-03-01",
        "2025-04-31",
    ];

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task An_invalid_date_is_read_as_null_or_the_epoch_and_its_column_is_reported(string kind)
    {
        var database = servers.Create(kind);
        database.Run(
            AllowInvalidDates,
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, zero DATE, day DATE, needed DATE NOT NULL, moment DATETIME)",
            "INSERT INTO sales VALUES (1, 0, '2025-02-30', '2025-03-00', '2025-04-31 10:00:00')");
        await using var source = await new TestSource(database.Url, ("milena.column.types", "plain")).StartAsync();

        var row = (Struct)Assert.Single(await source.ReadAsync(1)).Value!;

        Assert.Equal([null, null, "1970-01-01", null], row.Schema.Fields.Skip(1).Select(field => row[field.Name]));
        Assert.Matches(
            "2025-04-31.*Columns: day, needed, moment.$",
            source.Reported.Single(note => note.Key.StartsWith("dates of")).Value);
    }

    [SkippableTheory]
    [InlineData("mariadb", "id INT AUTO_INCREMENT PRIMARY KEY, updated_at DATETIME(3) NOT NULL")]
    [InlineData("mariadb", "id INT AUTO_INCREMENT PRIMARY KEY, updated_at DATETIME")]
    [InlineData("mariadb", "id INT PRIMARY KEY, updated_at DATETIME NOT NULL")]
    [InlineData("mariadb", "id INT, updated_at DATETIME NOT NULL")]
    [InlineData("mysql", "id INT AUTO_INCREMENT PRIMARY KEY, updated_at DATETIME(3) NOT NULL")]
    [InlineData("mysql", "id INT AUTO_INCREMENT PRIMARY KEY, updated_at DATETIME")]
    [InlineData("mysql", "id INT, updated_at DATETIME NOT NULL")]
    public async Task A_row_with_an_invalid_timestamp_is_read_exactly_once(string kind, string columns)
    {
        var database = servers.Create(kind);
        database.Run($"CREATE TABLE sales ({columns})");
        await using var source = await new TestSource(database.Url, ("poll.interval.ms", "1")).StartAsync();
        var id = 0;
        // With a primary key, the source also finds later rows with an equal timestamp, so use each timestamp twice.
        foreach (var time in Times.SelectMany(time => Enumerable.Repeat(time, columns.Contains("KEY") ? 2 : 1)))
        {
            database.Run(AllowInvalidDates, $"INSERT INTO sales VALUES ({++id}, '{time}'), ({++id}, '{time}')");

            Assert.Equal(
                [id - 1, id],
                (await source.ReadAsync(2)).Select(record => (int)((Struct)record.Value!)["id"]!).Order());
            if (id % 3 == 0)
            {
                await source.RestartAsync();
            }
        }
    }
}
