using System.Data.Common;
using Milena.Platform;

namespace Milena.Connectors.Jdbc;

/// <summary>Polls the list of tables, and requests new tasks when tables appear or disappear.</summary>
internal sealed class TableMonitor(Database database, TableFilter filter, IConnectorContext context, TimeSpan interval) : IAsyncDisposable
{
    /// <summary>The longest pause while the connector waits for its database or a table, so that the reported reason stays current.</summary>
    private static readonly TimeSpan WhileWaiting = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private volatile IReadOnlyList<TableTopic> _known = [];
    private volatile bool _isWaiting;
    private Task? _watching;

    /// <returns>The current tables. While the database is unavailable, reports that and returns the last known tables, if any.</returns>
    /// <exception cref="ConnectException">The database refuses to list its tables.</exception>
    public async Task<IReadOnlyList<TableTopic>> CheckAsync(CancellationToken cancellation)
    {
        _known = await FindAsync(cancellation) ?? _known;
        _watching ??= SupervisedLoop.Ends(context.Fail).Start(WatchAsync, _stopping.Token);
        return _known;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await (_watching ?? Task.CompletedTask);
        _stopping.Dispose();
    }

    private async Task WatchAsync()
    {
        while (true)
        {
            var pause = _isWaiting && WhileWaiting < interval ? WhileWaiting : interval;
            await Task.Delay(pause, _stopping.Token);
            if (await FindAsync(_stopping.Token) is { } tables && !tables.SequenceEqual(_known))
            {
                _known = tables;
                context.RequestNewTasks();
            }
        }
    }

    /// <returns>Null while the database is unavailable.</returns>
    private async Task<IReadOnlyList<TableTopic>?> FindAsync(CancellationToken cancellation)
    {
        try
        {
            await using var connection = await database.OpenAsync(cancellation);
            var tables = filter.Choose(await database.Dialect.ListTablesAsync(connection, cancellation), out var missing);
            if (missing.Count > 0)
            {
                Report($"Waits for tables that {database.Where} does not have: {string.Join(", ", missing)}.");
            }
            else if (tables.Count == 0)
            {
                Report($"Waits for tables: none in {database.Where} fits the settings.");
            }
            else
            {
                Report(null);
            }

            return tables;
        }
        catch (Exception e) when (database.Dialect.IsTransient(e) && !cancellation.IsCancellationRequested)
        {
            Report($"Waits for {database.Where}: {Reasons.Of(e)}");
            return null;
        }
        catch (DbException e)
        {
            throw new ConnectException($"{database.Where} does not list its tables: {Reasons.Of(e)}", e);
        }
    }

    /// <summary>All reasons have one subject, so that the newest reason replaces the one before it.</summary>
    /// <param name="reason">What the connector waits for; null for nothing.</param>
    private void Report(string? reason)
    {
        _isWaiting = reason is not null;
        context.ReportFailure("database", reason);
    }
}
