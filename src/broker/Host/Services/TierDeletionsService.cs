using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Host.Services;

/// <summary>
/// Keeps the ids of the deleted topics that may still have objects in tiered storage in a file, so that their deletion
/// continues after a restart.
/// </summary>
/// <remarks>
/// Only deletions that this node has seen count. An id that the metadata merely lacks may belong to another cluster, or
/// to metadata that was lost.
/// </remarks>
/// <param name="directory">The metadata directory, which holds the file because it is always available.</param>
internal sealed partial class TierDeletionsService(IDisk disk, string directory, TierMaintenance tiers, ILogger log)
    : INodeService
{
    private const string FileName = "tier.deletions";

    /// <summary>The folder of a topic's objects is named by its id in this format.</summary>
    private const string IdFormat = "N";

    private readonly string _path = Path.Combine(directory, FileName);
    private readonly TaskCompletionSource _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IReadOnlySet<Guid> _savedIds = new HashSet<Guid>();
    private Task _saving = Task.CompletedTask;
    private bool _hasRead;

    public string Name => "tier-deletions";

    /// <summary>The node's topic metadata is current by then.</summary>
    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        _saving = SupervisedLoop.Restarts((error, _) => NotUpdated(log, _path, error.Message))
            .Start(SaveChangesAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await KillAsync();
        UpdateFile();
    }

    public Task KillAsync()
    {
        _ending.TrySetResult();
        return _saving;
    }

    private async Task SaveChangesAsync()
    {
        while (!_ending.Task.IsCompleted)
        {
            var changed = tiers.NextDeletionChange();
            UpdateFile();
            await Task.WhenAny(changed, _ending.Task);
        }
    }

    private void UpdateFile()
    {
        try
        {
            if (!_hasRead)
            {
                ResumeSavedDeletions();
                _hasRead = true;
            }

            SavePendingDeletions();
        }
        catch (Exception e) when (e.IsDiskErrorOrShortage())
        {
            NotUpdated(log, _path, e.Message);
        }
    }

    private void ResumeSavedDeletions()
    {
        if (!disk.FileExists(_path))
        {
            return;
        }

        var ids = new HashSet<Guid>();
        foreach (var line in Encoding.UTF8.GetString(disk.ReadAll(_path)).Split('\n'))
        {
            if (Guid.TryParseExact(line, IdFormat, out var id))
            {
                ids.Add(id);
            }
        }

        _savedIds = ids;
        foreach (var id in ids)
        {
            tiers.Delete(id);
        }
    }

    private void SavePendingDeletions()
    {
        var pendingIds = tiers.PendingDeletions;
        if (pendingIds.SetEquals(_savedIds))
        {
            return;
        }

        var content = string.Concat(pendingIds.Select(id => id.ToString(IdFormat) + '\n'));
        disk.Replace(_path, Encoding.UTF8.GetBytes(content), sync: true);
        _savedIds = pendingIds;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Path} cannot be updated, so a restart may leave objects of deleted topics in tiered storage: "
            + "{Reason}")]
    private static partial void NotUpdated(ILogger log, string path, string reason);
}
