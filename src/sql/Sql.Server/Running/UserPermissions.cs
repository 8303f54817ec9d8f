using System.Text.RegularExpressions;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Authorizes a user's SQL statements with the same topic ACLs that apply to a Kafka client. Statements execute with
/// the service's permissions, so the user's permissions must be checked beforehand.
/// </summary>
/// <param name="caller">
/// The authenticated user; null if authentication is disabled, in which case everything is allowed.
/// </param>
internal sealed class UserPermissions(HttpCaller? caller)
{
    public HttpCaller? Caller => caller;

    /// <summary>
    /// Checks any statement except SELECT, PRINT and INSERT VALUES. The right to create a topic is checked at its
    /// creation, in <see cref="UserHost"/>.
    /// </summary>
    /// <param name="settings">The settings with which the statement will run.</param>
    /// <exception cref="RejectedException">The user may not do what the statement does.</exception>
    /// <exception cref="SqlException">The statement names a stream or table that does not exist.</exception>
    public void Check(Statement statement, Catalog catalog, SqlSettings settings)
    {
        if (caller is null)
        {
            return;
        }

        switch (statement)
        {
            case SetProperty or DefineVariable or DescribeFunction
                or ShowList { What: Listed.Functions or Listed.Types or Listed.Variables }:
            // The responses to these statements are filtered to what the user may see.
            case ShowSources or DescribeSource or ShowQueries or ShowTopics or Explain or AssertTopic or AssertSchema:
                break;
            case InsertInto insert:
                CheckReads(insert.Query, catalog);
                Require(Operation.Write, ForLookups(catalog).Find(insert.Name));
                break;
            case CreateAs create:
                CheckReads(create.Query, catalog);
                Require(Operation.Write, QueryCreation.GetSinkTopic(create, settings));
                break;
            case CreateView create:
                // The view's sources are authorized during planning.
                Require(Operation.Write, new ViewProperties(create).GetSinkTopic(settings));
                break;
            case RefreshView refresh:
                if (catalog.Sources.GetValueOrDefault(refresh.Name) is { } view)
                {
                    Require(Operation.Read, view);
                }

                break;
            case CreateSource create:
                if (new SourceProperties(create.Properties).Topic is { } topic)
                {
                    Require(Operation.Read, topic);
                }

                if (create.OrReplace)
                {
                    CheckMayChange(catalog.Sources.GetValueOrDefault(create.Name));
                }

                break;
            case AlterSource alter:
                CheckMayChange(catalog.Sources.GetValueOrDefault(alter.Name));
                break;
            case DropSource drop:
                var dropped = catalog.Sources.GetValueOrDefault(drop.Name);
                CheckMayChange(dropped);
                if (drop.DeletesTopic && dropped is not null)
                {
                    Require(Operation.Delete, dropped);
                }

                break;
            case TerminateQuery { Id: { } id }:
                CheckMayChange(FindSink(id, catalog), id);
                break;
            case PauseQuery { Id: { } id }:
                CheckMayChange(FindSink(id, catalog), id);
                break;
            case ResumeQuery { Id: { } id } resume:
                var sink = FindSink(id, catalog);
                CheckMayChange(sink, id);
                if (resume.Choice == RecoveryChoice.Rebuild && sink is { IsTable: false })
                {
                    // Write suffices for a table's tombstones, but not to delete the records of a stream.
                    Require(Operation.Delete, sink, id);
                }

                break;
            case ReadOnlyStatement:
                RequireCluster(Operation.Describe);
                break;
            default:
                RequireCluster(Operation.Alter);
                break;
        }
    }

    /// <summary>
    /// Checks read access to the sources of a ksqlDB query. Checking FROM and JOIN is sufficient, because that planner
    /// does not support subqueries.
    /// </summary>
    /// <exception cref="RejectedException">The user may not read all that the query reads.</exception>
    /// <exception cref="SqlException">The query names a stream or table that does not exist.</exception>
    public void CheckReads(Query query, Catalog catalog)
    {
        if (caller is null)
        {
            return;
        }

        foreach (var source in query.Joins.Select(join => join.Source).Prepend(query.From))
        {
            Require(Operation.Read, ForLookups(catalog).Find(source.Name));
        }
    }

