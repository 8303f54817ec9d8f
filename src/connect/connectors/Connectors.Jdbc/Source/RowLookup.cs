using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>Looks up single rows of a table by its counter.</summary>
/// <param name="readers">One for each of the <paramref name="columns"/>.</param>
internal sealed class RowLookup(
    DbConnection connection,
    Dialect dialect,
    string fromClause,
    IReadOnlyList<Column> columns,
    List<ColumnReader> readers,
    Column counter)
{
    public string CounterName => counter.Name;

    /// <summary>Finds the row with a counter value, or the nearest one before it, or else the last one.</summary>
    /// <param name="upTo">Null for the table's last row.</param>
    /// <returns>The row's counter and <see cref="RowFingerprint"/>; null if the table is empty.</returns>
    public async Task<(long Counter, long Print)?> FindRowAsync(long? upTo, CancellationToken cancellation)
    {
        await using var command = TableQuery.CreateLookup(connection, dialect, fromClause, columns, counter, upTo);
        await using var rows = await command.ExecuteReaderAsync(cancellation);
        if (!await rows.ReadAsync(cancellation))
        {
            return null;
        }

        var fingerprint = new RowFingerprint(columns);
        foreach (var reader in readers)
        {
            fingerprint.Add(reader.Read(rows));
        }

        var value = rows.GetValue(columns.ToList().IndexOf(counter));
        return (Convert.ToInt64(value, CultureInfo.InvariantCulture), fingerprint.Value);
    }
}
