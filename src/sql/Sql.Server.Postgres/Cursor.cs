using Milena.Platform;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>The rows of a query, which one statement or several read. They are computed as they are read.</summary>
/// <param name="ending">Ends the query. The cursor disposes it.</param>
internal sealed class Cursor(
    IReadOnlyList<ResultColumn> columns,
    IAsyncEnumerable<object?[]> rows,
    PgContext context,
    CancellationTokenSource ending)
    : IAsyncDisposable
{
    private readonly IAsyncEnumerator<object?[]> _rows = rows.GetAsyncEnumerator(ending.Token);

    /// <summary>The plan and its values outlive the statement that opens the cursor.</summary>
    private readonly IDisposable? _memory = StatementBudget.Current?.Retain();

    /// <summary>
    /// The pending move to the next row. It is kept after the last row and after a failure, so that a failed cursor
    /// does not look complete.
    /// </summary>
    private Task<bool>? _moveNext;
    private bool _isClosed;
    private long _warnedTotal;

    public IReadOnlyList<ResultColumn> Columns => columns;

    public PgContext Context => context;

    /// <summary>Whether it is a push query, whose rows are sent as they come.</summary>
    public bool IsPush { get; init; }

    /// <summary>Whether it is a push query without a limit.</summary>
    public bool IsEndless { get; init; }

    /// <summary>The records that the query has left out; null if it reads none.</summary>
    public DropCounter? Dropped { get; init; }

    /// <summary>The user's right to the topics of the query; null if it reads none.</summary>
    public ReadAccess? Access { get; init; }

    /// <returns>The warning about dropped records; null if none was dropped since the last call.</returns>
    public string? TakeWarning()
    {
        if (Dropped is null || Dropped.Total == _warnedTotal)
        {
            return null;
        }

        Access?.Check();
        var report = Dropped.Report();
        _warnedTotal = report.Total;
        // The protocol's strings end at the first zero byte.
        return report.ToString().Replace('\0', ' ');
    }

    /// <summary>Begins to compute the next row, unless that has begun.</summary>
    /// <returns>False at the end.</returns>
    public Task<bool> HasNextAsync()
    {
        if (_isClosed)
        {
            throw SqlError.Of(States.UnknownCursor, "the cursor is closed");
        }

        _moveNext ??= _rows.MoveNextAsync().AsTask();
        return _moveNext;
    }

    /// <summary>The row that <see cref="HasNextAsync"/> has found.</summary>
    /// <param name="encoding">Reserves the memory for sending the row; null if it is not sent.</param>
    public object?[] Take(RowEncoding? encoding = null)
    {
        ending.Token.ThrowIfCancellationRequested();
        try
        {
            encoding?.Reserve(_rows.Current);
        }
        catch (SqlException e)
        {
            // Clients discard the rows of a failed FETCH, so the next one would leave a gap.
            _moveNext = Task.FromException<bool>(
                new SqlException("the cursor has run out of memory; declare it again", e) { State = e.State });
            throw;
        }

        _moveNext = null;
        return _rows.Current;
    }

    /// <summary>Ends the query if a statement is cancelled while it reads.</summary>
    public CancellationTokenRegistration EndWith(CancellationToken statement) => statement.Register(ending.Cancel);

    public async ValueTask DisposeAsync()
    {
        using var memory = _memory;
        _isClosed = true;
        await ending.CancelAsync();
        // The enumerator can be disposed only when no row is being computed.
        if (_moveNext is Task moveNext)
        {
            await moveNext.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _rows.DisposeAsync();
        ending.Dispose();
    }
}
