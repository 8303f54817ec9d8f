using Npgsql;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>What a statement gave on PostgreSQL's protocol.</summary>
/// <param name="Rows">Sorted, each with its values as texts between tabs.</param>
/// <param name="Error">Null if the statement has succeeded.</param>
internal sealed record SqlResult(List<string> Rows, List<string> Warnings, string? Error)
{
    public override string ToString() => string.Join('\n', [.. Rows, .. Warnings, Error]);
}

/// <summary>Runs statements on PostgreSQL or on a node, each on a connection of its own.</summary>
internal sealed class SqlConnection(int port)
{
    /// <summary>Runs a statement that must succeed.</summary>
    public async Task<SqlResult> RunAsync(string statement)
    {
        var result = await TryRunAsync(statement);
        Assert.True(result.Error is null, $"{statement}: {result.Error}");
        return result;
    }

    public async Task<SqlResult> TryRunAsync(string statement)
    {
        var result = new SqlResult([], [], Error: null);
        await using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={port};Username=postgres;Timezone=UTC;Timeout=180;Command Timeout=180;Pooling=false;"
                + "GSS Encryption Mode=Disable");
        connection.Notice += (_, sent) =>
        {
            if (sent.Notice.Severity == "WARNING")
            {
                result.Warnings.Add(sent.Notice.MessageText);
            }
        };
        try
        {
            await connection.OpenAsync();
            await using var command = new NpgsqlCommand(statement, connection) { AllResultTypesAreUnknown = true };
            await using var reader = await command.ExecuteReaderAsync();
            while (await reader.ReadAsync())
            {
                var values = Enumerable.Range(0, reader.FieldCount)
                    .Select(column => reader.IsDBNull(column) ? "NULL" : reader.GetString(column));
                result.Rows.Add(string.Join('\t', values));
            }
        }
        catch (NpgsqlException e)
        {
            return result with { Error = e.Message };
        }

        result.Rows.Sort(StringComparer.Ordinal);
        return result;
    }
}
