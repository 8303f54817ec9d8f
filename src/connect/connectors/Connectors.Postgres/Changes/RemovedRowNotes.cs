namespace Milena.Connectors.Postgres;

/// <summary>
/// Reports in the status which topics may still contain rows that no longer exist in their tables. Thread-safe, because
/// both the change stream and the table listing call it.
/// </summary>
internal sealed class RemovedRowNotes(IPluginContext context)
{
    private readonly Lock _lock = new();
    private readonly NameList _tables = new();

    public void Report(IReadOnlyList<string> tables)
    {
        if (tables.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            context.ReportStatus(
                "definitions",
                "Topics may keep rows that their tables no longer have, because a TRUNCATE was skipped, or a table or partition was dropped, "
                + $"renamed, detached or unpublished. Tables: {_tables.Add(tables)}.");
        }
    }
}
