namespace Milena.Connectors.MySql;

/// <summary>Warns in the status when the topics may differ from the tables. The task keeps running.</summary>
internal sealed class CaptureWarnings(ChangeSettings settings, ISourceTaskContext context)
{
    private readonly NameList _dateColumns = new();
    private readonly NameList _changedTables = new();
    private readonly RemovedRowNotes _removedRows = new(settings, context);

    public void WarnOfInvalidDate(string column, string date)
    {
        if (!_dateColumns.Contains(column))
        {
            context.ReportDataLoss(
                "dates",
                $"Dates that the calendar lacks, such as {date}, arrive as null, or as 1970-01-01 in a column that is NOT NULL. "
                + $"Keys that differ only in such dates become equal. Columns: {_dateColumns.Add([column])}.");
        }
    }

    public void WarnOfRemovedRows(IEnumerable<TableName> tables) =>
        _removedRows.Report([.. tables.Select(table => table.ToString())]);

    public void WarnOfChangesWithoutRecords(IEnumerable<TableName> tables, BinlogPosition end) => context.ReportStatus(
        "definitions",
        $"Statements such as ALTER may have removed, added or converted rows without records, last before {end}. "
        + $"Tables: {_changedTables.Add(tables.Select(table => table.ToString()))}.");

    public void WarnOfLoggedStatement(BinlogPosition end) => context.ReportStatus(
        "statements",
        $"A session logs statements in place of rows, last before {end}. Changes are missed if they reach a captured table through a trigger "
        + "that the user may not see, or through a trigger, view or function that was changed since. Every session needs binlog_format=ROW.");

    /// <param name="raisesAlert">Whether the topics are meant to equal their tables.</param>
    public void WarnOfCascades(IReadOnlyList<TableName> tables, bool raisesAlert)
    {
        if (tables.Count == 0)
        {
            context.ReportStatus("cascades", null);
            return;
        }

        var names = new NameList().Add(tables.Select(table => table.ToString()));
        var sentence = "The server does not log the changes that foreign keys make by CASCADE or SET NULL, so they "
            + $"have no records. Tables: {names}.";
        if (raisesAlert)
        {
            context.ReportDataLoss("cascades", sentence);
        }
        else
        {
            context.ReportStatus("cascades", sentence);
        }
    }
}
