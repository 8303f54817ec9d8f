using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Replication;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Host.Services;

/// <summary>
/// Records which tiered store this node uses. If the settings name another store, the node starts only when that one
/// has the records that precede its logs.
/// </summary>
/// <remarks>It must start before the replicas, which would copy new records to the other store.</remarks>
/// <param name="directory">The metadata directory, which holds the file because it is always available.</param>
/// <param name="currentStore">The store that the settings name, without credentials.</param>
internal sealed class TierStoreService(
    IDisk disk, string directory, string currentStore, ReplicaLogs logs, TierMaintenance tiers, ILogger logger)
    : INodeService
{
    public const string FileName = "tier.store";

    private readonly string _path = Path.Combine(directory, FileName);

    public string Name => "tier-store";

    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    /// <exception cref="StartupException">The store has changed, and lacks records or cannot be read.</exception>
    public async Task StartAsync(CancellationToken stopping)
    {
        var recordedStores = ReadRecordedStores();
        if (recordedStores.SequenceEqual([currentStore]))
        {
            return;
        }

        if (recordedStores.Length > 0 && await FindProblemAsync(stopping) is { } problem)
        {
            var previousStores = string.Join(" and ", recordedStores.Where(store => store != currentStore));
            throw new StartupException(
                $"milena.tier.url names {currentStore}, which {problem}. This node has used {previousStores}: "
                + "name that store again, or copy all its objects into the new one without overwriting any. "
                + $"To give up its records, delete {_path}.");
        }

        RecordCurrentStore();
    }

    private async Task<string?> FindProblemAsync(CancellationToken stopping)
    {
        var tieredLogs = logs.All.Where(log => log is { Settings.RemoteStorageEnable: true, LogStartOffset: > 0 });
        try
        {
            foreach (var log in tieredLogs)
            {
                if (log.TopicId is { } topicId && !await tiers.ReachesLogAsync(topicId, log, stopping))
                {
                    return $"lacks records of {log.TopicPartition} below offset {log.LogStartOffset}";
                }
            }

            return null;
        }
        catch (TierStoreException error)
        {
            return $"cannot be read ({error.Message.TrimEnd('.')})";
        }
    }

    /// <summary>A file of 0.5.0 has a line for each store that got records. The first start leaves one.</summary>
    private string[] ReadRecordedStores()
    {
        if (!disk.FileExists(_path))
        {
            return [];
        }

        var content = Encoding.UTF8.GetString(disk.ReadAll(_path));
        return content.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    private void RecordCurrentStore()
    {
        try
        {
            disk.Replace(_path, Encoding.UTF8.GetBytes($"{currentStore}\n"), sync: true);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // A full disk must not prevent the start. The next start tries again.
            NodeLog.TierStoreUnknown(logger, _path, error.Message);
        }
    }
}
