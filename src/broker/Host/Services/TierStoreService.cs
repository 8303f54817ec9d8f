using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Storage;

namespace Milena.Host.Services;

/// <summary>
/// Records which tiered store the cluster's topics were copied to, and warns when the settings name another store:
/// records that only the old store has cannot be read any more.
/// </summary>
/// <remarks>
/// After moving the records, the operator deletes this service's file and restarts the node, which then reads the new
/// store.
/// </remarks>
/// <param name="directory">The metadata directory, which holds the file because it is always available.</param>
/// <param name="currentStore">The store that the settings name, without credentials.</param>
internal sealed class TierStoreService(
    IDisk disk, string directory, string currentStore, MetadataStore metadata, ILogger log)
    : INodeService
{
    public const string FileName = "tier.store";

    private volatile string? _previousStores;

    public string Name => "tier-store";

    /// <summary>Starts after the listeners, because the node's topic metadata is current by then.</summary>
    public IReadOnlyList<string> After => [KafkaListenersService.ServiceName];

    /// <summary>The store that was used before, and still has old records; null for none.</summary>
    public string? PreviousStores => _previousStores;

    public Task StartAsync(CancellationToken stopping)
    {
        try
        {
            CheckForStoreChange(Path.Combine(directory, FileName));
        }
        catch (Exception e) when (e.IsDiskError())
        {
            // Do not fail the start: clients are already being served, and this check could only produce a warning.
            NodeLog.TierStoreUnknown(log, Path.Combine(directory, FileName), e.Message);
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// The file has a line for each store that got records. So switching back to the old store also causes a warning,
    /// because it leaves the records in the newer store behind.
    /// </summary>
    private void CheckForStoreChange(string path)
    {
        var recordedStores = ReadRecordedStores(path);
        string[] previousStores = [];
        if (metadata.Current.Configs.Values.Any(IsTiered))
        {
            previousStores = [.. recordedStores.Where(store => store != currentStore)];
        }

        if (previousStores.Length > 0)
        {
            _previousStores = string.Join(" and ", previousStores);
            NodeLog.TierStoreLeft(log, FormatWarning(_previousStores));
        }

        string[] storesWithRecords = [.. previousStores, currentStore];
        if (!storesWithRecords.SequenceEqual(recordedStores))
        {
            var content = string.Concat(storesWithRecords.Select(store => $"{store}\n"));
            disk.Replace(path, Encoding.UTF8.GetBytes(content), sync: true);
        }
    }

    private string[] ReadRecordedStores(string path)
    {
        if (!disk.FileExists(path))
        {
            return [];
        }

        var content = Encoding.UTF8.GetString(disk.ReadAll(path));
        return content.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Formats the warning about unreadable records. It has no final period.</summary>
    private string FormatWarning(string previousStores) =>
        $"Old records of topics are in the tiered storage {previousStores}, and cannot be read, "
            + $"since milena.tier.url names {currentStore}: "
            + "copy all objects from there into the new one without overwriting any, "
            + $"delete {Path.Combine(directory, FileName)}, and start this node again";

    private static bool IsTiered(IReadOnlyDictionary<string, string> configs) =>
        configs.TryGetValue("remote.storage.enable", out var value)
        && value.Trim().Equals("true", StringComparison.OrdinalIgnoreCase);
}
