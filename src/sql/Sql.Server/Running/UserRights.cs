using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Running;

/// <summary>What a user may do by SQL: what its rights on topics let a Kafka client do. Statements are carried out with the rights of the service, so that this is asked before.</summary>
/// <param name="caller">Null where clients need not log in: they may do everything.</param>
internal sealed class UserRights(HttpCaller? caller)
{
    public HttpCaller? Caller => caller;

    /// <summary>For all statements but SELECT, PRINT and INSERT VALUES. Whether topics may be created is asked where that is done, see <see cref="UserHost"/>.</summary>
    /// <param name="settings">Those that the statement is carried out with.</param>
    /// <exception cref="RefusedException">The user may not do what the statement does.</exception>
    /// <exception cref="SqlException">It names a stream or table that there is not.</exception>
    public void Check(Statement statement, Catalog catalog, SqlSettings settings)
    {
        switch (statement)
        {
            case var _ when caller is null:
            case SetProperty or DefineVariable or DescribeFunction or ShowList { What: Listed.Functions or Listed.Types or Listed.Variables }:
            // Their answers have what the user may know of.
            case ShowSources or DescribeSource or ShowQueries or ShowTopics or Explain or AssertTopic or AssertSchema:
                break;
            case InsertInto insert:
                CheckReads(insert.Query, catalog);
                Require(Operation.Write, catalog.Find(insert.Name).Topic);
                break;
            case CreateAs create:
                CheckReads(create.Query, catalog);
                Require(Operation.Write, QueryCreation.TopicOf(create, settings));
                break;
            case CreateSource create:
                if (new SourceProperties(create.Properties).Topic is { } topic)
                {
                    Require(Operation.Read, topic);
                }

                CheckChange(create.OrReplace ? catalog.Sources.GetValueOrDefault(create.Name) : null);
                break;
            case AlterSource alter:
                CheckChange(catalog.Sources.GetValueOrDefault(alter.Name));
                break;
            case DropSource drop:
                var dropped = catalog.Sources.GetValueOrDefault(drop.Name);
                CheckChange(dropped);
                if (drop.DeletesTopic && dropped is not null)
                {
                    Require(Operation.Delete, dropped.Topic);
                }

                break;
            case TerminateQuery { Id: { } id }:
                CheckChange(SinkOf(id, catalog));
                break;
            case PauseQuery { Id: { } id }:
                CheckChange(SinkOf(id, catalog));
                break;
            case ResumeQuery { Id: { } id }:
                CheckChange(SinkOf(id, catalog));
                break;
            default:
                RequireCluster(statement is Question ? Operation.Describe : Operation.Alter);
                break;
        }
    }

    /// <summary>For a query that goes on. Only those that end can have others within them.</summary>
    /// <exception cref="RefusedException">The user may not read all that the query reads.</exception>
    /// <exception cref="SqlException">It names a stream or table that there is not.</exception>
    public void CheckReads(Query query, Catalog catalog)
    {
        foreach (var source in caller is null ? [] : query.Joins.Select(join => join.Source).Prepend(query.From))
        {
            Require(Operation.Read, catalog.Find(source.Name).Topic);
        }
    }

    /// <summary>For ending the query of a reader: its own user may, and operators.</summary>
    /// <param name="user">Its user.</param>
    /// <exception cref="RefusedException">It is that of another.</exception>
    public void CheckEnd(Principal? user)
    {
        if (caller is not null && caller.Principal != user)
        {
            RequireCluster(Operation.Alter);
        }
    }

    /// <exception cref="RefusedException">The user may not do that with the topic, or not know of it.</exception>
    public void Require(Operation operation, string topic)
    {
        // Kafka's clients need Describe too. Only a rule that denies it makes a difference here.
        foreach (var needed in new[] { operation, Operation.Describe })
        {
            if (caller?.May(needed, Resource.Topic(topic)) == false)
            {
                throw Denied(needed, topic);
            }
        }
    }

    /// <summary>As <see cref="Require"/>, again and again in a request that goes on: its user may have lost the right meanwhile. An audit hears only of that.</summary>
    /// <exception cref="RefusedException">The user may not do that with the topic any more.</exception>
    public void RequireStill(Operation operation, string topic)
    {
        if (caller?.WouldAllow(operation, Resource.Topic(topic)) == false)
        {
            Require(operation, topic);
        }
    }

    /// <exception cref="RefusedException">The user may not create the topic.</exception>
    public void RequireCreation(string topic)
    {
        // The right to create all topics is one on the cluster, as at the brokers.
        if (caller?.May(Operation.Create, caller.WouldAllow(Operation.Create, Resource.Cluster) ? Resource.Cluster : Resource.Topic(topic)) == false)
        {
            throw Denied(Operation.Create, topic);
        }
    }

    /// <exception cref="RefusedException">The user may not do that with the cluster.</exception>
    public void RequireCluster(Operation operation)
    {
        if (caller?.May(operation, Resource.Cluster) == false)
        {
            throw new RefusedException(HttpAccess.Forbidden, $"{caller.Principal} is denied the operation {operation} on the cluster, which this needs.");
        }
    }

    /// <summary>Whether the user may know that there is such a topic.</summary>
    public bool MaySee(string topic) => caller?.WouldAllow(Operation.Describe, Resource.Topic(topic)) != false;

    /// <summary>A query belongs to what it fills. One for a reader fills nothing, and belongs to what it reads.</summary>
    public bool MaySee(Plan query) => query.Sink.Topic.Length > 0 ? MaySee(query.Sink.Topic) : query.Sources.All(source => MaySee(source.Topic));

    /// <summary>The streams, tables and queries that the user may know of.</summary>
    public Catalog SeenOf(Catalog catalog) => caller is null ? catalog : catalog with
    {
        Sources = catalog.Sources.Where(source => MaySee(source.Value.Topic)).ToDictionary(),
        Queries = [.. catalog.Queries.Where(MaySee)],
    };

    private static Source? SinkOf(string query, Catalog catalog) => catalog.Queries.FirstOrDefault(one => one.Id == query)?.Sink;

    private static RefusedException Denied(Operation operation, string topic) => new(HttpAccess.Forbidden, $"Authorization denied to {operation} on topic(s): [{topic}]");

    /// <summary>Others use a stream or table too: it takes more than reading its topic to change it. Operators can end what harms the cluster.</summary>
    /// <param name="source">Null where there is none, which the statement's own checks tell.</param>
    private void CheckChange(Source? source)
    {
        if (source is not null && caller?.WouldAllow(Operation.Alter, Resource.Cluster) == true)
        {
            // An audit hears of it.
            RequireCluster(Operation.Alter);
        }
        else if (source is not null)
        {
            Require(Operation.Write, source.Topic);
        }
    }
}
