using System.Data.Common;
using System.Globalization;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Reports rows that have neither a time nor a counter. No offset can say which of them were read, so reading them
/// would repeat them without end.
/// </summary>
internal sealed class NullTimeWatch(IPluginContext context, Dialect dialect, string table)
{
    private long _dueAt;

    public async Task CheckRowsAsync(
        DbConnection connection, string from, Cursor cursor, CancellationToken cancellation)
    {
        if (Environment.TickCount64 < _dueAt)
        {
            return;
        }

        // Set first, so that a count that times out does not keep the table from being read.
        _dueAt = Environment.TickCount64 + TimeSpan.MillisecondsPerHour;
        await using var command = connection.CreateCommand();
        command.CommandText = $"SELECT COUNT(*) FROM {from} WHERE {TableQuery.BuildNullTimeCondition(dialect, cursor)}";
        var count = Convert.ToInt64(await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture);
        var sentence = $"Rows of {table} without a time are not read: {count}. Add a column that is never null to "
            + $"{SourceConfig.TimestampColumns}, or set {SourceConfig.NonNull}=false to skip them.";
        context.ReportDataLoss($"null times of {table}", count > 0 ? sentence : null);
    }
}
