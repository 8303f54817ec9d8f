using System.Globalization;
using Milena.Model;
using Milena.Sql.Server.Commands;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>Carries out the statement of a portal.</summary>
/// <param name="closing">Fires when the connection ends. Only that interrupts a commit.</param>
internal sealed class Execution(ClientSession session, StatementPlanner planner, Output output, CancellationToken closing)
{
    /// <summary>FETCH ALL of an endless query returns after this many rows, even if more are ready.</summary>
    private const int MaxReadyRows = 10_000;

    /// <summary>Whether the statement came with others in one Query message, which is one transaction.</summary>
    public bool IsInScript { get; init; }

    /// <param name="maxRows">0 for all.</param>
    /// <returns>The tag for CommandComplete. Empty for an empty statement, and null if the portal is suspended after its rows.</returns>
    public async Task<string?> RunAsync(Portal portal, int maxRows, CancellationToken cancellation)
    {
        planner.CheckAccepted(portal.Statement);
        if (portal.Rows is { } rows)
        {
            var max = Math.Min(portal.Remaining, maxRows > 0 ? maxRows : long.MaxValue);
            var write = RowMessages.Rows(output, rows, portal.Formats, () => output.Begin('D'));
            var count = await SendAsync(rows, max, portal.Statement as Fetch, write, cancellation);
            portal.Remaining -= count;
            return count == max && portal.Remaining > 0 ? null
                : portal.Statement is Returning ? Tag("INSERT 0", count)
                : portal.Statement is Show ? "SHOW"
                : portal.Statement is ExplainPlan ? "EXPLAIN"
                : Tag(portal.Statement is Fetch ? "FETCH" : "SELECT", count);
        }

        portal.IsDone = !portal.IsDone || portal.Statement is Empty ? true : throw SqlError.Of(States.WrongState, "the portal has run already");
        return portal.Statement switch
        {
            Empty => "",
            Nothing nothing => nothing.Tag,
            Insert insert => Tag("INSERT 0", await new Insertion(session, planner, insert).RunAsync(portal.Arguments, cancellation)),
            Copy copy => await CopyAsync(copy, portal.Arguments, cancellation),
            Fetch move => Tag(
                "MOVE", await SendAsync(planner.CursorOf(move.Name), move.Count ?? long.MaxValue, move, _ => { }, cancellation)),
            Declare declare => await DeclareAsync(declare, portal.Arguments, cancellation),
            LockTables locks => await LockAsync(locks, cancellation),
            ViewCommand command => await ChangeViewAsync(command, cancellation),
            Define define => await DefineAsync(define, cancellation),
            var other => await ChangeSessionAsync(other, cancellation),
        };
    }

    private static string Tag(string name, long count) => string.Create(CultureInfo.InvariantCulture, $"{name} {count}");

    /// <param name="fetch">Null for any other statement.</param>
    private async Task<long> SendAsync(Cursor rows, long max, Fetch? fetch, Action<object?[]> write, CancellationToken cancellation)
    {
        // The cursor may hold a row that was computed before its user lost the right.
        rows.Access?.Check();
        using var ending = rows.EndWith(cancellation);
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (rows.IsPush && fetch?.Timeout is { } timeout)
        {
            timeoutSource.CancelAfter(timeout);
        }

        var takesReady = rows.IsEndless && fetch is { Count: null, Timeout: null };
        using var budget = StatementBudget.Begin(cancellation);
        var encoding = new RowEncoding(rows.Columns.Select(column => column.Type));
        var count = 0L;
        for (; count < max; count++)
        {
            var next = rows.HasNextAsync();
            if (rows.IsPush && !next.IsCompleted && !(takesReady && count > 0))
            {
                await output.FlushAsync();
                await ((Task)next).WaitAsync(timeoutSource.Token).ConfigureAwait(ServiceThreads.SuppressThrowing);
            }

            cancellation.ThrowIfCancellationRequested();
            var hasEnough = (takesReady || timeoutSource.IsCancellationRequested) && count >= MaxReadyRows;
            if ((rows.IsPush && (!next.IsCompleted || hasEnough)) || !await next)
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

    private async Task<string> CopyAsync(Copy copy, Arguments arguments, CancellationToken cancellation)
    {
        await using var rows = await planner.OpenAsync(copy.Query, arguments, cancellation);
        var (write, end) = copy.Format.Begin(output, rows);
        var count = await SendAsync(rows, long.MaxValue, fetch: null, write, cancellation);
        end();
        return Tag("COPY", count);
    }

    private async Task<string> LockAsync(LockTables locks, CancellationToken cancellation)
    {
        if (!IsInScript)
        {
            RequireBlock("LOCK TABLE");
        }

        foreach (var table in locks.Tables)
        {
            await planner.PrepareAsync(table with { Sql = locks.Sql }, [], length: 0, cancellation);
        }

        return "LOCK TABLE";
    }

    private async Task<string> DeclareAsync(Declare declare, Arguments arguments, CancellationToken cancellation)
    {
        if (!declare.IsHeld && !IsInScript)
        {
            RequireBlock("DECLARE CURSOR");
        }

        var query = declare.Query with { Sql = declare.Sql };
        await session.AddAsync(declare.Name, async () =>
            new Portal(query, arguments, await planner.OpenAsync(query, arguments, cancellation), declare.IsBinary ? [1] : [])
            {
                IsHeld = declare.IsHeld,
            });
        return "DECLARE CURSOR";
    }

    private async Task<string> DefineAsync(Define define, CancellationToken cancellation)
    {
        // It takes effect at once, and no rollback could undo it.
        RejectBlock(define.Tag);
        session.CheckWritable(define.Tag);
        if (session.Node.Engine.Parse(define.Text) is not [var only] || CommandId.Of(only) is null)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"{define.Tag} is not supported here. Use 'milena sql'.");
        }

        var statement = only;
        await session.WriteRowsAsync(closing);
        await new ViewCommands(session).SubmitAsync(statement, output, cancellation);
        return define.Tag;
    }

