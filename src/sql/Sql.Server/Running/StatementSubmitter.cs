using System.Text;
using Milena.Client;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Recovery;

namespace Milena.Sql.Server.Running;

/// <summary>Runs the statements of this node's clients that change the catalog, one at a time.</summary>
internal sealed class StatementSubmitter(
    MilenaClient client,
    Engine engine,
    ClusterHost host,
    SharedCatalog catalog,
    ChangePreparer preparer,
    CommandLog commands,
    TopicDeletions deletions,
    ResultStatus results,
    SqlOptions options)
{
    private readonly SemaphoreSlim _submitLock = new(1, 1);

    /// <summary>
    /// Validates a statement, writes it to the command topic, and waits until this node has applied it.
    /// </summary>
    /// <param name="settings">The settings that the client sent with the statement.</param>
    /// <exception cref="RejectedException">The user is not authorized to run the statement.</exception>
    /// <exception cref="SqlException">The statement is invalid. It is not written.</exception>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Outcome> SubmitAsync(
        Statement statement,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        if (statement is RefreshView refresh)
        {
            return await RefreshAsync(refresh, rights, cancellation);
        }

        if (options.QueriesFile is { } file)
        {
            throw new SqlException(
                $"This server runs the statements of {file}, and takes no others that change streams, tables or queries.");
        }

        commands.ThrowIfStatementsAreLost();
        var id = CommandId.Of(statement) ?? throw CreateUnsupportedError(statement);
        // Check the size before a topic is created for the statement.
        RecordSize.Check("statement", Encoding.UTF8.GetByteCount(statement.Text));
        var queriesStopped = Task.CompletedTask;
        await _submitLock.WaitAsync(cancellation);
        try
        {
            var before = engine.Catalog;
            if (await preparer.PrepareAsync(statement, before, settings, rights, cancellation) is not { } change)
            {
                return new Outcome(id, -1, Outcome.Success, Messages.DescribeNoChange(statement, before));
            }

            var text = change is AddQuery { View: not null } view ? Command.PlaceholderFor(view.Sink) : statement.Text;
            var earlierStopTasks = host.StopTasks;
            var number = await commands.WriteStatementAsync(id, text, settings, change);
            // The statement is written, so the topic must be deleted even if the client stops waiting.
            var deleting = deletions.StartAfterDrop(change, before, number);
            if (!await commands.HasAppliedAsync(number, cancellation))
            {
                return new Outcome(id, number, Outcome.Queued, "Statement written to command topic")
                {
                    Warning = catalog.HeldStatement is { } held ? $"On this node, {held}." : null,
                };
            }

            queriesStopped = Task.WhenAll(host.StopTasks.Except(earlierStopTasks));
            await deleting.WaitAsync(cancellation);
            var outcome = commands.GetOutcome(number);
            var warning = await TableRetention.AddWarningsAsync(
                Messages.FindWarning(change, before), client.Admin, change, cancellation);
            return outcome with { Warning = warning is null ? null : rights.Conceal(warning, before) };
        }
        catch (SqlException e) when (statement is DropSource)
        {
            // The error lists the source's dependents. Hide those that this user may not see.
            throw new SqlException(rights.Conceal(e.Message, engine.Catalog), e) { State = e.State };
        }
        finally
        {
            _submitLock.Release();
            await WaitUntilStoppedAsync(queriesStopped, cancellation);
        }
    }

    /// <summary>Writes edits as one statement, and waits until this node has applied it.</summary>
    /// <param name="prepare">Lists the edits, while no other statement of this node runs. It may create topics.</param>
    /// <exception cref="RejectedException">The user is not authorized to make the edits.</exception>
    /// <exception cref="SqlException">The catalog does not allow them. None is applied.</exception>
    public async Task EditAsync(
        Func<Catalog, IStreamHost, IReadOnlyList<CatalogEdit>> prepare,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        if (options.QueriesFile is { } file)
        {
            throw new SqlException($"This server runs the statements of {file}, and takes no other definitions.");
        }

        Task<Outcome> applying;
        Task queriesStopped;
        await _submitLock.WaitAsync(cancellation);
        try
        {
            commands.ThrowIfStatementsAreLost();
            var before = engine.Catalog;
            var change = await ServiceThreads.Run(() => preparer.PrepareEdits(prepare, before, rights), cancellation);
            if (change.Edits.Count == 0)
            {
                return;
            }

            var earlierStopTasks = host.StopTasks;
            var number = await commands.WriteEditsAsync(change);
            applying = deletions.StartAfterEdits(change, before, number);
            await ((Task)applying).WaitAsync(options.ResponseTimeout, cancellation)
                .ConfigureAwait(ServiceThreads.SuppressThrowing);
            queriesStopped = Task.WhenAll(host.StopTasks.Except(earlierStopTasks));
        }
        finally
        {
            _submitLock.Release();
        }

        // PostgreSQL's protocol cannot report a statement as queued.
        var outcome = await applying.WaitAsync(cancellation);
        if (outcome.Status == Outcome.Error)
        {
            throw SqlError.Of(SqlError.SerializationFailure, rights.Conceal(outcome.Message, engine.Catalog));
        }

        await WaitUntilStoppedAsync(queriesStopped, cancellation);
    }

    private static SqlException CreateUnsupportedError(Statement statement)
    {
        if (statement is AssertValues or AssertSource)
        {
            return new SqlException(
                "ASSERT VALUES, NULL VALUES, STREAM and TABLE belong to tests, which 'milena sql test' runs, and not to a server.");
        }

        return new SqlException($"{statement.GetType().Name} is not supported yet.");
    }

    private async Task<Outcome> RefreshAsync(
        RefreshView refresh, UserPermissions rights, CancellationToken cancellation)
    {
        rights.Check(refresh, engine.Catalog, engine.Settings);
        await new ViewRefresh(client, engine, host).WaitAsync(refresh.Name, cancellation);
        return new Outcome($"table/`{refresh.Name}`/refresh", -1, Outcome.Success, $"{refresh.Name} is up to date.")
        {
            Warning = await results.CheckRefreshedAsync(refresh.Name, rights, cancellation),
        };
    }

    /// <summary>Keeps the queries that a statement has stopped from processing what its client writes next.</summary>
    /// <remarks>A timeout is ignored, because the statement has already been applied.</remarks>
    private async Task WaitUntilStoppedAsync(Task queriesStopped, CancellationToken cancellation) =>
        await queriesStopped.WaitAsync(options.ResponseTimeout, cancellation)
            .ConfigureAwait(ServiceThreads.SuppressThrowing);
}
