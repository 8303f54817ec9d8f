using System.Data;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A JDBC sink that keeps its offsets in its database.</summary>
internal sealed class TableSink(string topic, Deployment deployment) : ConnectorJob(topic, deployment)
{
    protected override JsonObject Settings => new()
    {
        ["connector.class"] = "JdbcSink",
        ["connection.url"] = $"jdbc:sqlite:{DataPath}",
        ["topics"] = Topic,
        ["key.converter"] = StringConverter,
        ["table.name.format"] = "orders",
        ["milena.exactly.once"] = "true",
    };

    public override async Task CreateAsync()
    {
        await QueryAsync("CREATE TABLE orders (id INTEGER, buyer TEXT, amount INTEGER)");
        await base.CreateAsync();
    }

    public override Task<List<int>> ReadResultAsync() => QueryAsync("SELECT id FROM orders");

    private async Task<List<int>> QueryAsync(string statement)
    {
        await using var connection = new SqliteConnection($"Data Source={DataPath};Pooling=false");
        await connection.OpenAsync();
        await using var command = new SqliteCommand(statement, connection);
        await using var rows = await command.ExecuteReaderAsync();
        return [.. rows.Cast<IDataRecord>().Select(row => (int)row.GetInt64(0))];
    }
}
