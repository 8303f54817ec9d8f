using System.Data.Common;
using Milena.Platform;

namespace Milena.Connectors.Jdbc;

/// <summary>Polls the list of tables, and requests new tasks when tables appear or disappear.</summary>
internal sealed class TableMonitor(Database database, TableFilter filter, IConnectorContext context, TimeSpan interval)
    : IAsyncDisposable
{
    /// <summary>
    /// The longest pause while the connector waits for its database or a table, so that the reported reason stays
    /// current.
    /// </summary>
    private static readonly TimeSpan MaxPauseWhileWaiting = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private volatile IReadOnlyList<TableTopic> _knownTables = [];
    private volatile bool _isWaiting;
    private Task? _watchTask;

    /// <returns>
    /// The current tables. While the database is unavailable, reports that and returns the last known tables, if any.
    /// </returns>
    /// <exception cref="ConnectException">The database refuses to list its tables.</exception>
    public async Task<IReadOnlyList<TableTopic>> CheckAsync(CancellationToken cancellation)
    {
        _knownTables = await FindTablesAsync(cancellation) ?? _knownTables;
        _watchTask ??= SupervisedLoop.Ends(context.Fail).Start(WatchTablesAsync, _stopping.Token);
        return _knownTables;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await (_watchTask ?? Task.CompletedTask);
        _stopping.Dispose();
    }

    private async Task WatchTablesAsync()
    {
        while (true)
        {
            var pause = _isWaiting && MaxPauseWhileWaiting < interval ? MaxPauseWhileWaiting : interval;
            await Task.Delay(pause, _stopping.Token);
            if (await FindTablesAsync(_stopping.Token) is { } tables && !tables.SequenceEqual(_knownTables))
            {
                _knownTables = tables;
                context.RequestNewTasks();
            }
        }
    }

    /// <returns>Null while the database is unavailable.</returns>
    private async Task<IReadOnlyList<TableTopic>?> FindTablesAsync(CancellationToken cancellation)
    {
        try
        {
            await using var connection = await database.OpenAsync(cancellation);
            var tables = filter.Choose(
                await database.Dialect.ListTablesAsync(connection, cancellation), out var missing);
            if (missing.Count > 0)
            {
                ReportWaitReason(
                    $"Waits for tables that {database.Where} does not have: {string.Join(", ", missing)}.");
            }
            else if (tables.Count == 0)
            {
                ReportWaitReason($"Waits for tables: none in {database.Where} fits the settings.");
            }
            else
            {
                ReportWaitReason(null);
            }

            return tables;
        }
        catch (Exception e) when (database.Dialect.IsTransient(e) && !cancellation.IsCancellationRequested)
        {
            ReportWaitReason($"Waits for {database.Where}: {Reasons.Describe(e)}");
            return null;
        }
        catch (DbException e)
        {
            throw new ConnectException($"{database.Where} does not list its tables: {Reasons.Describe(e)}", e);
        }
    }

    /// <summary>Reports every reason under the same status key, so that the newest replaces the previous one.</summary>
    /// <param name="reason">What the connector is waiting for, or null to clear the status.</param>
    private void ReportWaitReason(string? reason)
    {
        _isWaiting = reason is not null;
        context.ReportFailure("database", reason);
    }
}
