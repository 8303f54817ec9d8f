using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// A JDBC sink that keeps its offsets in its database. Not even a forced switch may make it write a record twice.
/// </summary>
internal sealed class ExactlyOnceSink(string name, Deployment deployment) : ConnectorApplication(name, deployment)
{
    protected override JsonObject Settings => new()
    {
        ["connector.class"] = "JdbcSink",
        ["connection.url"] = $"jdbc:sqlite:{FilePath}",
        ["topics"] = Input,
        ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        ["table.name.format"] = "orders",
        ["milena.exactly.once"] = "true",
        ["consumer.override.isolation.level"] = "read_committed",
    };

    public override async Task CreateAsync()
    {
        await QueryAsync("CREATE TABLE orders (id INTEGER, part INTEGER, pad TEXT)");
        await base.CreateAsync();
    }

    public override Task RunAsync() => DrainAsync();

    public override Task DrainAsync() => WhenLastRecordsAreProcessedAsync();

    public override async Task NoticePartitionsAsync()
    {
        await StopAtSourceAsync();
        await SendAsync(HttpMethod.Put, "resume");
    }

    protected override Task<List<int>> ReadResultsAsync() => QueryAsync("SELECT id FROM orders");

    protected override bool MayRepeat(int id) => false;

    private async Task<List<int>> QueryAsync(string statement)
    {
        await using var connection = new SqliteConnection($"Data Source={FilePath};Pooling=false;Default Timeout=0");
        await connection.OpenAsync();
        await using var command = new SqliteCommand(statement, connection);
        await using var rows = await command.ExecuteReaderAsync();
        var ids = new List<int>();
        while (await rows.ReadAsync())
        {
            ids.Add(rows.GetInt32(0));
        }

        return ids;
    }
}
