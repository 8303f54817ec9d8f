namespace Milena.Connectors.Jdbc;

/// <summary>Reports once for each column of a table that its records differ from its values.</summary>
internal sealed class ValueNotices(IPluginContext context, string table)
{
    private readonly List<string> _invalidDateColumns = [];
    private readonly HashSet<string> _changedColumns = [];
    private readonly HashSet<string> _cutColumns = [];

    public void ReportInvalidDate(Column column, string date)
    {
        if (!_invalidDateColumns.Contains(column.Name))
        {
            _invalidDateColumns.Add(column.Name);
            context.ReportDataLoss(
                $"dates of {table}",
                $"Dates in {table} that the calendar lacks, such as {date}, arrive as null, or as 1970-01-01 "
                + $"in a field that cannot be null. Columns: {string.Join(", ", _invalidDateColumns)}.");
        }
    }

    /// <summary>Raises no alert, because milliseconds are the usual precision of Connect's times.</summary>
    public void ReportCutTime(Column column)
    {
        if (_cutColumns.Add(column.Name))
        {
            context.ReportStatus(
                $"column precision of {table}.{column.Name}",
                $"The column '{column.Name}' of {table} is cut to milliseconds. "
                + $"{SourceConfig.Types}={SourceSettings.Plain} keeps all digits.");
        }
    }

    public void ReportChange(Column column, string change)
    {
        if (_changedColumns.Add(column.Name))
        {
            context.ReportDataLoss(
                $"column {table}.{column.Name}", $"The column '{column.Name}' ({column.Type}) of {table} {change}.");
        }
    }
}
