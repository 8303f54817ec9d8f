using System.Data;
using Microsoft.Data.Sqlite;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A JDBC source, and an exactly-once sink that stores its offsets in its database.</summary>
internal sealed class DatabaseConnectors(Fixture fixture) : ConnectorFeature(fixture, "rows-in", "rows-out")
{
    private const string Topic = "rows-parcels";

    private string Input => Fixture.PathOf("files/rows-in.db");

    private string Output => Fixture.PathOf("files/rows-out.db");

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync(Topic);
        await QueryAsync(Input, "CREATE TABLE parcels (id INTEGER PRIMARY KEY NOT NULL, label TEXT)");
        await QueryAsync(Output, "CREATE TABLE parcels (id INTEGER, label TEXT)");
        await ConfigureAsync("rows-in", new()
        {
            ["connector.class"] = "JdbcSource",
            ["connection.url"] = $"jdbc:sqlite:{Input}",
            ["table.whitelist"] = "parcels",
            ["mode"] = "incrementing",
            ["incrementing.column.name"] = "id",
            ["topic.prefix"] = "rows-",
            ["poll.interval.ms"] = "500",
        });
        await ConfigureAsync("rows-out", new()
        {
            ["connector.class"] = "JdbcSink",
            ["connection.url"] = $"jdbc:sqlite:{Output}",
            ["topics"] = Topic,
            ["table.name.format"] = "parcels",
            ["milena.exactly.once"] = "true",
        });
    }

    public override async Task WorkAsync(int round)
    {
        await QueryAsync(Input, $"INSERT INTO parcels VALUES ({round + 1}, 'parcel {round}')");
        await WhenOffsetIsAsync("rows-in", "incrementing", round + 1);
        await Node.WhenCommittedAsync("connect-rows-out", Topic);
        Assert.Equal(
            ListRounds(round, earlier => $"parcel {earlier}"), await QueryAsync(Output, "SELECT label FROM parcels"));
    }

    private static async Task<List<string>> QueryAsync(string database, string statement)
    {
        await using var connection = new SqliteConnection($"Data Source={database};Pooling=false");
        await connection.OpenAsync();
        await using var command = new SqliteCommand(statement, connection);
        await using var rows = await command.ExecuteReaderAsync();
        return [.. rows.Cast<IDataRecord>().Select(row => row.GetString(0))];
    }
}
