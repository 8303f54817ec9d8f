using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Host.Services;

/// <summary>
/// Restarts the node within its process when a log directory that was too full to open has space again.
/// </summary>
/// <remarks>A restart is needed because a broker declares its directories only when it registers.</remarks>
internal sealed partial class FullDirectoriesService(
    LogDirectories directories, BrokerLifecycle lifecycle, NodeTerminator terminator, ILogger log) : INodeService
{
    /// <summary>
    /// How much the free space must grow before a restart. An absolute threshold would not work, because a disk that
    /// has run out of quota or inodes still reports free bytes.
    /// </summary>
    private const long MinFreedBytes = 16 << 20;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _watches = [];

    /// <summary>
    /// Measured before the logs load, because an operator may free space while the node still starts.
    /// </summary>
    private readonly Dictionary<string, long?> _firstFreeBytes = directories.Paths.ToDictionary(
        path => path, TryMeasureFreeBytes);

    public string Name => "full-directories";

    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    public Task StartAsync(CancellationToken stopping)
    {
        var fullDirectories = directories.Failures.Where(
            failure => Shortages.Classify(failure.Value) == Shortage.Space);
        foreach (var (path, _) in fullDirectories)
        {
            var loop = SupervisedLoop.Restarts((error, _) => SpaceUnknown(log, path, error.Message));
            _watches.Add(loop.RunAsync(() => RestartWhenFreedAsync(path), _stopping.Token));
        }

        return Task.CompletedTask;
    }

    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_watches);
    }

    private async Task RestartWhenFreedAsync(string path)
    {
        var freeBytes = MeasureFreeBytes(path);
        var lowestBytes = _firstFreeBytes.GetValueOrDefault(path) ?? freeBytes;
        while (freeBytes < lowestBytes + MinFreedBytes)
        {
            lowestBytes = Math.Min(lowestBytes, freeBytes);
            await Task.Delay(CheckInterval, _stopping.Token);
            freeBytes = MeasureFreeBytes(path);
        }

        await lifecycle.LeaveToOthersAsync(lifecycle.HandOverTimeout);
        terminator.RequestRestart($"The log directory '{path}' has space again.");
    }

    /// <returns>Null if the disk has failed. The log directory reports that failure itself.</returns>
    private static long? TryMeasureFreeBytes(string path)
    {
        try
        {
            return MeasureFreeBytes(path);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            return null;
        }
    }

    /// <summary>Uses the nearest existing parent if the disk was too full to create the directory.</summary>
    private static long MeasureFreeBytes(string path)
    {
        if (!Directory.Exists(path) && Path.GetDirectoryName(path) is { } parent)
        {
            return MeasureFreeBytes(parent);
        }

        return PhysicalDisk.Instance.Space(path).UsableBytes;
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The free space of the log directory '{Path}' cannot be read: {Reason}")]
    private static partial void SpaceUnknown(ILogger log, string path, string reason);
}
