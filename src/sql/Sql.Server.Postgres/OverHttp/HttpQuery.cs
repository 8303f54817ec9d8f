using System.Globalization;
using System.Runtime.CompilerServices;
using Milena.Platform;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Postgres.Dialects;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.OverHttp;

/// <summary>Runs the statement of a request to <c>/query</c>, <c>/query-stream</c> or <c>/ws/query</c>.</summary>
internal sealed class HttpQuery(ClientSession session, StatementPlanner planner)
{
    /// <returns>Rows that can be read until the session is disposed.</returns>
    /// <exception cref="ApiException">There is not exactly one statement, or it gives no rows.</exception>
    public async Task<RowStream> StartAsync(IReadOnlyList<PgStatement> statements, CancellationToken cancellation)
    {
        if (statements is not [var statement])
        {
            throw QueryEndpoint.CreateStatementCountError(statements.Count);
        }

        HttpLimitations.CheckStatement(statement, isLast: true);
        HttpLimitations.CheckSessionCanEnd(session);
        if (statement is PgStatement.Push push)
        {
            return await StartPushQueryAsync(push, cancellation);
        }

        var portal = await session.AddPortalAsync(
            "", () => planner.BindAsync(statement, Arguments.None, formats: null, cancellation));
        var cursor = portal.Rows
            ?? throw new ApiException(ApiException.BadRequest, "This statement gives no rows. Send it to /ksql.");
        var json = new JsonRows(cursor.Columns, cursor.Context);
        var rows = ReadAsync(cursor, cancellation).Select(json.Convert);
        var access = cursor.Access ?? new ReadAccess(session.Rights);
        if (statement is not PgStatement.Pull)
        {
            rows = await CommitAfterAsync(rows, cancellation);
            var warnings = PostgresRequests.TakeWarnings(session);
            access.Warning = warnings.Count > 0 ? string.Join(' ', warnings) : null;
        }

        return new RowStream(
            string.Create(CultureInfo.InvariantCulture, $"query_{Random.Shared.NextInt64()}"),
            json.Columns,
            IsPushQuery: false,
            Limit: null,
            rows,
            cursor.Dropped ?? new DropCounter(TimeProvider.System),
            access);
    }

    private static async IAsyncEnumerable<ResultRow> ReadAsync(
        Cursor cursor,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var ending = cursor.EndWith(cancellation);
        while (await HasNextAsync(cursor))
        {
            yield return new ResultRow(cursor.Take());
        }
    }

    private static async Task<bool> HasNextAsync(Cursor cursor)
    {
        try
        {
            return await cursor.HasNextAsync();
        }
        catch (OverflowException e)
        {
            throw new SqlException(e.Message, e) { State = SqlError.NumericValueOutOfRange };
        }
    }

    /// <summary>A statement with RETURNING must not depend on whether the client reads all its rows.</summary>
    private async Task<IAsyncEnumerable<ResultRow>> CommitAfterAsync(
        IAsyncEnumerable<ResultRow> rows, CancellationToken cancellation)
    {
        var all = new List<ResultRow>();
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            StatementBudget.Step(Sizes.Entry + Sizes.Of(row.Values));
            all.Add(row);
        }

        // A commit does not stop halfway because the client has left.
        await session.EndTransactionAsync(commits: true, CancellationToken.None);
        return all.ToAsyncEnumerable();
    }

    /// <summary>A cursor would lose the query's id, and which of its rows are deletions.</summary>
    private async Task<RowStream> StartPushQueryAsync(PgStatement.Push push, CancellationToken cancellation)
    {
        var context = planner.CreateContext(Arguments.None.Create(), cancellation);
        var (select, notice) = new PushDialect(session, context).Choose(push.Text);
        var stream = await QueryEndpoint.StartQueryAsync(
            session.Node, push.Text, session.Settings.OfQueries, session.Rights, cancellation, select);
        var json = new JsonRows(
            [.. stream.Columns.Select(column => column with { Name = PgNames.ToDisplayName(column.Name) })], context);
        var rows = stream.Rows.Select(json.Convert);
        return new RowStream(
            stream.Id, json.Columns, IsPushQuery: true, stream.Limit, rows, stream.Dropped, stream.Access)
        {
            Notice = notice,
        };
    }
}
