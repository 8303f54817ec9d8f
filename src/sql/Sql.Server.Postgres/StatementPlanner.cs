using Milena.Platform;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Postgres.Catalogs;
using Milena.Sql.Server.Postgres.Dialects;
using Milena.Sql.Server.Postgres.Writes;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// Prepares, describes and binds statements, and opens their cursors, with the permissions of the session's user.
/// </summary>
internal sealed class StatementPlanner(ClientSession session, TopicSampler sampler)
{
    public PgContext CreateContext(PgParameters? parameters, CancellationToken cancellation)
    {
        var engine = session.Node.Engine;
        var topics = new UserTopics(sampler, session.Rights, engine.Settings, cancellation) { Node = session.Node };
        var catalog = new PgCatalog(session.Rights.FilterVisible(session.Draft.Catalog), session, topics);
        return new PgContext(session, catalog, parameters) { Cancellation = cancellation };
    }

    /// <exception cref="SqlException">
    /// The transaction has failed, and the statement neither ends it nor rolls back to a savepoint.
    /// </exception>
    public void CheckAccepted(PgStatement statement)
    {
        if (session.HasFailed && statement is not (Finish or RollbackTo or Empty))
        {
            throw SqlError.Of(
                States.FailedTransaction,
                "an earlier statement of this transaction failed; run ROLLBACK before any other statement");
        }
    }

    public Cursor GetCursor(string name) =>
        session.GetPortal(name).Rows ?? throw SqlError.Of(States.WrongState, $"portal \"{name}\" has no rows");

    /// <param name="types">The types that the client has given its parameters.</param>
    /// <param name="length">The length of the statement's text.</param>
    public async Task<Prepared> PrepareAsync(
        PgStatement statement, IReadOnlyList<SqlType?> types, int length, CancellationToken cancellation)
    {
        CheckAccepted(statement);
        session.Query = statement.Sql;
        // Use a temporary budget, because the plan is discarded once the statement has been described.
        using var budget = StatementBudget.Begin(cancellation);
        var context = CreateContext(new PgParameters(types), cancellation);
        var columns = await DescribeAsync(statement, context);
        return new Prepared(statement, context.Parameters.Types, columns, length);
    }

    /// <param name="formats">
    /// The result formats. Null in the simple protocol, which uses text except when fetching from a BINARY cursor.
    /// </param>
    public async Task<Portal> BindAsync(
        PgStatement statement, Arguments arguments, IReadOnlyList<ushort>? formats, CancellationToken cancellation)
    {
        CheckAccepted(statement);
        session.Query = statement.Sql;
        if (statement is Execute execute)
        {
            var prepared = GetPreparedStatement(execute);
            var values = CompileArguments(execute, CreateContext(arguments.Create(), cancellation))
                .Select(value => value.Evaluate([]));
            arguments = new Arguments(prepared.Types, [.. values]);
            statement = prepared.Statement;
        }

        return statement switch
        {
            Fetch { Skips: false } fetch =>
                new Portal(fetch, arguments, GetCursor(fetch.Name), formats ?? session.GetPortal(fetch.Name).Formats),
            Modification { Returned.Count: > 0 } or Pull or Push or Show or ExplainPlan =>
                new Portal(statement, arguments, await OpenAsync(statement, arguments, cancellation), formats ?? []),
            _ => new Portal(statement, arguments, rows: null, []),
        };
    }

    /// <summary>
    /// Plans a query and opens a cursor on it. <paramref name="cancellation"/> applies only until this method returns,
    /// because later statements may read the rows.
    /// </summary>
    /// <param name="isHeld">Whether the cursor outlasts the transaction, and with it the uncommitted rows.</param>
    public async Task<Cursor> OpenAsync(
        PgStatement query, Arguments arguments, CancellationToken cancellation, bool isHeld = false)
    {
        if (query is Pull pull)
        {
            await session.EnsureSnapshotAsync(readsRows: pull.Select.Relations.Count > 0, cancellation);
            var reader = session.Transaction.OpenReader(seesOwnRows: !isHeld);
            return await OpenPullAsync(pull.Select, arguments, reader, cancellation);
        }

        if (query is Push)
        {
            // A push query cannot see uncommitted rows, so it would wait for them for ever.
            await session.WriteRowsAsync(cancellation);
        }

        return await OpenCursorAsync(
            arguments, (context, ending) => OpenOtherAsync(query, context, ending), cancellation);
    }

    /// <inheritdoc cref="OpenAsync" path="/summary"/>
    public Task<Cursor> OpenPullAsync(
        Select select, Arguments arguments, PullQueries.ITopicReader reader, CancellationToken cancellation) =>
        OpenCursorAsync(
            arguments,
            async (context, ending) =>
            {
                var access = new ReadAccess(session.Rights);
                var response = await PlanPullQueryAsync(select, context, access, reader);
                return new Cursor(GetResultColumns(response), response.Rows, context, ending)
                {
                    Dropped = response.Dropped,
                    Access = access,
                };
            },
            cancellation);

    public WriteContext CreateWriteContext(PgContext context) => new(session, this, context);

    /// <returns>Null for a statement without rows.</returns>
    public async Task<IReadOnlyList<ResultColumn>?> DescribeAsync(PgStatement statement, PgContext context)
    {
        switch (statement)
        {
            case Pull pull:
                return GetResultColumns(await PlanPullQueryAsync(pull.Select, context, new ReadAccess(session.Rights)));
            case Push push:
                return DescribePush(new PushDialect(session, context).Choose(push.Text).Statement);
            case ExplainPlan:
                return ExplainPlan.Columns;
            case Show show:
                return ShowSettings(show).Columns;
            case Fetch { Skips: false } fetch:
                return GetCursor(fetch.Name).Columns;
            case Execute execute:
                CompileArguments(execute, context);
                return GetPreparedStatement(execute).Columns;
            case Modification modification:
                return await new ModificationRunner(CreateWriteContext(context), modification).DescribeAsync();
            case Declare declare:
                await DescribeAsync(declare.Query, context);
                return null;
            case Copy copy:
                await DescribeAsync(copy.Query, context);
                return null;
            default:
                return null;
        }
    }

