using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Recovery;

namespace Milena.Sql.Server.Running;

/// <summary>Serves pull and push queries with their users' rights, and with the warnings of what they read.</summary>
internal sealed class SelectRunner(
    Engine engine, PullQueryReader topics, ReaderQueries pushQueries, ResultStatus results)
{
    /// <summary>Serves a SELECT as a pull query or as a push query.</summary>
    /// <exception cref="RejectedException">The user may not read a topic that the query reads.</exception>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public async Task<RowStream> QueryAsync(
        Select select,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        QueryOptions.CheckDenyList(settings, engine.Settings);
        if (select.Query.Emits is not null)
        {
            var changes = await pushQueries.StartAsync(
                select, engine.Catalog, engine.Settings.With(settings), rights, cancellation);
            return await results.FollowAsync(changes, cancellation);
        }

        var access = new ReadAccess(rights);
        var response = engine.Ask(
            select, topics, engine.Settings.With(settings), access.Require, rights.ForLookups(engine.Catalog));
        access.HasWrappedSum = response.HasWrappedSum;
        return new RowStream(
            $"query_{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}",
            [.. response.Columns.Select(column => new ResultColumn(column.Name, column.Type, column.IsKey))],
            IsPushQuery: false,
            Limit: null,
            results.Guard(response.Rows, access).Select(row => new ResultRow(row)),
            response.Dropped,
            access);
    }

    /// <summary>Serves a pull query in another dialect.</summary>
    /// <inheritdoc cref="QueryAsync"/>
    public PullQueryResult RunPullQuery(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        ReadAccess access,
        ITopicReader? reader = null)
    {
        QueryOptions.CheckDenyList(settings, engine.Settings);
        var response = engine.Ask(select, reader ?? topics, dialect, engine.Settings.With(settings), access.Require);
        access.HasWrappedSum = response.HasWrappedSum;
        return response with { Rows = access.Guard(results.Guard(response.Rows, access)) };
    }

    /// <summary>The lines of EXPLAIN for the sources that a pull query would read through a key index.</summary>
    /// <returns>
    /// Empty if the query is not a valid pull query or refers to a source that the user may not see. No error is
    /// thrown, because the main EXPLAIN logic reports errors.
    /// </returns>
    public async Task<IReadOnlyList<string>> ExplainLookupsAsync(
        Select select,
        IDialect dialect,
        IReadOnlyDictionary<string, string> settings,
        UserPermissions rights,
        CancellationToken cancellation)
    {
        var maySeeAllSources = true;
        IReadOnlyList<SourceRows> sources;
        try
        {
            sources = engine.Ask(select, topics, dialect, engine.Settings.With(settings), NoteVisibility).Sources;
        }
        catch (SqlException)
        {
            return [];
        }

        if (!maySeeAllSources)
        {
            return [];
        }

        var lines = await Task.WhenAll(sources.Select(source => source.ExplainLookupAsync(cancellation)));
        return [.. lines.OfType<string>()];

        void NoteVisibility(Source source) => maySeeAllSources &= rights.MaySee(source.Topic);
    }
}
