using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>What the transactions of all sessions on a node share.</summary>
internal sealed class TransactionHost : IAsyncDisposable
{
    public TransactionHost(
        MilenaClient client, PullQueryReader reader, MisplacedKeyFinder misplacedKeys, SqlOptions options,
        ILogger logger)
    {
        MisplacedKeys = misplacedKeys;
        Reader = reader;
        SpillDirectory = options.StateDirectory;
        Logs = new PartitionLogs(client, options.Memory);
        Stable = new StableOffsets(Logs, options.ResponseTimeout);
        Producers = new CommitProducers(client, options, logger);
    }

    /// <summary>Reads what is committed now.</summary>
    public PullQueryReader Reader { get; }

    /// <summary>Where large transactions keep their rows; null if they must fit in memory.</summary>
    public string? SpillDirectory { get; }

    public MisplacedKeyFinder MisplacedKeys { get; }

    public PartitionLogs Logs { get; }

    public StableOffsets Stable { get; }

    public CommitProducers Producers { get; }

    public ValueTask DisposeAsync() => Producers.DisposeAsync();
}
