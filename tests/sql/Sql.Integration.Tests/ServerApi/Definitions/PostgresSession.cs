using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Definitions;

/// <summary>One connection to Milena or PostgreSQL, which gives each result as text.</summary>
internal sealed class PostgresSession(NpgsqlConnection connection) : IAsyncDisposable
{
    /// <summary>The message of the last error.</summary>
    public string Message { get; private set; } = "";

    public static async Task<PostgresSession> OpenAsync(int port, string database = "postgres")
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={port};Username=postgres;Database={database};Pooling=false;Timeout=180;"
                + "Command Timeout=180;GSS Encryption Mode=Disable;Timezone=UTC");
        await connection.OpenAsync();
        return new PostgresSession(connection);
    }

    /// <returns>The sorted rows, such as "1|a 2|b", or the SQLSTATE after an exclamation mark.</returns>
    public async Task<string> TryAsync(string statement)
    {
        try
        {
            await using var command = new NpgsqlCommand(statement, connection) { AllResultTypesAreUnknown = true };
            await using var reader = await command.ExecuteReaderAsync();
            var rows = new List<string>();
            while (await reader.ReadAsync())
            {
                var values = Enumerable.Range(0, reader.FieldCount)
                    .Select(index => reader.IsDBNull(index) ? "NULL" : reader.GetString(index));
                rows.Add(string.Join('|', values));
            }

            return string.Join(' ', rows.Order(StringComparer.Ordinal));
        }
        catch (PostgresException e)
        {
            Message = e.MessageText;
            return $"!{e.SqlState}";
        }
    }

    /// <summary>Runs one statement from each line, and asserts that it succeeds.</summary>
    /// <returns>The result of the last one.</returns>
    public async Task<string> RunAsync(string script)
    {
        var result = "";
        foreach (var statement in script.Split('\n'))
        {
            result = await TryAsync(statement);
            Assert.False(result.StartsWith('!'), $"{statement}: {result} {Message}");
        }

        return result;
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