    /// <summary>
    /// Checks that the caller may close a push query. The query's owner may, as may operators (users with Alter on the
    /// cluster).
    /// </summary>
    /// <param name="user">The user that started the query.</param>
    /// <exception cref="RejectedException">
    /// The query belongs to another user, and the caller is not an operator.
    /// </exception>
    public void CheckMayCloseQuery(Principal? user)
    {
        if (caller is not null && !Principal.ByName.Equals(caller.Principal, user))
        {
            RequireCluster(Operation.Alter);
        }
    }

    /// <summary>
    /// Authorizes an operation on a topic that the user named explicitly, so the error may repeat the name.
    /// </summary>
    /// <exception cref="RejectedException">The user is denied this operation, or Describe, on the topic.</exception>
    public void Require(Operation operation, string topic)
    {
        if (FindDeniedOperation(operation, topic) is { } denied)
        {
            throw CreateDeniedError(denied, topic);
        }
    }

    /// <summary>
    /// Checks the topic of a stream or table. The error names that topic only if the user may see it.
    /// </summary>
    /// <param name="shownAs">
    /// The name to use for the source in the error, such as the query ID that the user gave; null for the source's
    /// name.
    /// </param>
    /// <exception cref="RejectedException">The user is denied this operation, or Describe, on the topic.</exception>
    public void Require(Operation operation, Source source, string? shownAs = null)
    {
        if (FindDeniedOperation(operation, source.Topic) is not { } denied)
        {
            return;
        }

        if (MaySee(source.Topic))
        {
            throw CreateDeniedError(denied, source.Topic);
        }

        throw new RejectedException(
            HttpAccess.Forbidden, $"Authorization denied to {denied} on the topic of {shownAs ?? source.Name}");
    }

    /// <summary>
    /// Repeats a check during a long request, because the user may lose the right meanwhile. Only a denial is written
    /// to the audit log.
    /// </summary>
    /// <exception cref="RejectedException">The user may not do that with the topic any more.</exception>
    public void Reauthorize(Operation operation, string topic)
    {
        var isAllowed = caller is null || caller.WouldAllow(operation, Resource.Topic(topic));
        if (!isAllowed || !MaySee(topic))
        {
            Require(operation, topic);
        }
    }

    /// <exception cref="RejectedException">The user may not create the topic.</exception>
    public void RequireCreation(string topic)
    {
        if (caller is null)
        {
            return;
        }

        // As at the brokers, Create on the cluster allows creating any topic.
        var mayCreateAnyTopic = caller.WouldAllow(Operation.Create, Resource.Cluster);
        var resource = mayCreateAnyTopic ? Resource.Cluster : Resource.Topic(topic);
        if (!caller.May(Operation.Create, resource))
        {
            throw CreateDeniedError(Operation.Create, topic);
        }
    }

    /// <exception cref="RejectedException">The user may not do that with the cluster.</exception>
    public void RequireCluster(Operation operation)
    {
        if (caller is not null && !caller.May(operation, Resource.Cluster))
        {
            throw new RejectedException(
                HttpAccess.Forbidden,
                $"{caller.Principal} is denied the operation {operation} on the cluster, which this needs.");
        }
    }

    /// <summary>Whether the user may know that there is such a topic.</summary>
    public bool MaySee(string topic) => caller is null || caller.WouldAllow(Operation.Describe, Resource.Topic(topic));

    /// <summary>
    /// A persistent query is visible if its sink is. A push query has no sink, and is visible if all its sources are.
    /// </summary>
    public bool MaySee(Plan query) => query.Sink.Topic.Length > 0 ? MaySee(query.Sink.Topic) : MaySeeSources(query);

    /// <summary>
    /// Returns the catalog with only the streams, tables and queries that the user may see. Statement text that refers
    /// to a hidden source is blanked.
    /// </summary>
    public Catalog FilterVisible(Catalog catalog)
    {
        if (caller is null)
        {
            return catalog;
        }

        var sources = new Dictionary<string, Source>();
        foreach (var source in catalog.Sources.Values.Where(source => MaySee(source.Topic)))
        {
            sources.Add(source.Name, MaySeeOrigin(source, catalog) ? source : WithoutText(source));
        }

        return catalog with
        {
            Sources = sources,
            PlainViews = catalog.PlainViews.Where(view => view.Value.Topics.All(MaySee)).ToDictionary(),
            Queries = [.. catalog.Queries.Where(MaySee).Select(HideInvisibleSources)],
        };
    }

