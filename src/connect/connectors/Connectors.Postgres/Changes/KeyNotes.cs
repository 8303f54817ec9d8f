namespace Milena.Connectors.Postgres;

/// <summary>Reports in the connector's status the tables whose keys do not reliably identify a changed row.</summary>
internal sealed class KeyNotes(IPluginContext context)
{
    private const string StatusKey = "keys";

    private string? _reported;
    private string? _deferrableTables;

    public void Report(IReadOnlyList<StoredTable> tables, bool hasChanges)
    {
        if (hasChanges)
        {
            ReportDeferrableKeys(tables);
        }

        var withPartialKey = tables.Where(table => table.UnsentKeyColumns is not null).ToList();
        var lacksIdentity = hasChanges && withPartialKey.Exists(table => !table.HasFullIdentity);
        var sentences = new List<string>();
        if (withPartialKey.Count > 0)
        {
            sentences.Add(
                "Records have no key where the server does not send all columns of the key, because they are generated or not published: "
                + $"{FormatNames(withPartialKey.Select(table => $"{table} ({table.UnsentKeyColumns})"))}.");
        }

        if (lacksIdentity)
        {
            sentences.Add(
                "Their updates and deletes do not say which row they change. Set REPLICA IDENTITY to FULL or to an index of other columns, "
                + "or publish the columns; generated ones need PostgreSQL 18 and publish_generated_columns = stored.");
        }

        var note = string.Join(' ', sentences);
        if (note == _reported)
        {
            return;
        }

        _reported = note;
        if (lacksIdentity)
        {
            context.ReportFailure(StatusKey, note);
        }
        else
        {
            context.ReportStatus(StatusKey, note.Length == 0 ? null : note);
        }
    }

    private void ReportDeferrableKeys(IReadOnlyList<StoredTable> tables)
    {
        var deferrable = tables.Where(table => table.HasDeferrableKey && table.HasFullIdentity).ToList();
        var names = FormatNames(deferrable.Select(table => $"{table}"));
        if (deferrable.Count > 0 && names != _deferrableTables)
        {
            _deferrableTables = names;
            context.ReportDataLoss(
                "deferrable keys",
                $"The key is DEFERRABLE in {names}. If two rows share a key within a transaction, "
                + "the last record of that key may delete the row that remains.");
        }
    }

    private static string FormatNames(IEnumerable<string> names) => new NameList().Add(names);
}
