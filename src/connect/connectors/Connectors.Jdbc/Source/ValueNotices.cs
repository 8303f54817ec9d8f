namespace Milena.Connectors.Jdbc;

/// <summary>Reports once for each column of a table that its records differ from its values.</summary>
internal sealed class ValueNotices(IPluginContext context, string table)
{
    private readonly List<string> _invalidDateColumns = [];
    private readonly HashSet<string> _changedColumns = [];

    public void ReportInvalidDate(Column column, string date)
    {
        if (!_invalidDateColumns.Contains(column.Name))
        {
            _invalidDateColumns.Add(column.Name);
            context.ReportStatus(
                $"dates of {table}",
                $"Dates in {table} that the calendar lacks, such as {date}, arrive as null, or as 1970-01-01 "
                + $"in a field that cannot be null. Columns: {string.Join(", ", _invalidDateColumns)}.");
        }
    }

    public void ReportChange(Column column, string change)
    {
        if (_changedColumns.Add(column.Name))
        {
            context.ReportStatus(
                $"column {table}.{column.Name}", $"The column '{column.Name}' ({column.Type}) of {table} {change}.");
        }
    }
}
