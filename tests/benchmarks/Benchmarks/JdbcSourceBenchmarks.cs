using BenchmarkDotNet.Attributes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;
using Npgsql;

namespace Milena.Benchmarks;

/// <summary>
/// Compares a plain SELECT with the JDBC source connector on the same table. One operation is one row.
/// <c>connect-jdbc.sh</c> starts the database.
/// </summary>
public class JdbcSourceBenchmarks
{
    public const int Rows = 1_000_000;

    private static readonly string Port = Environment.GetEnvironmentVariable("MILENA_BENCHMARK_POSTGRESQL")
        ?? throw new InvalidOperationException("Run connect-jdbc.sh, which starts a PostgreSQL with the table.");

    [Benchmark(Baseline = true, OperationsPerInvoke = Rows)]
    public async Task Select()
    {
        await using var connection =
            new NpgsqlConnection($"Host=127.0.0.1;Port={Port};Username=postgres;Database=postgres");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand("SELECT * FROM orders ORDER BY id", connection);
        await using var rows = await command.ExecuteReaderAsync();
        var values = new object[rows.FieldCount];
        var count = 0;
        while (await rows.ReadAsync())
        {
            rows.GetValues(values);
            count++;
        }

        VerifyRowCount(count);
    }

    [Benchmark(OperationsPerInvoke = Rows)]
    public async Task Connector()
    {
        var settings = new Dictionary<string, string?>
        {
            ["connection.url"] = $"jdbc:postgresql://127.0.0.1:{Port}/postgres?user=postgres",
            ["table.whitelist"] = "orders",
            ["mode"] = "incrementing",
            ["incrementing.column.name"] = "id",
        };
        var worker = new Worker();
        await using var connector = new JdbcSourceConnector();
        await connector.StartAsync(worker, connector.Config.Parse(settings), default);
        await using var task = connector.CreateTask();
        await task.StartAsync(worker, connector.Config.Parse((await connector.DivideAsync(1, default))[0]), default);
        var count = 0;
        while (count < Rows)
        {
            count += (await task.PollAsync(default)).Count;
        }

        VerifyRowCount(count);
    }

    private static void VerifyRowCount(int count)
    {
        if (count != Rows)
        {
            throw new InvalidOperationException($"{count} of {Rows} rows came.");
        }
    }

    private sealed class Worker : IConnectorContext, ISourceTaskContext
    {
        public string ConnectorName => "orders";

        public ILogger Logger => NullLogger.Instance;

        public void ReportStatus(string subject, string? sentence)
        {
        }

        public void RequestNewTasks()
        {
        }

        public void Fail(Exception cause) => throw cause;

        public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
            IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
                new((IReadOnlyDictionary<string, object?>?)null);
    }
}
