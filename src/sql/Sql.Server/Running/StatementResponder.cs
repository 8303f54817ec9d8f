using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Status;

namespace Milena.Sql.Server.Running;

/// <summary>Serves SHOW, DESCRIBE, EXPLAIN and the other statements that the command topic does not hold.</summary>
/// <param name="getSchemaRegistry">Returns the schema registry with a user's rights.</param>
internal sealed class StatementResponder(
    Engine engine,
    QueryView queries,
    ClusterTopics topics,
    QueryHealth health,
    SelectRunner selects,
    Func<UserPermissions, ISchemaRegistry> getSchemaRegistry,
    SqlOptions options) : IDisposable
{
    private readonly ConnectWorker _connect = new(options.ConnectUrl, options.ConnectTimeout, options.ConnectHandler);

    /// <summary>
    /// Serves a statement that does not go through the command topic. The response contains only what the user may see.
    /// </summary>
    /// <returns>Null for statements that have no response.</returns>
    /// <exception cref="RejectedException">The user is not authorized to run the statement.</exception>
    /// <inheritdoc cref="StatementResponses.RespondAsync"/>
    public async Task<Entity?> RespondAsync(
        Statement statement, Session session, UserPermissions rights, CancellationToken cancellation)
    {
        var catalog = engine.Catalog;
        var userView = CreateUserView(rights, catalog);
        rights.Check(statement, catalog, engine.Settings);
        using var userWorker = OpenUserWorker(statement, rights);
        var response =
            await new StatementResponses(userView, userView, userWorker ?? _connect, getSchemaRegistry(rights))
                .RespondAsync(statement, rights.FilterVisible(catalog), engine.Settings, session, cancellation);
        if (statement is not Explain { Explained: Select { Expression: not null } select }
            || response is not QueryDescriptionEntity explained)
        {
            return response;
        }

        var lookups =
            await selects.ExplainLookupsAsync(select, engine.Functions.Dialect, session.Settings, rights, cancellation);
        var plan = explained.QueryDescription.ExecutionPlan + string.Concat(lookups.Select(line => $"{line}\n"));
        return explained with { QueryDescription = explained.QueryDescription with { ExecutionPlan = plan } };
    }

    /// <inheritdoc cref="QuerySummaries"/>
    public Task<IReadOnlyList<QuerySummary>> SummarizeQueriesAsync(
        UserPermissions rights, CancellationToken cancellation)
    {
        var catalog = engine.Catalog;
        return new QuerySummaries(catalog, CreateUserView(rights, catalog), health, rights).ListAsync(cancellation);
    }

    public void Dispose() => _connect.Dispose();

    private UserView CreateUserView(UserPermissions rights, Catalog catalog) =>
        new(queries, topics, rights, catalog) { ErrorsNeedRead = options.GetUserPermissions is not null };

    /// <returns>Null unless the worker must know the user, to store an owner or to redact a status.</returns>
    private ConnectWorker? OpenUserWorker(Statement statement, UserPermissions rights)
    {
        if (statement is not (CreateConnector or DescribeConnector)
            || rights.Caller is not { } user
            || options.CreateUserConnectHandler is not { } createHandler)
        {
            return null;
        }

        return new ConnectWorker(options.ConnectUrl, options.ConnectTimeout, createHandler(user.Requester));
    }
}