    private async Task<string> ChangeViewAsync(ViewCommand command, CancellationToken cancellation)
    {
        if (command.Statement is not Milena.Sql.Parsing.RefreshView)
        {
            RejectBlock(command.Tag);
            session.CheckWritable(command.Tag);
        }

        await (session.IsInBlock ? Task.CompletedTask : session.WriteRowsAsync(closing));
        await new ViewCommands(session).SubmitAsync(command.Statement, output, cancellation);
        return command.Tag;
    }

    private async Task<string> ChangeSessionAsync(PgStatement statement, CancellationToken cancellation)
    {
        switch (statement)
        {
            case SetValues set:
                foreach (var (name, value) in set.Values)
                {
                    session.Change(name, value, set.IsLocal);
                    if (value is not null && SessionSettings.Check(name) is { } warning)
                    {
                        output.Report("WARNING", States.Warning, warning);
                    }
                }

                return set.Tag;
            case ResetAll:
                session.Settings = session.Settings.Reset();
                return "RESET";
            case DiscardAll:
                RejectBlock("DISCARD ALL");
                session.Settings = session.Settings.Reset();
                session.Deallocate(null);
                await session.CloseAsync(null);
                return "DISCARD ALL";
            case Begin begin:
                Warn(session.IsInBlock, States.InTransaction, "BEGIN does nothing here: a transaction is open already");
                session.IsInBlock = true;
                return await ChangeSessionAsync(begin.Modes, cancellation);
            case Finish finish:
                if (finish.Chains)
                {
                    RequireBlock("AND CHAIN");
                }

                Warn(!session.IsInBlock, States.NoTransaction, "no transaction is open, so there is none to end");
                var commits = finish.Commits && !session.HasFailed;
                await (finish.Chains ? session.ChainAsync(commits, closing) : session.FinishAsync(commits, closing));
                return commits ? "COMMIT" : "ROLLBACK";
            case Savepoint savepoint:
                RequireBlock("SAVEPOINT");
                session.Save(savepoint.Name);
                return "SAVEPOINT";
            case Release release:
                RequireBlock("RELEASE SAVEPOINT");
                session.Leave(release.Name, rollsBack: false);
                return "RELEASE";
            case RollbackTo rollback:
                RequireBlock("ROLLBACK TO SAVEPOINT");
                session.Leave(rollback.Name, rollsBack: true);
                return "ROLLBACK";
            case Close close:
                _ = close.Name is null ? null : session.PortalOf(close.Name);
                await session.CloseAsync(close.Name);
                return close.Name is null ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
            case Prepare prepare:
                var target = prepare.Statement with { Sql = prepare.Sql };
                session.Add(prepare.Name, await planner.PrepareAsync(target, prepare.Types, prepare.Length, cancellation));
                return "PREPARE";
            case Deallocate deallocate:
                _ = deallocate.Name is null ? null : session.StatementOf(deallocate.Name);
                session.Deallocate(deallocate.Name);
                return deallocate.Name is null ? "DEALLOCATE ALL" : "DEALLOCATE";
            default:
                throw new System.Diagnostics.UnreachableException($"{statement.GetType().Name} has rows.");
        }
    }

    private void Warn(bool condition, string state, string message)
    {
        if (condition)
        {
            output.Report("WARNING", state, message);
        }
    }

    private void RequireBlock(string what)
    {
        if (!session.IsInBlock)
        {
            throw SqlError.Of(States.NoTransaction, $"{what} needs an open transaction; run BEGIN first");
        }
    }

    private void RejectBlock(string what)
    {
        if (session.IsInBlock)
        {
            throw SqlError.Of(States.InTransaction, $"{what} is not possible while a transaction is open; run COMMIT or ROLLBACK first");
        }
    }
}
