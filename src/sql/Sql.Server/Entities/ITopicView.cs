namespace Milena.Sql.Server.Entities;

/// <summary>The topics of the cluster, and the groups that read them.</summary>
internal interface ITopicView
{
    /// <summary>All topics, in the order of their names.</summary>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyList<TopicView>> ListAsync(CancellationToken cancellation);

    /// <returns>Only the topics that exist.</returns>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyDictionary<string, TopicView>> FindAsync(
        IReadOnlyCollection<string> topics, CancellationToken cancellation);

    /// <summary>Counts the consumers and groups that read each topic. Topics without consumers are omitted.</summary>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyDictionary<string, (int Consumers, int Groups)>> CountReadersAsync(CancellationToken cancellation);

    /// <summary>
    /// A group's committed offsets in the topics that it reads, with their log start and end offsets.
    /// </summary>
    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    Task<IReadOnlyList<TopicOffsets>> OffsetsOfAsync(string group, CancellationToken cancellation);
}

/// <param name="Replicas">The number of replicas of each partition.</param>
internal sealed record TopicView(string Name, IReadOnlyList<int> Replicas);
