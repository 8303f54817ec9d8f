using System.Diagnostics;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>
/// One SQL server for all tests of PostgreSQL's clients. It has the stream <c>orders</c>, which no test changes.
/// </summary>
public sealed class PostgresInTest : IAsyncLifetime
{
    public const string Collection = "PostgreSQL's clients";

    private readonly BrokerFixture _broker = new();

    public int Port { get; private set; }

    public string ConnectionString =>
        $"Host=127.0.0.1;Port={Port};Username=alice;Timeout=180;Command Timeout=180;Cancellation Timeout=180000;"
            + "GSS Encryption Mode=Disable";

    public NpgsqlDataSource Source { get; private set; } = null!;

    internal SqlInTest Sql { get; private set; } = null!;

    /// <summary>Runs a program to its end.</summary>
    /// <returns>The program's standard output and standard error, interleaved.</returns>
    public static async Task<string> RunAsync(string input, params string[] command)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$@\" 2>&1", "sh", .. command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using var process = Process.Start(start)!;
        try
        {
            var output = process.StandardOutput.ReadToEndAsync();
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
            return (await output.InTime()).Trim();
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>Runs a script, and prints errors as their SQLSTATE.</summary>
    public static Task<string> PsqlAsync(int port, string script)
    {
        Skip.IfNot(
            File.Exists("/usr/bin/psql") || Environment.GetEnvironmentVariable("CI") is not null,
            "the package postgresql is not installed");
        return RunAsync(script, "psql", "-XA", "-v", "VERBOSITY=sqlstate", $"postgresql://postgres@127.0.0.1:{port}");
    }

    public async Task InitializeAsync()
    {
        await _broker.InitializeAsync();
        Sql = await SqlInTest.StartAsync(_broker, "postgres");
        Port = Sql.ListenForPostgres();
        await CreateStreamAsync("orders", "id INT KEY, city STRING, amount DECIMAL(9, 2), ordered_at TIMESTAMP");
        await Sql.RunAsync(
            "INSERT INTO orders VALUES (1, 'Oslo', 10.50, '2026-05-01T12:30:15.250'); INSERT INTO orders VALUES (2, 'Lima', 7.00, '2026-05-02');"
                + "INSERT INTO orders (id, city) VALUES (3, 'Oslo');");
        Source = NpgsqlDataSource.Create(ConnectionString);
    }

    public Task CreateStreamAsync(string stream, string columns) =>
        Sql.RunAsync(
            $"CREATE STREAM {stream} ({columns}) WITH (KAFKA_TOPIC='{stream}', VALUE_FORMAT='JSON', PARTITIONS=1);");

    public async Task DisposeAsync()
    {
        await Source.DisposeAsync();
        await Sql.DisposeAsync();
        await _broker.DisposeAsync();
    }
}

[CollectionDefinition(PostgresInTest.Collection)]
public sealed class PostgresClients : ICollectionFixture<PostgresInTest>;
