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

    /// <summary>
    /// Milliseconds are the usual precision of Connect's times. So only a key raises an alert: a sink may merge rows
    /// whose keys have become equal.
    /// </summary>
    public void ReportCutTime(Column column)
    {
        if (!_cutColumns.Add(column.Name))
        {
            return;
        }

        var subject = $"column precision of {table}.{column.Name}";
        var effect = $"The column '{column.Name}' of {table} is cut to milliseconds";
        var fix = $"{SourceConfig.Types}={SourceSettings.Plain} keeps all digits.";
        if (column.IsKey)
        {
            context.ReportDataLoss(subject, $"{effect}, so different rows can get the same primary key. {fix}");
        }
        else
        {
            context.ReportStatus(subject, $"{effect}. {fix}");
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
