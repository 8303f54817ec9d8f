using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Transactions;

/// <summary>What the transactions of all sessions on a node share.</summary>
internal sealed class TransactionHost : IAsyncDisposable
{
    public TransactionHost(
        MilenaClient client, ITopicReader reader, SqlOptions options, ILogger logger, RivalLookup? findRivals = null)
    {
        FindRivals = findRivals;
        Reader = reader;
        SpillDirectory = options.StateDirectory;
        Logs = new PartitionLogs(client, options.Memory);
        Stable = new StableOffsets(Logs, options.ResponseTimeout);
        Placements = new KeyPlacements(Logs);
        Producers = new CommitProducers(client, options, logger);
    }

    /// <summary>Reads what is committed now.</summary>
    public ITopicReader Reader { get; }

    /// <summary>Where large transactions keep their rows; null if they must fit in memory.</summary>
    public string? SpillDirectory { get; }

    /// <summary>Null if an inserted row competes with those in other partitions by its timestamp alone.</summary>
    public RivalLookup? FindRivals { get; }

    public PartitionLogs Logs { get; }

    public StableOffsets Stable { get; }

    public KeyPlacements Placements { get; }

    public CommitProducers Producers { get; }

    public ValueTask DisposeAsync() => Producers.DisposeAsync();
}
