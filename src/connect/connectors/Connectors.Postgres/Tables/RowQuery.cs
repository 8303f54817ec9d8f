using System.Runtime.CompilerServices;
using Npgsql;
using NpgsqlTypes;

namespace Milena.Connectors.Postgres;

/// <summary>A query for rows, whose values come in the server's text format.</summary>
internal sealed class RowQuery(string from, IReadOnlyList<Column> columns, string? filter = null)
{
    private readonly List<string> _conditions = filter is null ? [] : [filter];
    private readonly List<string?> _parameters = [];
    private string _order = "";

    /// <summary>
    /// Locks a table against ALTER, DROP and TRUNCATE. Unlike LOCK TABLE, a query needs only the right to read some
    /// column.
    /// </summary>
    public static Task LockAsync(NpgsqlConnection connection, StoredTable table, CancellationToken cancellation) =>
        Slots.RunAsync(connection, $"SELECT FROM {table.From} LIMIT 0", cancellation);

    /// <summary>Whether an error says that a table or a column does not exist.</summary>
    public static bool IsMissing(Exception error) => error is PostgresException
    {
        SqlState: PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.InvalidSchemaName
            or PostgresErrorCodes.UndefinedColumn
    };

    /// <summary>Adds a condition that compares the key with the values. Does nothing if the values are null.</summary>
    public RowQuery Where(IReadOnlyList<Column> key, string comparison, string?[]? values)
    {
        if (values is not null)
        {
            var parameters = key.Select((column, index) => $"${_parameters.Count + index + 1}::{column.BaseType}");
            _conditions.Add(
                $"({string.Join(", ", key.Select(CastToBaseType))}) {comparison} ({string.Join(", ", parameters)})");
            _parameters.AddRange(values);
        }

        return this;
    }

    /// <remarks>
    /// ORDER BY names its operator explicitly, so that sorting agrees with the comparison in <see cref="Where"/>. A
    /// type's default order can differ if its operators are not in the search path.
    /// </remarks>
    public RowQuery Take(IReadOnlyList<Column> key, bool isDescending, int count)
    {
        var comparison = isDescending ? '>' : '<';
        var sortKeys = key.Select(column => $"{CastToBaseType(column)} USING {comparison}");
        _order = $" ORDER BY {string.Join(", ", sortKeys)} LIMIT {count}";
        return this;
    }

    public async IAsyncEnumerable<string?[]> ReadAsync(
        NpgsqlConnection connection, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var where = _conditions.Count == 0 ? "" : $" WHERE {string.Join(" AND ", _conditions)}";
        var query = $"SELECT {string.Join(", ", columns.Select(column => Slots.Quote(column.Name)))} FROM {from}{where}{_order}";
        await using var command = new NpgsqlCommand(query, connection) { AllResultTypesAreUnknown = true };
        foreach (var value in _parameters)
        {
            command.Parameters.Add(
                new NpgsqlParameter { Value = (object?)value ?? DBNull.Value, NpgsqlDbType = NpgsqlDbType.Unknown });
        }

        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
        {
            var values = new string?[columns.Count];
            for (var column = 0; column < values.Length; column++)
            {
                values[column] = reader.IsDBNull(column) ? null : reader.GetString(column);
            }

            yield return values;
        }
    }

    /// <summary>Casts a column to its base type, because a domain over an enum has no comparison operators.</summary>
    private static string CastToBaseType(Column column) => $"{Slots.Quote(column.Name)}::{column.BaseType}";
}
