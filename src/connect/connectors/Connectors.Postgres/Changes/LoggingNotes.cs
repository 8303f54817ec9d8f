namespace Milena.Connectors.Postgres;

/// <summary>Reports tables without a snapshot that may have been unlogged while the task ran.</summary>
/// <remarks>
/// <see cref="IncrementalSnapshot"/> checks the other tables, whose versions are in the offset. Maintenance can look
/// the same as a pause in logging, so this is only a notice.
/// </remarks>
internal sealed class LoggingNotes(CaptureSettings settings, IPluginContext context)
{
    private const int MaxMissingTables = 10_000;

    /// <summary>By table id. Missing tables stay, because a publication lacks a table while it is unlogged.</summary>
    private readonly Dictionary<string, (string Storage, string Columns)> _versions = [];
    private readonly NameList _reportedTables = new();

    public void Report(List<StoredTable> listed)
    {
        var tables = listed.FindAll(table => !table.IsNamedInPublication && !HasSnapshot(table));
        var names = tables.Where(MayHaveBeenUnlogged).Select(table => $"{table}").ToList();
        if (_versions.Count > tables.Count + MaxMissingTables)
        {
            _versions.Clear();
        }

        foreach (var table in tables)
        {
            _versions[table.Id] = table.Version;
        }

        if (names.Count > 0)
        {
            context.ReportStatus(
                "logging without snapshot",
                "Tables have new files. After SET UNLOGGED, the topics lack the changes of that time. TRUNCATE, "
                + $"VACUUM FULL, CLUSTER and other rewrites can look the same. Tables: {_reportedTables.Add(names)}.");
        }
    }

    private bool HasSnapshot(StoredTable table) =>
        settings.HasIncrementalSnapshots && settings.IsInSnapshot(table.Schema, table.Name);

    private bool MayHaveBeenUnlogged(StoredTable table)
    {
        if (!_versions.TryGetValue(table.Id, out var earlier) || earlier.Storage == table.Version.Storage)
        {
            return false;
        }

        return table.ShowsLoggingPauses ? earlier.Columns != table.Version.Columns : table.MayPauseLogging;
    }
}