    private async Task<Cursor> OpenCursorAsync(
        Arguments arguments,
        Func<PgContext, CancellationTokenSource, Task<Cursor>> open,
        CancellationToken cancellation)
    {
        var ending = new CancellationTokenSource();
        try
        {
            using var link = cancellation.Register(ending.Cancel);
            using var budget = StatementBudget.Begin(ending.Token);
            return await open(CreateContext(arguments.Create(), ending.Token), ending);
        }
        catch
        {
            ending.Dispose();
            throw;
        }
    }

    private async Task<Cursor> OpenOtherAsync(PgStatement query, PgContext context, CancellationTokenSource ending)
    {
        if (query is Modification modification)
        {
            var returned = await new ModificationRunner(CreateWriteContext(context), modification).PlanReturningAsync();
            return new Cursor(returned.Columns, returned.Rows, context, ending);
        }

        if (query is ExplainPlan explain)
        {
            return new Cursor(
                ExplainPlan.Columns, await new ViewCommands(session).ExplainAsync(explain, context), context, ending);
        }

        if (query is Push push)
        {
            return await OpenPushQueryAsync(push, context, ending);
        }

        var (columns, rows) = ShowSettings((Show)query);
        return new Cursor(columns, rows, context, ending);
    }

    private async Task<Cursor> OpenPushQueryAsync(Push push, PgContext context, CancellationTokenSource ending)
    {
        var (select, notice) = new PushDialect(session, context).Choose(push.Text);
        var stream = await Api.QueryEndpoint.StartQueryAsync(
            session.Node, push.Text, session.Settings.OfQueries, session.Rights, ending.Token, select);
        var changes = stream.Rows.Select(row => row.Values);
        if (stream.Limit is { } limit)
        {
            changes = changes.Take(limit);
        }

        var cursor = new Cursor([.. stream.Columns.Select(WithPostgresName)], changes, context, ending)
        {
            Notice = notice,
            IsPush = true,
            IsEndless = stream.Limit is null,
            Dropped = stream.Dropped,
            Access = stream.Access,
        };
        // Start the query now, so that it counts against ksql.max.push.queries and SHOW QUERIES lists it.
        _ = cursor.HasNextAsync();
        return cursor;
    }

    private static List<ResultColumn> GetResultColumns(PullQueries.PullQueryResult response) =>
        [.. response.Columns.Select(column => new ResultColumn(column.Name, column.Type))];

    private async Task<PullQueries.PullQueryResult> PlanPullQueryAsync(
        Select select, PgContext context, ReadAccess access, PullQueries.ITopicReader? reader = null)
    {
        await ((PgCatalog)context.Catalog).LoadAsync(select);
        select = ((PgCatalog)context.Catalog).Expand(select);
        // Planning may block on a lookup in the schema registry.
        return await ServiceThreads.Run(
            () => session.Node.RunPullQuery(select, new PgDialect(context), session.Settings.OfQueries, access, reader),
            context.Cancellation);
    }

    private List<ResultColumn> DescribePush(Select select)
    {
        var engine = session.Node.Engine;
        var push = ReaderQueries.Prepare(
            select, engine.Catalog, engine.Settings.With(session.Settings.OfQueries), session.Rights);
        return [.. push.Columns.Select(column => WithPostgresName(new ResultColumn(column.Name, column.Type)))];
    }

    private static ResultColumn WithPostgresName(ResultColumn column) =>
        column with { Name = PgNames.ToDisplayName(column.Name) };

    private (IReadOnlyList<ResultColumn> Columns, IAsyncEnumerable<object?[]> Rows) ShowSettings(Show show)
    {
        if (show.Name is not { } name)
        {
            var all = session.SettingNames.Select(item => new object?[] { item, session.Setting(item), null }).ToList();
            return ([CreateTextColumn("name"), CreateTextColumn("setting"), CreateTextColumn("description")],
                all.ToAsyncEnumerable());
        }

        object?[][] rows = [[session.Setting(name) ?? throw SessionSettings.CreateUnknownSettingError(name)]];
        session.Settings.Current.TryGetKey(name, out var canonicalName);
        return ([CreateTextColumn(canonicalName)], rows.ToAsyncEnumerable());

        static ResultColumn CreateTextColumn(string column) => new(column, SqlType.String);
    }

    private Prepared GetPreparedStatement(Execute execute) => session.GetPreparedStatement(execute.Name) switch
    {
        { Statement: Execute } => throw SqlError.Of(SqlError.FeatureNotSupported, "EXECUTE cannot run another EXECUTE"),
        var prepared when prepared.Types.Count == execute.Values.Count => prepared,
        _ => throw SqlError.Of(
            SqlError.SyntaxError, $"EXECUTE needs one value for each parameter of \"{execute.Name}\""),
    };

    private List<Compiled> CompileArguments(Execute execute, PgContext context)
    {
        var compiler = new PgCompiler(new Scope([]), context);
        return
        [
            .. execute.Values.Zip(
                GetPreparedStatement(execute).Types, (value, type) => compiler.Assign(compiler.Compile(value), type)),
        ];
    }
}
