using Milena.Replication;

namespace Milena.Host.Services;

/// <summary>
/// Handles disk failures while the node runs, and closes all logs when the node stops.
/// </summary>
/// <remarks>This service starts first and stops last, because every other service may write to a log.</remarks>
internal sealed class LogDirectoriesService(
    DataDirectories directories, ReplicaHost replicas, BrokerLifecycle lifecycle, NodeTerminator terminator)
    : INodeService
{
    public const string ServiceName = "log-directories";

    private volatile bool _areLogsLoaded;

    public string Name => ServiceName;

    public IReadOnlyList<string> After => [];

    /// <summary>
    /// No limit: logs that are not closed completely must be checked at the next start, which takes longer than waiting
    /// here.
    /// </summary>
    public TimeSpan StopTimeout => Timeout.InfiniteTimeSpan;

    public Task StartAsync(CancellationToken stopping)
    {
        directories.Logs.Failed += OnDirectoryFailed;
        return Task.CompletedTask;
    }

    /// <summary>
    /// Records that all partition logs are open. Only after this may a stop mark the directories as cleanly closed.
    /// </summary>
    public void MarkLogsLoaded() => _areLogsLoaded = true;

    public Task StopAsync()
    {
        if (_areLogsLoaded)
        {
            replicas.Close(lifecycle.Epoch);
            directories.CloseMetadata();
        }
        else
        {
            replicas.Dispose();
            directories.Dispose();
        }

        return Task.CompletedTask;
    }

    public Task KillAsync()
    {
        replicas.Dispose();
        directories.Dispose();
        return Task.CompletedTask;
    }

    private void OnDirectoryFailed(string path, Exception error)
    {
        if (path == directories.Metadata.FullPath)
        {
            terminator.Fail(
                $"The disk under {path}, which holds the metadata log, failed: {FormatRepairAdvice(error)}", error);
        }
        else if (directories.Logs.AllOffline)
        {
            _ = HandOverAndTerminateAsync(path, error);
        }
        else
        {
            lifecycle.DirectoryFailed();
        }
    }

    /// <summary>
    /// Ends the node after its last log directory has failed. Other brokers take over its partitions first, if the
    /// controller is reachable.
    /// </summary>
    private async Task HandOverAndTerminateAsync(string path, Exception error)
    {
        await lifecycle.LeaveAsync(lifecycle.HandOverTimeout);
        terminator.Fail(
            $"The disk under {path}, the last log directory that worked, failed: {FormatRepairAdvice(error)}", error);
    }

    private static string FormatRepairAdvice(Exception error) =>
        $"{error.Message.TrimEnd('.')}. Repair the disk, and start the node again.";
}
