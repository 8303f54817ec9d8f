namespace Milena.Connectors.SqlServer;

/// <summary>Reports changes that do not reach the change tables, or that vanish with them.</summary>
internal sealed class CaptureWarnings(IPluginContext context, TimeProvider time)
{
    private const string JobSubject = "capture job";

    /// <summary>The job advances every five minutes, even if the database is idle.</summary>
    private static readonly TimeSpan JobTimeout = TimeSpan.FromMinutes(15);

    private readonly Dictionary<string, string> _namesById = [];
    private readonly NameList _droppedTables = new();
    private readonly NameList _alteredTables = new();

    /// <summary>The columns that each capture instance lacked when it was first seen, perhaps on purpose.</summary>
    private readonly Dictionary<int, List<string>> _omittedColumnsById = [];
    private string? _newColumnsSentence;
    private IReadOnlyList<CaptureInstance>? _checkedInstances;
    private Lsn? _end;
    private long _advancedAt;
    private bool? _isJobStalled;

    /// <param name="end">The last commit that the job has copied.</param>
    public void CheckJob(Lsn end)
    {
        if (end != _end)
        {
            _end = end;
            _advancedAt = time.GetTimestamp();
        }

        var isStalled = time.GetElapsedTime(_advancedAt) >= JobTimeout;
        if (isStalled != _isJobStalled)
        {
            _isJobStalled = isStalled;
            var sentence = $"The capture job has not advanced for {JobTimeout.TotalMinutes} minutes. "
                + "Check SQL Server Agent and sys.dm_cdc_errors.";
            context.ReportFailure(JobSubject, isStalled ? sentence : null);
        }
    }

    /// <param name="readTables">The value of <see cref="Position.Tables"/>.</param>
    public void CheckDroppedTables(Captures captures, string readTables)
    {
        const StringSplitOptions Options = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        var goneIds = readTables.Split(',', Options).Except(captures.ExistingIds).ToList();
        foreach (var table in captures.Instances.Select(instance => instance.Table))
        {
            _namesById[$"{table.Id}"] = $"{table}";
        }

        if (goneIds.Count > 0)
        {
            var names = _droppedTables.Add(goneIds.Select(id => _namesById.GetValueOrDefault(id, $"object {id}")));
            context.ReportDataLoss(
                "definitions",
                $"Tables were dropped. Their topics keep their rows, and lack unread changes: {names}.");
        }
    }

    /// <summary>Queries the catalog only if a table or a capture instance has changed since the last call.</summary>
    public async Task CheckDefinitionsAsync(Catalog catalog, Captures captures, CancellationToken cancellation)
    {
        if (_checkedInstances?.SequenceEqual(captures.Instances) == true)
        {
            return;
        }

        await CheckColumnsAsync(catalog, captures, cancellation);
        ReportSwitchableTables(await catalog.ListSwitchableTablesAsync(captures, cancellation), captures);
        _checkedInstances = captures.Instances;
    }

    /// <summary>
    /// The server allows switches by default, so that alone raises no alert. A switch leaves no rows in the change
    /// tables. Its only trace is that the table was altered.
    /// </summary>
    private void ReportSwitchableTables(List<SourceTable> tables, Captures captures)
    {
        const string Effect = "Rows that ALTER TABLE ... SWITCH moves in or out get no records.";
        var notice = $"{Effect} To forbid that, replace the capture instance with one that has "
            + $"@allow_partition_switch = 0. Tables: {new NameList().Add(tables.Select(table => $"{table}"))}.";
        context.ReportStatus("partitions", tables.Count == 0 ? null : notice);

        var alteredNames = captures.Instances
            .Where(instance => tables.Contains(instance.Table) && WasAltered(instance))
            .Select(instance => $"{instance.Table}")
            .Distinct()
            .ToList();
        if (alteredNames.Count > 0)
        {
            context.ReportDataLoss(
                "partition switches",
                $"Partitioned tables were altered. {Effect} Changes of columns or indexes raise this alert too. "
                + $"Tables: {_alteredTables.Add(alteredNames)}.");
        }
    }

    private bool WasAltered(CaptureInstance instance) =>
        _checkedInstances?.Any(earlier => earlier.Id == instance.Id && earlier.Version != instance.Version) == true;

    private async Task CheckColumnsAsync(Catalog catalog, Captures captures, CancellationToken cancellation)
    {
        var newest = captures.Instances.GroupBy(instance => instance.Table).Select(group => group.Last());
        var columns = new List<string>();
        var newColumns = new List<string>();
        foreach (var instance in newest)
        {
            var uncaptured = (await catalog.ListUncapturedColumnsAsync(instance, cancellation)).ToList();
            _omittedColumnsById.TryAdd(instance.Id, uncaptured);
            columns.AddRange(uncaptured);
            newColumns.AddRange(uncaptured.Except(_omittedColumnsById[instance.Id]));
        }

        var sentence = $"These columns need a new capture instance to be read: {new NameList().Add(columns)}.";
        context.ReportStatus("columns", columns.Count == 0 ? null : sentence);
        ReportNewColumns(newColumns);
    }

    private void ReportNewColumns(List<string> columns)
    {
        string? sentence = null;
        if (columns.Count > 0)
        {
            sentence = "The values of new columns are lost until their table has a new capture instance: "
                + $"{new NameList().Add(columns)}.";
        }

        if (sentence != _newColumnsSentence)
        {
            _newColumnsSentence = sentence;
            context.ReportDataLoss("new columns", sentence);
        }
    }
}
