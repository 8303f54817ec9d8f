using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Updates a row except for the columns that have <see cref="Placeholders"/>. An upsert cannot leave them out, because
/// databases check NOT NULL before they look for the existing row.
/// </summary>
internal sealed class PartialUpdate(
    Dialect dialect, TableName table, IReadOnlyList<ColumnWriter> columns, Placeholders placeholders)
{
    /// <returns>False if the table has no row with this key.</returns>
    public async Task<bool> TryUpdateRowAsync(
        DbConnection connection, DbTransaction transaction, Row row, CancellationToken cancellation)
    {
        var keys = Enumerable.Range(0, row.Shape.Keys.Count).ToList();
        var known = Enumerable.Range(keys.Count, row.Shape.Others.Count)
            .Where(index => !placeholders.IsPlaceholder(row.Values[index]))
            .ToList();
        if (known.Count > 0)
        {
            await using var update = connection.CreateCommand();
            update.Transaction = transaction;
            var assignments = BindColumns(update, row, known, ", ");
            var condition = BindColumns(update, row, keys, " AND ");
            update.CommandText = $"UPDATE {dialect.Quote(table)} SET {assignments} WHERE {condition}";
            if (await update.ExecuteNonQueryAsync(cancellation) > 0)
            {
                return true;
            }
        }

        // The row may exist all the same: a server can be set to count only changed rows, or none.
        await using var query = connection.CreateCommand();
        query.Transaction = transaction;
        query.CommandText = $"SELECT 1 FROM {dialect.Quote(table)} WHERE {BindColumns(query, row, keys, " AND ")}";
        await using var found = await query.ExecuteReaderAsync(cancellation);
        return await found.ReadAsync(cancellation);
    }

    /// <summary>Adds a parameter for each column, and returns the joined terms <c>column = parameter</c>.</summary>
    private string BindColumns(DbCommand command, Row row, List<int> indexes, string separator)
    {
        var terms = new List<string>();
        foreach (var index in indexes)
        {
            var position = command.Parameters.Count;
            var parameter = dialect.Factory.CreateParameter()!;
            parameter.ParameterName = dialect.ParameterName(position);
            columns[index].Set(parameter, row.Values[index]);
            command.Parameters.Add(parameter);
            terms.Add($"{dialect.Quote(columns[index].Name)} = {dialect.Marker(position)}");
        }

        return string.Join(separator, terms);
    }
}
