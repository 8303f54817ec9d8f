using System.Globalization;
using Milena.Platform;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Postgres.Dialects;
using Milena.Sql.Server.Postgres.Writes;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>Executes the statement of a portal.</summary>
/// <param name="closing">
/// Canceled when the connection closes. A commit observes only this token, not the statement's cancellation.
/// </param>
internal sealed class Execution(
    ClientSession session, StatementPlanner planner, Stream input, Output output, CancellationToken closing)
{
    /// <summary>FETCH ALL of an endless query returns after this many rows, even if more are ready.</summary>
    private const int MaxReadyRows = 10_000;

    /// <summary>
    /// Whether the statement is one of several in a Query message. Such statements share one implicit transaction.
    /// </summary>
    public bool IsInScript { get; init; }

    /// <param name="maxRows">The maximum number of rows to send, or 0 for no limit.</param>
    /// <returns>
    /// The tag for CommandComplete; empty for an empty statement; or null if the portal was suspended at the row limit.
    /// </returns>
    public async Task<string?> RunAsync(Portal portal, int maxRows, CancellationToken cancellation)
    {
        planner.CheckAccepted(portal.Statement);
        if (portal.Rows is { } rows)
        {
            return await SendPortalRowsAsync(portal, rows, maxRows, cancellation);
        }

        var canRunAgain = portal.Statement is Empty;
        if (portal.IsDone && !canRunAgain)
        {
            throw SqlError.Of(States.WrongState, "the portal has run already");
        }

        portal.IsDone = true;
        return portal.Statement switch
        {
            Empty => "",
            Nothing nothing => nothing.Tag,
            Modification modification => await ModifyRowsAsync(modification, portal.Arguments, cancellation),
            Truncate truncate => await TruncateAsync(truncate, cancellation),
            CopyFrom copy => await CopyFromClientAsync(copy, cancellation),
            Copy copy => await CopyToClientAsync(copy, portal.Arguments, cancellation),
            Fetch move => await MoveCursorAsync(move, cancellation),
            Declare declare => await DeclareCursorAsync(declare, portal.Arguments, cancellation),
            LockTables locks => await LockTablesAsync(locks, cancellation),
            ViewCommand command => await ChangeViewAsync(command, cancellation),
            Define define => await SubmitDefinitionAsync(define, cancellation),
            SetValues or ResetAll or DiscardAll or Begin or Finish or Savepoint or Release or RollbackTo or Close
                or Prepare or Deallocate => await ChangeSessionAsync(portal.Statement, cancellation),
            Pull or Push or Show or ExplainPlan or Execute =>
                throw new InvalidOperationException("The portal of a statement with rows has none."),
        };
    }

    private static string FormatTag(string name, long count) =>
        string.Create(CultureInfo.InvariantCulture, $"{name} {count}");

    /// <returns>The tag for CommandComplete; null if the portal is suspended.</returns>
    private async ValueTask<string?> SendPortalRowsAsync(
        Portal portal, Cursor rows, int maxRows, CancellationToken cancellation)
    {
        var requestedRows = maxRows > 0 ? maxRows : long.MaxValue;
        var limit = Math.Min(portal.Remaining, requestedRows);

        // 'D' is the message type DataRow.
        var write = RowMessages.CreateRowWriter(output, rows, portal.Formats, () => output.Begin('D'));
        var count = await SendRowsAsync(rows, limit, portal.Statement as Fetch, write, cancellation);
        portal.Remaining -= count;
        var isSuspended = count == limit && portal.Remaining > 0;
        if (isSuspended)
        {
            return null;
        }

        return portal.Statement switch
        {
            Modification modification => FormatTag(modification.Tag, count),
            Show => "SHOW",
            ExplainPlan => "EXPLAIN",
            Fetch => FormatTag("FETCH", count),
            _ => FormatTag("SELECT", count),
        };
    }

    private WriteContext CreateWriteContext(Arguments arguments, CancellationToken cancellation) =>
        planner.CreateWriteContext(planner.CreateContext(arguments.Create(), cancellation));

    private async ValueTask<string> ModifyRowsAsync(
        Modification statement, Arguments arguments, CancellationToken cancellation)
    {
        var count = await new ModificationRunner(CreateWriteContext(arguments, cancellation), statement).RunAsync();
        return FormatTag(statement.Tag, count);
    }

    private async ValueTask<string> TruncateAsync(Truncate truncate, CancellationToken cancellation)
    {
        await Truncation.RunAsync(CreateWriteContext(Arguments.None, cancellation), truncate);
        return "TRUNCATE TABLE";
    }

    private async ValueTask<string> CopyFromClientAsync(CopyFrom copy, CancellationToken cancellation)
    {
        var context = CreateWriteContext(Arguments.None, cancellation);
        return FormatTag("COPY", await new CopyIn(context, copy, input, output, closing).RunAsync());
    }

    private async ValueTask<string> MoveCursorAsync(Fetch move, CancellationToken cancellation)
    {
        var cursor = planner.GetCursor(move.Name);
        var count = await SendRowsAsync(cursor, move.Count ?? long.MaxValue, move, write: _ => { }, cancellation);
        return FormatTag("MOVE", count);
    }

    /// <param name="fetch">The FETCH or MOVE being executed; null for any other statement.</param>
    private async Task<long> SendRowsAsync(
        Cursor rows, long maxRows, Fetch? fetch, Action<object?[]> write, CancellationToken cancellation)
    {
        // The cursor may hold a row that was computed before the user's permission was revoked.
        rows.Access?.Check();
        rows.SendNotice(output);
        using var ending = rows.EndWith(cancellation);
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (rows.IsPush && fetch?.Timeout is { } timeout)
        {
            timeoutSource.CancelAfter(timeout);
        }

        // FETCH ALL on an endless query would never return, so it waits for one row and then takes only the rows that
        // are ready.
        var takesOnlyReadyRows = rows.IsEndless && fetch is { Count: null, Timeout: null };
        using var budget = StatementBudget.Begin(cancellation);
        var encoding = new RowEncoding(rows.Columns.Select(column => column.Type));
        var count = 0L;
        for (; count < maxRows; count++)
        {
            var next = rows.HasNextAsync();
            var mayWaitForRow = !takesOnlyReadyRows || count == 0;
            ReportUrgentWarning(rows);
            while (rows.IsPush && !next.IsCompleted && mayWaitForRow && !timeoutSource.IsCancellationRequested)
            {
                await output.FlushAsync();
                await ((Task)next).WaitAsync(Api.DropWarnings.Interval, timeoutSource.Token)
                    .ConfigureAwait(ServiceThreads.SuppressThrowing);
                ReportUrgentWarning(rows);
            }

            cancellation.ThrowIfCancellationRequested();
            var hasStoppedWaiting = takesOnlyReadyRows || timeoutSource.IsCancellationRequested;
            var hasEnough = hasStoppedWaiting && count >= MaxReadyRows;
            var endsPushBatch = rows.IsPush && (!next.IsCompleted || hasEnough);
            if (endsPushBatch || !await next)
            {
                break;
            }

            write(rows.Take(encoding));
            if (output.IsFull)
            {
                await output.FlushAsync();
            }
        }

        if (rows.TakeWarning() is { } warning)
        {
            output.Report("WARNING", States.Warning, warning);
        }

        return count;
    }

    private void ReportUrgentWarning(Cursor rows)
    {
        if (rows.TakeUrgentWarning() is { } warning)
        {
            output.Report("WARNING", States.Warning, warning);
        }
    }

    private async Task<string> CopyToClientAsync(Copy copy, Arguments arguments, CancellationToken cancellation)
    {
        await using var rows = await planner.OpenAsync(copy.Query, arguments, cancellation);
        var (write, end) = copy.Format.Begin(output, rows);
        var count = await SendRowsAsync(rows, long.MaxValue, fetch: null, write, cancellation);
        end();
        return FormatTag("COPY", count);
    }

    private async Task<string> LockTablesAsync(LockTables locks, CancellationToken cancellation)
    {
        if (!IsInScript)
        {
            RequireTransactionBlock("LOCK TABLE");
        }

        // Nothing is locked. Preparing a query on each table only validates the table.
        foreach (var table in locks.Tables)
        {
            await planner.PrepareAsync(table with { Sql = locks.Sql }, [], length: 0, cancellation);
        }

        return "LOCK TABLE";
    }

    private async Task<string> DeclareCursorAsync(Declare declare, Arguments arguments, CancellationToken cancellation)
    {
        if (!declare.IsHeld && !IsInScript)
        {
            RequireTransactionBlock("DECLARE CURSOR");
        }

        var query = declare.Query with { Sql = declare.Sql };
        await session.AddPortalAsync(declare.Name, async () =>
        {
            var cursor = await planner.OpenAsync(query, arguments, cancellation, declare.IsHeld);
            IReadOnlyList<ushort> formats = declare.IsBinary ? [Portal.BinaryFormat] : [];
            return new Portal(query, arguments, cursor, formats) { IsHeld = declare.IsHeld };
        });
        return "DECLARE CURSOR";
    }

    private async Task<string> SubmitDefinitionAsync(Define define, CancellationToken cancellation)
    {
        session.CheckWritable(define.Tag);
        var definition = new DefinitionDialect(session).Choose(define.Text);
        if (definition.Statement is not Milena.Sql.Parsing.CreateView { IsPostgresTable: true })
        {
            // ksqlDB's statements take effect immediately, and cannot be rolled back.
            RejectInTransactionBlock($"{define.Tag} in ksqlDB's dialect");
        }

        if (CommandId.Of(definition.Statement) is null)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"{define.Tag} is not supported here. Use 'milena sql'.");
        }

        await session.WriteRowsAsync(closing);
        await new DefinitionCommand(session, output, cancellation).RunAsync(definition);
        return define.Tag;
    }

    private async Task<string> ChangeViewAsync(ViewCommand command, CancellationToken cancellation)
    {
        if (command.Statement is not Milena.Sql.Parsing.RefreshView)
        {
            session.CheckWritable(command.Tag);
        }

        await session.WriteRowsAsync(closing);
        await new ViewCommands(session).SubmitAsync(command.Statement, output, cancellation);
        return command.Tag;
    }

    private async Task<string> ChangeSessionAsync(PgStatement statement, CancellationToken cancellation)
    {
        switch (statement)
        {
            case SetValues set:
                ChangeSettings(set);
                return set.Tag;
            case ResetAll:
                session.Settings = session.Settings.Reset();
                return "RESET";
            case DiscardAll:
                RejectInTransactionBlock("DISCARD ALL");
                session.Settings = session.Settings.Reset();
                session.Deallocate(null);
                await session.ClosePortalAsync(null);
                return "DISCARD ALL";
            case Begin begin:
                WarnIf(
                    session.IsInBlock, States.InTransaction, "BEGIN does nothing here: a transaction is open already");
                session.IsInBlock = true;
                return await ChangeSessionAsync(begin.Modes, cancellation);
            case Finish finish:
                return await FinishTransactionAsync(finish);
            case Savepoint savepoint:
                RequireTransactionBlock("SAVEPOINT");
                session.CreateSavepoint(savepoint.Name);
                return "SAVEPOINT";
            case Release release:
                RequireTransactionBlock("RELEASE SAVEPOINT");
                session.ReleaseSavepoint(release.Name);
                return "RELEASE";
            case RollbackTo rollback:
                RequireTransactionBlock("ROLLBACK TO SAVEPOINT");
                await session.RollBackToSavepointAsync(rollback.Name);
                return "ROLLBACK";
            case Close { Name: null }:
                await session.ClosePortalAsync(null);
                return "CLOSE CURSOR ALL";
            case Close close:
                // Throws if the cursor does not exist.
                session.GetPortal(close.Name);
                await session.ClosePortalAsync(close.Name);
                return "CLOSE CURSOR";
            case Prepare prepare:
                var target = prepare.Statement with { Sql = prepare.Sql };
                session.AddPreparedStatement(
                    prepare.Name, await planner.PrepareAsync(target, prepare.Types, prepare.Length, cancellation));
                return "PREPARE";
            case Deallocate { Name: null }:
                session.Deallocate(null);
                return "DEALLOCATE ALL";
            case Deallocate deallocate:
                // Throws if the prepared statement does not exist.
                session.GetPreparedStatement(deallocate.Name);
                session.Deallocate(deallocate.Name);
                return "DEALLOCATE";
            default:
                throw new System.Diagnostics.UnreachableException($"{statement.GetType().Name} has rows.");
        }
    }

    private void ChangeSettings(SetValues set)
    {
        foreach (var (name, value) in set.Values)
        {
            session.Change(name, value, set.IsLocal);
            if (value is not null && SessionSettings.FindNameWarning(name) is { } warning)
            {
                output.Report("WARNING", States.Warning, warning);
            }
        }
    }

    private async ValueTask<string> FinishTransactionAsync(Finish finish)
    {
        if (finish.Chains)
        {
            RequireTransactionBlock("AND CHAIN");
        }

        WarnIf(!session.IsInBlock, States.NoTransaction, "no transaction is open, so there is none to end");
        var commits = finish.Commits && !session.HasFailed;
        if (finish.Chains)
        {
            await session.ChainTransactionAsync(commits, closing);
        }
        else
        {
            await session.EndTransactionAsync(commits, closing);
        }

        return commits ? "COMMIT" : "ROLLBACK";
    }

    private void WarnIf(bool condition, string state, string message)
    {
        if (condition)
        {
            output.Report("WARNING", state, message);
        }
    }

    private void RequireTransactionBlock(string command)
    {
        if (!session.IsInBlock)
        {
            throw SqlError.Of(States.NoTransaction, $"{command} needs an open transaction; run BEGIN first");
        }
    }

    private void RejectInTransactionBlock(string command)
    {
        if (session.IsInBlock)
        {
            throw SqlError.Of(
                States.InTransaction,
                $"{command} is not possible while a transaction is open; run COMMIT or ROLLBACK first");
        }
    }
}
