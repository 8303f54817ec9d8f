using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Storage;

namespace Milena.Host.Child;

/// <summary>
/// Keeps two children out of one data directory. The broker's lock does not, because the child of a killed broker may
/// still be ending.
/// </summary>
internal sealed partial class ChildLock(string directory, TimeProvider time, ILogger log) : INodeService
{
    private const string FileName = "services.lock";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private IDisposable? _lock;

    public string Name => "child-lock";

    public async Task StartAsync(CancellationToken stopping)
    {
        var path = Path.Combine(directory, FileName);
        try
        {
            _lock = await WaitForLockAsync(path, stopping);
        }
        catch (Exception e) when (e.IsDiskError())
        {
            // The services also run on a node whose first directory is full or has failed.
            NotLocked(log, path, e.Message);
        }
    }

    public Task StopAsync()
    {
        _lock?.Dispose();
        return Task.CompletedTask;
    }

    private async Task<IDisposable> WaitForLockAsync(string path, CancellationToken stopping)
    {
        var startedAt = time.GetTimestamp();
        while (time.GetElapsedTime(startedAt) < Timeout)
        {
            if (PhysicalDisk.Instance.TryLock(path) is { } fileLock)
            {
                return fileLock;
            }

            await Task.Delay(RetryInterval, time, stopping);
        }

        throw new StartupException($"The services of an earlier node still hold {path}. End their process.");
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The services run without the lock {Path}: {Reason}")]
    private static partial void NotLocked(ILogger log, string path, string reason);
}
