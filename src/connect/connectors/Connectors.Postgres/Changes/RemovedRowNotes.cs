namespace Milena.Connectors.Postgres;

/// <summary>
/// Says in the status which topics may have rows that their tables have lost. The stream and the listing both call it.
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
