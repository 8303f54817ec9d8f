namespace Milena.Connectors.MySql;

/// <summary>
/// Synchronizes incremental snapshot queries with the change stream. It tracks the stream's position, and checks that a
/// chunk query can see every change up to that position.
/// </summary>
/// <remarks>
/// MySQL and MariaDB may both stream a commit before it is visible to queries. This class writes nothing to the
/// database.
/// </remarks>
internal sealed class Watermarks(ServerState state, MySqlSettings settings, Position from)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();

    /// <summary>
    /// The key of each table's last changed row. Recorded only if locking that row is the only way to tell whether its
    /// transaction has ended.
    /// </summary>
    private readonly Dictionary<TableName, string?[]> _lastKeys = [];

    /// <summary>
    /// How far the server has sent its binlog. Unlike <see cref="Position"/>, this also advances over events between
    /// transactions.
    /// </summary>
    private BinlogPosition? _receivedUpTo = from.LogOf == state.Identity ? from.Point : null;

    /// <summary>The end of the last transaction.</summary>
    private BinlogPosition? _lastCommitEnd = from.LogOf == state.Identity ? from.Point : null;

    public Position Position { get; private set; } = from;

    /// <summary>Records the stream's progress. Call this after each event that leaves no transaction open.</summary>
    public void Advance(BinlogPosition sent, Position position, bool isCommit)
    {
        Position = position;
        if (isCommit)
        {
            _lastCommitEnd = sent;
        }

        lock (_lock)
        {
            if (_receivedUpTo is not { } earlier || !sent.IsBefore(earlier))
            {
                _receivedUpTo = sent;
            }
        }
    }

    /// <param name="isXa">
    /// Whether the change is part of an XA commit. MariaDB reports a snapshot's binlog position, but an XA commit
    /// before that position may still be invisible.
    /// </param>
    public void TrackChange(CapturedTable table, string?[] values, bool isXa)
    {
        var needsRowLock = state.IsMariaDb ? isXa : Position.Gtids is null;
        if (needsRowLock)
        {
            _lastKeys[new TableName(table.SchemaName, table.Name)] = table.KeyValuesOf(values);
        }
    }

    /// <summary>
    /// Forgets the last keys of the affected tables: DDL waits for all transactions on a table, and may change its key.
    /// </summary>
    public void OnDefinition(Statement statement)
    {
        foreach (var name in _lastKeys.Keys.Where(statement.Touches).ToList())
        {
            _lastKeys.Remove(name);
        }
    }

    public bool HasReached(BinlogPosition point)
    {
        lock (_lock)
        {
            return _receivedUpTo is { } sent && !sent.IsBefore(point);
        }
    }

    /// <summary>Waits until the stream reaches the point. The stream's own thread must not call this.</summary>
    public async Task WaitForAsync(BinlogPosition point, CancellationToken cancellation)
    {
        while (!HasReached(point))
        {
            await Task.Delay(PollInterval, cancellation);
        }
    }

    /// <summary>Starts a transaction that sees all changes of a table that were delivered.</summary>
    /// <exception cref="SnapshotDelayedException">Queries do not see all delivered changes yet.</exception>
    public async Task BeginAsync(Session session, TableName table, CancellationToken cancellation)
    {
        await WaitForLastChangeAsync(session, table, cancellation);
        var isVisible = state.IsMariaDb
            || await state.FindGapAsync(session, Position with { LogOf = null }, cancellation) is null;
        await session.QueryAsync(TableRows.BeginSnapshotSql, cancellation);
        if (state.IsMariaDb && _lastCommitEnd is { } end)
        {
            var snapshot = await state.FindSnapshotAsync(session, cancellation);
            isVisible = !snapshot.Point.IsBefore(end);
        }

        if (!isVisible)
        {
            throw new SnapshotDelayedException("the server has sent a transaction that queries do not see yet");
        }
    }

    /// <summary>
    /// Waits for the last change's transaction by briefly locking its row. No other lock is held, so this cannot
    /// deadlock.
    /// </summary>
    private async Task WaitForLastChangeAsync(Session session, TableName name, CancellationToken cancellation)
    {
        if (!_lastKeys.TryGetValue(name, out var lastKey))
        {
            return;
        }

        var table = await new TableCatalog(session, settings, state.IsMariaDb).DescribeAsync(name, cancellation);
        if (table is not null && KeyOrder.ForTable(table)?.BuildEqualityCondition(lastKey) is { } condition)
        {
            await session.QueryAsync($"SELECT 1 FROM {name.Quoted} WHERE {condition} LOCK IN SHARE MODE", cancellation);
        }

        _lastKeys.Remove(name);
    }
}
