using System.Data;
using System.Data.SqlTypes;
using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Data.SqlClient;
using Milena.Connect.Common;

namespace Milena.Connectors.SqlServer;

internal delegate Task<ISession> OpenSession(SqlConnectionStringBuilder connection, CancellationToken cancellation);

/// <summary>A connection to one database. It runs one statement at a time.</summary>
internal interface ISession : IAsyncDisposable
{
    /// <param name="parameters">Of type int, string or <see cref="Lsn"/>.</param>
    /// <returns>Each value as <see cref="Session.FormatValue"/> writes it.</returns>
    IAsyncEnumerable<string?[]> ReadAsync(
        string statement, IReadOnlyList<(string Name, object Value)> parameters, CancellationToken cancellation);
}

/// <summary>The only code that uses the driver's connection.</summary>
internal sealed class Session(SqlConnection connection) : ISession
{
    /// <exception cref="ConnectException">The driver is not supported on this machine.</exception>
    public static async Task<ISession> OpenAsync(SqlConnectionStringBuilder settings, CancellationToken cancellation)
    {
        var connection = new SqlConnection(settings.ConnectionString);
        try
        {
            await connection.OpenAsync(cancellation);
            return new Session(connection);
        }
        catch (Exception e)
        {
            await connection.DisposeAsync();
            if (e is NotSupportedException)
            {
                throw new ConnectException(
                    $"SQL Server's driver cannot run here: {e.Message} {SqlServerErrors.GlobalizationAdvice}", e);
            }

            throw;
        }
    }

    public static string Quote(string name) => $"[{name.Replace("]", "]]", StringComparison.Ordinal)}]";

    /// <summary>
    /// Writes a value of the driver without loss. Bytes are hexadecimal, and a time with an offset is in UTC.
    /// </summary>
    public static string? FormatValue(object value) => value switch
    {
        DBNull => null,
        bool bit => bit ? "1" : "0",
        byte[] bytes => Convert.ToHexString(bytes),
        DateTime time => time.ToString("yyyy-MM-dd HH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture),
        DateTimeOffset moment => FormatValue(moment.UtcDateTime),
        TimeSpan time => TimeOnly.FromTimeSpan(time).ToString("HH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture),
        Guid id => id.ToString().ToUpperInvariant(),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    public async IAsyncEnumerable<string?[]> ReadAsync(
        string statement,
        IReadOnlyList<(string Name, object Value)> parameters,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var command = new SqlCommand(statement, connection);
        foreach (var (name, value) in parameters)
        {
            command.Parameters.Add(CreateParameter(name, value));
        }

        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var isAtEnd = false;
        try
        {
            while (await reader.ReadAsync(cancellation))
            {
                var row = new string?[reader.FieldCount];
                for (var i = 0; i < row.Length; i++)
                {
                    row[i] = FormatValue(ReadValue(reader, i));
                }

                yield return row;
            }

            // Consume the remaining results, because closing the reader would hide errors that come after the rows.
            while (await reader.NextResultAsync(cancellation))
            {
            }

            isAtEnd = true;
        }
        finally
        {
            // Otherwise closing the reader would fetch the rest of the table.
            if (!isAtEnd)
            {
                command.Cancel();
            }
        }
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static SqlParameter CreateParameter(string name, object value) => value switch
    {
        Lsn lsn => new SqlParameter(name, SqlDbType.Binary, Lsn.Length) { Value = lsn.ToBytes() },
        _ => new SqlParameter(name, value),
    };

    private static object ReadValue(SqlDataReader reader, int ordinal)
    {
        // A decimal of .NET has 28 digits, and the server's has 38.
        var isDecimal = reader.GetProviderSpecificFieldType(ordinal) == typeof(SqlDecimal);
        if (isDecimal && reader.GetSqlDecimal(ordinal) is { IsNull: false } number)
        {
            return number;
        }

        return reader.GetValue(ordinal);
    }
}
