using Milena.Http;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Entities;

/// <summary>The settings (SET) and variables (DEFINE) of a client session, keyed by name.</summary>
internal sealed record Session(Dictionary<string, string> Settings, Dictionary<string, string> Variables);

/// <summary>
/// Serves the statements that do not go through the command topic: those that only read, control a session, or manage
/// connectors.
/// </summary>
/// <param name="schemas">Null where there is no registry.</param>
internal sealed class StatementResponses(
    IQueryView queries, ITopicView topics, IConnectWorker connect, ISchemaRegistry? schemas, TimeProvider? time = null)
{
    private readonly SourceResponses _sources = new(queries, topics);
    private readonly QueryResponses _queries = new(queries);
    private readonly ConnectorResponses _connectors = new(connect);
    private readonly Assertions _assertions = new(topics, schemas, time ?? TimeProvider.System);

    /// <summary>
    /// Whether this class serves the statement. PRINT streams its lines, and is served by <see cref="TopicPrinter"/>.
    /// </summary>
    public static bool Handles(Statement statement) =>
        statement is (ReadOnlyStatement and not PrintTopic) or SetProperty or DefineVariable or CreateConnector
            or DropConnector;

    /// <param name="catalog">The catalog at the time of the statement.</param>
    /// <param name="settings">The server's settings, including those of ALTER SYSTEM.</param>
    /// <param name="session">The client's session, which SET, UNSET, DEFINE and UNDEFINE modify.</param>
    /// <returns>Null for statements that have no response.</returns>
    /// <exception cref="SqlException">The statement is invalid.</exception>
    /// <exception cref="RejectedException">
    /// The Connect worker rejects the request or does not respond, or an ASSERT fails.
    /// </exception>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    public async Task<Entity?> RespondAsync(
        Statement statement,
        Catalog catalog,
        SqlSettings settings,
        Session session,
        CancellationToken cancellation = default)
    {
        var text = RedactedText.Of(statement);
        switch (statement)
        {
            case SetProperty { Value: { } value } set:
                session.Settings[set.Name] = value;
                return null;
            case SetProperty unset:
                session.Settings.Remove(unset.Name);
                return null;
            case DefineVariable { Value: { } value } define:
                session.Variables[define.Name] = value;
                return null;
            case DefineVariable undefine:
                if (!session.Variables.Remove(undefine.Name))
                {
                    return new WarningEntity(text, $"There is no variable '{undefine.Name}', so UNDEFINE did nothing.");
                }

                return null;
            case ShowSources { IsDescribed: false, IsExtended: false } show:
                return SourceResponses.List(text, show.IsTable, catalog);
            case ShowSources show:
                return await _sources.DescribeAllAsync(text, show, catalog, cancellation);
            case DescribeSource describe:
                return await _sources.DescribeAsync(text, describe, catalog, cancellation);
            case ShowQueries { IsExtended: true }:
                await queries.RefreshAsync(cancellation);
                return await _queries.DescribeAllAsync(text, catalog, settings, cancellation);
            case ShowQueries:
                await queries.RefreshAsync(cancellation);
                return _queries.List(text, catalog);
            case Explain { QueryId: { } id }:
                await queries.RefreshAsync(cancellation);
                return await _queries.ExplainAsync(text, id, catalog, settings, cancellation);
            case Explain explain:
                return QueryResponses.Explain(
                    text, explain.Explained!, catalog, settings.With(session.Settings), schemas);
            case ShowTopics show:
                return await TopicResponses.ListAsync(text, show, topics, settings, cancellation);
            case ShowList { What: Listed.Functions }:
                return FunctionResponses.List(text, settings.Functions);
            case DescribeFunction describe:
                return FunctionResponses.Describe(text, describe.Name, settings.Functions);
            case ShowList { What: Listed.Properties }:
                return PropertyResponses.List(text, settings, session);
            case ShowList { What: Listed.Types }:
                return new TypeList(
                    text, catalog.Types.ToDictionary(type => type.Key, type => SchemaInfo.Of(type.Value)));
            case ShowList { What: Listed.Variables }:
                return new VariableList(
                    text, [.. session.Variables.Select(variable => new VariableEntity(variable.Key, variable.Value))]);
            case ShowList { What: Listed.ConnectorPlugins }:
                return await _connectors.ListPluginsAsync(text, cancellation);
            case ShowConnectors show:
                return await _connectors.ListAsync(text, show, cancellation);
            case DescribeConnector describe:
                return await _connectors.DescribeAsync(text, describe, catalog, cancellation);
            case CreateConnector create:
                return await _connectors.CreateAsync(text, create, cancellation);
            case DropConnector drop:
                return await _connectors.DropAsync(text, drop, cancellation);
            case AssertTopic assert:
                return await _assertions.AssertAsync(text, assert, settings.With(session.Settings), cancellation);
            case AssertSchema assert:
                return await _assertions.AssertAsync(text, assert, settings.With(session.Settings), cancellation);
            default:
                throw new ArgumentException($"{statement.GetType().Name} is not handled here.", nameof(statement));
        }
    }
}
