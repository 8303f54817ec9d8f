namespace Milena.Connectors.Changes;

/// <summary>
/// Reports which topics may still contain rows that no longer exist in their tables. Thread-safe, because both the
/// change stream and the table listing call it.
/// </summary>
internal sealed class RemovedRowNotes(ChangeSettings settings, IPluginContext context)
{
    private const string Subject = "removed rows";

    private readonly Lock _lock = new();
    private readonly NameList _tables = new();
    private readonly NameList _republishedTables = new();

    public void Report(IReadOnlyList<string> tables)
    {
        if (tables.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            var sentence = "Topics may keep rows that their tables no longer have, because a TRUNCATE was skipped, or "
                + "a table or partition was dropped, renamed, detached or unpublished. "
                + $"Tables: {_tables.Add(tables)}.";

            // Table sync deletes such rows, or raises its own alert. A user who skips deletes wants to keep them.
            if (settings.SyncsTables || settings.Skips("d"))
            {
                context.ReportStatus(Subject, sentence);
            }
            else
            {
                context.ReportDataLoss(Subject, sentence);
            }
        }
    }

    /// <summary>
    /// Reports tables that left the publication and are in it again. That is no alert, because one transaction often
    /// does both to change a column list, and then no change is missed.
    /// </summary>
    public void ReportRepublished(IReadOnlyList<string> tables)
    {
        if (tables.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            context.ReportStatus(
                "republished tables",
                "Tables or partitions have left the publication and returned. Their topics keep the rows that were "
                + $"deleted in between, or that a new row filter excludes. Tables: {_republishedTables.Add(tables)}.");
        }
    }
}
