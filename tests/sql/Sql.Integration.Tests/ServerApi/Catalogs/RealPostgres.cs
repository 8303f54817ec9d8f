using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>Debian's PostgreSQL, started when a test first needs it.</summary>
public sealed class RealPostgres : IDisposable
{
    private readonly Lazy<PostgreSqlServer> _server = new(() => new PostgreSqlServer());

    public int Port
    {
        get
        {
            Skip.IfNot(
                PostgreSqlServer.IsInstalled || Environment.GetEnvironmentVariable("CI") is not null,
                "the package postgresql is not installed");
            return _server.Value.Port;
        }
    }

    /// <returns>The first column of each row.</returns>
    public async Task<List<string>> QueryAsync(string query)
    {
        await using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={Port};Username=postgres;Pooling=false;GSS Encryption Mode=Disable");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(query, connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<string>();
        while (await reader.ReadAsync())
        {
            rows.Add(reader.GetString(0));
        }

        return rows;
    }

    public void Dispose()
    {
        if (_server.IsValueCreated)
        {
            _server.Value.Dispose();
        }
    }
}
