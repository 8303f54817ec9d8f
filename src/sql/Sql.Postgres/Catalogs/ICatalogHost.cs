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

    /// <summary>The topics that the user may know of.</summary>
    Task<IReadOnlyList<string>> ListTopicsAsync();

    /// <summary>Brings the guesses for these topics up to date. For a topic that the user may not read, the guess is empty.</summary>
    /// <returns>Only the topics that exist, and that the user may know of.</returns>
    Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(IReadOnlyCollection<string> topics);
}
