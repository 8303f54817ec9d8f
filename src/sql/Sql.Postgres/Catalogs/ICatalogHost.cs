using Milena.Schemas;
using Milena.Sql.Postgres.Catalogs.Topics;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The topics of the cluster, as one user may see them.</summary>
internal interface ICatalogHost
{
    /// <summary>Null if there is no schema registry.</summary>
    ISchemaRegistry? Schemas { get; }

    bool MayRead(string topic);

    bool MayWrite(string topic);

    /// <summary>The topics that are visible to the user.</summary>
    Task<IReadOnlyList<string>> ListTopicsAsync();

    /// <summary>
    /// Refreshes the inferred columns of the topics. A topic that the user may not read has no inferred columns.
    /// </summary>
    /// <returns>Only the topics that exist and are visible to the user.</returns>
    Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(IReadOnlyCollection<string> topics);

    /// <summary>The persistent queries that are visible to the user. A host that runs none has none.</summary>
    Task<IReadOnlyList<QuerySummary>> ListQueriesAsync() => Task.FromResult<IReadOnlyList<QuerySummary>>([]);
}