    public bool MayReadSources(Plan query) =>
        caller is null || query.Sources.All(source => caller.WouldAllow(Operation.Read, Resource.Topic(source.Topic)));

    public bool MaySeeSources(Plan query) => query.Sources.All(source => MaySee(source.Topic));

    /// <summary>
    /// Returns the full catalog for name resolution, with "did you mean" suggestions limited to sources that the user
    /// may see.
    /// </summary>
    public Catalog ForLookups(Catalog catalog) => catalog with { MaySuggest = source => MaySee(source.Topic) };

    /// <summary>
    /// Replaces the names of streams, tables and queries that the user may not see with "(hidden)" in a message.
    /// </summary>
    public string Conceal(string message, Catalog catalog)
    {
        var hiddenSources = catalog.Sources.Values.Where(source => !MaySee(source.Topic)).Select(source => source.Name);
        var hiddenQueries = catalog.Queries.Where(query => !MaySee(query)).Select(query => query.Id);
        var hiddenViews = catalog.PlainViews.Values.Where(view => !view.Topics.All(MaySee)).Select(view => view.Name);
        var mentionedNames = hiddenSources.Concat(hiddenQueries).Concat(hiddenViews)
            .Where(name => message.Contains(name, StringComparison.Ordinal));
        var text = message;
        foreach (var name in mentionedNames.OrderByDescending(name => name.Length))
        {
            // Matches the name only as an item of a list, such as "[A, B]" or "A -> B,".
            text = Regex.Replace(text, $@"(?<=[\[ ]){Regex.Escape(name)}(?=[\],.]| ->)", "(hidden)");
        }

        return text;
    }

    private static Source WithoutText(Source source) =>
        source with { Text = "", View = source.View is { } view ? view with { Text = "" } : null };

    private Plan HideInvisibleSources(Plan query)
    {
        if (MaySeeSources(query))
        {
            return query;
        }

        return query with { Text = "", Sources = [.. query.Sources.Where(source => MaySee(source.Topic))] };
    }

    private bool MaySeeOrigin(Source source, Catalog catalog)
    {
        // The list also has the sources of each plain view in it.
        var inputNames = catalog.MadeOf.GetValueOrDefault(source.Name, []).Except(catalog.PlainViews.Keys);
        return inputNames.All(name => catalog.Sources.TryGetValue(name, out var input) && MaySee(input.Topic));
    }

    /// <summary>
    /// Returns the denied operation, or null if access is allowed. Describe is also required, as it is for Kafka
    /// clients; that check fails only if an ACL explicitly denies Describe.
    /// </summary>
    private Operation? FindDeniedOperation(Operation operation, string topic)
    {
        if (caller is null)
        {
            return null;
        }

        if (!caller.May(operation, Resource.Topic(topic)))
        {
            return operation;
        }

        return caller.May(Operation.Describe, Resource.Topic(topic)) ? null : Operation.Describe;
    }

    private static Source? FindSink(string query, Catalog catalog) =>
        catalog.Queries.FirstOrDefault(plan => plan.Id == query)?.Sink;

    private static RejectedException CreateDeniedError(Operation operation, string topic) =>
        new(HttpAccess.Forbidden, $"Authorization denied to {operation} on topic(s): [{topic}]");

    /// <summary>
    /// Checks that the user may change a stream or table. This requires Write on its topic, because other users depend
    /// on the source. Alter on the cluster also suffices, so that operators can stop harmful queries.
    /// </summary>
    /// <param name="source">Null if the source does not exist; the statement's own checks report that.</param>
    public void CheckMayChange(Source? source, string? shownAs = null)
    {
        if (source is null)
        {
            return;
        }

        if (caller is not null && caller.WouldAllow(Operation.Alter, Resource.Cluster))
        {
            // Check again, so that the audit log records the access.
            RequireCluster(Operation.Alter);
        }
        else
        {
            Require(Operation.Write, source, shownAs);
        }
    }
}
