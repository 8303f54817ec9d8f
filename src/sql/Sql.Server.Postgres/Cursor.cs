using Milena.Platform;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// An open query whose rows are computed on demand. Several statements, such as successive FETCHes, may read from it.
/// </summary>
/// <param name="ending">Cancels the query. The cursor owns and disposes this source.</param>
internal sealed class Cursor(
    IReadOnlyList<ResultColumn> columns,
    IAsyncEnumerable<object?[]> rows,
    PgContext context,
    CancellationTokenSource ending)
    : IAsyncDisposable
{
    private readonly IAsyncEnumerator<object?[]> _rows = rows.GetAsyncEnumerator(ending.Token);

    /// <summary>
    /// Retains the memory reservation for the plan and its values, which outlive the statement that opened the cursor.
    /// </summary>
    private readonly IDisposable? _memory = StatementBudget.Current?.Retain();

    /// <summary>
    /// The pending MoveNextAsync call. The task is kept at the end of the rows and after a failure, so that a failed
    /// cursor throws again instead of appearing exhausted.
    /// </summary>
    private Task<bool>? _moveNext;
    private bool _isClosed;
    private long _warnedTotal;
    private string? _sentWarning;

    public IReadOnlyList<ResultColumn> Columns => columns;

    public PgContext Context => context;

    /// <summary>Whether the query is a push query, whose rows are sent as they arrive.</summary>
    public bool IsPush { get; init; }

    /// <summary>Names the query's dialect; null if there is nothing to say, or it has been sent.</summary>
    public string? Notice { private get; set; }

    /// <summary>Whether it is a push query without a limit.</summary>
    public bool IsEndless { get; init; }

    /// <summary>Counts the records that the query skipped; null if the query reads no topic.</summary>
    public DropCounter? Dropped { get; init; }

    /// <summary>Rechecks the user's permission to read the query's topics; null if the query reads no topic.</summary>
    public ReadAccess? Access { get; init; }

    /// <returns>The warning about outdated rows and dropped records; null if there is nothing new.</returns>
    public string? TakeWarning()
    {
        var hasNewWarning = Access?.Warning is { } current && current != _sentWarning;
        _sentWarning = Access?.Warning;
        var hasNews = Dropped?.Total > _warnedTotal || hasNewWarning;
        if (Dropped is null || !hasNews)
        {
            return null;
        }

        Access?.Check();
        var report = Dropped.Report();
        _warnedTotal = report.Total;
        var warning = Access?.FormatWarnings(report) ?? report.ToString();
        // The protocol's strings end at the first zero byte.
        return warning.Replace('\0', ' ');
    }

    /// <summary>
    /// As <see cref="TakeWarning"/>, while the rows of a push query are sent. Further drops are left for the end of the
    /// statement, because each would cause a message.
    /// </summary>
    public string? TakeUrgentWarning()
    {
        var isFirstDrop = _warnedTotal == 0 && Dropped?.Total > 0;
        var isUrgent = isFirstDrop || Access?.Warning != _sentWarning;
        return IsPush && isUrgent ? TakeWarning() : null;
    }

    /// <summary>
    /// Starts computing the next row. Repeated calls return the same task until <see cref="Take"/> is called.
    /// </summary>
    /// <returns>False if there are no more rows.</returns>
    public Task<bool> HasNextAsync()
    {
        if (_isClosed)
        {
            throw SqlError.Of(States.UnknownCursor, "the cursor is closed");
        }

        _moveNext ??= _rows.MoveNextAsync().AsTask();
        return _moveNext;
    }

    /// <summary>Consumes the row that <see cref="HasNextAsync"/> computed.</summary>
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
            // Fail the cursor permanently. Clients discard the rows of a failed FETCH, so continuing would silently
            // skip those rows.
            _moveNext = Task.FromException<bool>(
                new SqlException("the cursor has run out of memory; declare it again", e) { State = e.State });
            throw;
        }

        _moveNext = null;
        return _rows.Current;
    }

    public void SendNotice(Output output)
    {
        if (Notice is { } notice)
        {
            output.Report("NOTICE", States.Success, notice);
            Notice = null;
        }
    }

    /// <summary>Cancels the query if the statement that is reading from the cursor is canceled.</summary>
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
