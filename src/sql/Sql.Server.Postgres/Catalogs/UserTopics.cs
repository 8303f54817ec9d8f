using System.Text.RegularExpressions;
using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Server.Entities;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Catalogs;

/// <summary>
/// Gives one statement in the PostgreSQL dialect access to the topics that SHOW TOPICS lists for the user.
/// </summary>
internal sealed class UserTopics(
    TopicSampler sampler, UserPermissions rights, SqlSettings settings, CancellationToken cancellation) : ICatalogHost
{
    private readonly Lazy<Regex> _hiddenTopics = new(() => TopicResponses.CreateHiddenTopicsPattern(settings));

    /// <summary>The node that knows the queries; null for a catalog without queries.</summary>
    public SqlNode? Node { get; init; }

    public ISchemaRegistry? Schemas => sampler.Schemas;

    public bool MayRead(string topic) => IsAllowed(Operation.Read, topic);

    public bool MayWrite(string topic) => IsAllowed(Operation.Write, topic);

    public async Task<IReadOnlyList<string>> ListTopicsAsync() =>
        [.. (await sampler.ListAsync(cancellation)).Where(IsVisible)];

    public Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(IReadOnlyCollection<string> topics) =>
        sampler.GuessAsync([.. topics.Where(IsVisible)], MayRead, cancellation);

    public async Task<IReadOnlyList<QuerySummary>> ListQueriesAsync() =>
        Node is null ? [] : await Node.SummarizeQueriesAsync(rights, cancellation);

    private bool IsVisible(string topic) => rights.MaySee(topic) && !_hiddenTopics.Value.IsMatch(topic);

    /// <summary>Checks the user's ACLs. If there is no authenticated caller, everything is allowed.</summary>
    private bool IsAllowed(Operation operation, string topic) =>
        rights.Caller?.WouldAllow(operation, Resource.Topic(topic)) != false;
}
