using System.Globalization;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>A connection to Milena or PostgreSQL that returns each outcome as one text.</summary>
internal sealed class TestSession(NpgsqlConnection connection) : IAsyncDisposable
{
    public NpgsqlConnection Connection => connection;

    public List<string> Warnings { get; } = [];

    public string LastError { get; private set; } = "";

    public static async Task<TestSession> OpenAsync(int port)
    {
        var session = new TestSession(new NpgsqlConnection(
            $"Host=127.0.0.1;Port={port};Username=postgres;Timeout=180;Command Timeout=180;Pooling=false;"
                + "GSS Encryption Mode=Disable"));
        session.Connection.Notice += (_, notice) => session.Warnings.Add(notice.Notice.MessageText);
        await session.Connection.OpenAsync();
        return session;
    }

    /// <returns>
    /// The SQLSTATE of an error; else the sorted rows of the last query; else the number of changed rows, or -1.
    /// </returns>
    public async Task<string> RunAsync(string sql, params object[] parameters)
    {
        await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
        command.Parameters.AddRange(parameters.Select(value => new NpgsqlParameter { Value = value }).ToArray());
        try
        {
            await using var reader = await command.ExecuteReaderAsync();
            string? result = null;
            do
            {
                result = reader.FieldCount > 0 ? await ReadRowsAsync(reader) : result;
            }
            while (await reader.NextResultAsync());
            return result ?? reader.RecordsAffected.ToString(CultureInfo.InvariantCulture);
        }
        catch (PostgresException e)
        {
            LastError = e.MessageText;
            return e.SqlState;
        }
    }

    public async Task AssertAsync(string expected, string sql, params object[] parameters)
    {
        LastError = "";
        var found = await RunAsync(sql, parameters);
        Assert.True(expected == found, $"{sql}\nexpected: {expected}\nfound:    {found} {LastError}");
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static async Task<string> ReadRowsAsync(NpgsqlDataReader reader)
    {
        var rows = new List<string>();
        while (await reader.ReadAsync())
        {
            var values = Enumerable.Range(0, reader.FieldCount)
                .Select(index => reader.IsDBNull(index) ? "null" : reader.GetString(index));
            rows.Add(string.Join('|', values));
        }

        return $"[{string.Join(' ', rows.Order(StringComparer.Ordinal))}]";
    }
}
