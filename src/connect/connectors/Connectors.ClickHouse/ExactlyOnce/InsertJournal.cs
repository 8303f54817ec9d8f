namespace Milena.Connectors.ClickHouse;

/// <summary>
/// Stores the offsets and token of each insert before it is sent. After a crash, any task can therefore repeat that
/// very insert, which the server recognizes.
/// </summary>
internal sealed class InsertJournal(ClickHouseServer server, ISinkTaskContext context)
{
    private readonly ProgressTable _table = new(server, context.ConnectorName);
    private readonly Dictionary<Route, Progress> _progress = [];
    private readonly HashSet<string> _checkedTables = [];

    /// <param name="rows">Rows of one route.</param>
    /// <exception cref="ConnectException">The rows cannot be written exactly once.</exception>
    public async Task<Progress> LoadProgressAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        var route = Route.Of(rows[0]);
        if (!_progress.TryGetValue(route, out var progress))
        {
            await PrepareTablesAsync(route.Table, cancellation);
            progress = await _table.ReadAsync(route, cancellation);
            _progress[route] = progress;
        }

        if (rows.Any(progress.Contradicts))
        {
            throw new ConnectException(
                $"{ProgressTable.Name} has the offset {progress.PendingEndOffset} for {route}, but earlier records "
                + "were never written. The offset may belong to another cluster's topic. "
                + $"Rename the connector, or delete its rows in {ProgressTable.Name}.");
        }

        return progress;
    }

    /// <param name="rows">All pending rows of a route whose progress is loaded, or its next new rows.</param>
    /// <param name="insert">Sends the rows with the given settings.</param>
    public async Task RunInsertAsync(IReadOnlyList<Row> rows, Func<string, Task> insert, CancellationToken cancellation)
    {
        var route = Route.Of(rows[0]);
        var progress = _progress[route];

        // After a failure, only the server knows what it has stored.
        _progress.Remove(route);
        if (progress.IsNew(rows[0]))
        {
            progress = await BeginInsertAsync(route, progress, rows, cancellation);
        }

        try
        {
            await insert(Deduplication.FormatSettings(progress.Token));
        }
        catch (BatchRejectedException)
        {
            _progress[route] = progress.DiscardRejectedInsert();
            throw;
        }

        var completed = progress.CompleteInsert();
        await _table.ProposeAsync(route, progress, completed, cancellation);
        _progress[route] = completed;
    }

    public void ForgetPartitions(IReadOnlyCollection<SinkPartition> partitions)
    {
        foreach (var route in _progress.Keys.Where(route => partitions.Contains(route.Partition)).ToList())
        {
            _progress.Remove(route);
        }
    }

    private async Task<Progress> BeginInsertAsync(
        Route route, Progress current, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        var next = current.BeginInsert(rows);
        await _table.ProposeAsync(route, current, next, cancellation);
        if (await _table.ReadAsync(route, cancellation) != next)
        {
            throw new RetriableException($"another task writes {route}, or a replica of {ProgressTable.Name} lags");
        }

        return next;
    }

    private async Task PrepareTablesAsync(string target, CancellationToken cancellation)
    {
        if (_checkedTables.Contains(target))
        {
            return;
        }

        var isTargetReplicated = await Deduplication.CheckTableAsync(server, target, cancellation);
        await _table.CreateIfMissingAsync(cancellation);
        var isProgressReplicated = await Deduplication.CheckTableAsync(server, ProgressTable.Name, cancellation);
        if (isTargetReplicated && !isProgressReplicated)
        {
            context.ReportStatus(
                ClickHouseSinkConnector.ExactlyOnce,
                $"The table {target} is replicated, but {ProgressTable.Name} is not. "
                + $"Replicate it too if {server.Name} can lead to several servers, or records may come twice.");
        }

        _checkedTables.Add(target);
    }
}
