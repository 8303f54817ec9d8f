using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Host.Commands;

/// <summary>
/// Enables the <see cref="DescriptorReserve"/> of file descriptors in a node's process, and prevents assembly loads
/// from exhausting that reserve.
/// </summary>
internal sealed partial class DescriptorGuard : IDescriptorOwner, IDisposable
{
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    /// <summary>Assemblies that would otherwise load only with the first partition or compressed batch.</summary>
    private static readonly string[] LateAssemblies =
        [
            "Akka.Persistence",
            "K4os.Compression.LZ4",
            "K4os.Hash.xxHash",
            "Snappier",
            "System.Runtime.CompilerServices.Unsafe",
        ];

    private readonly ILogger _log;
    private readonly CancellationToken _stopping;
    private readonly Lock _gate = new();
    private long? _warnedAt;

    public DescriptorGuard(ILogger log, CancellationToken stopping)
    {
        _log = log;
        _stopping = stopping;
        PreloadLateAssemblies();
        DescriptorReserve.Owner = this;
        AppDomain.CurrentDomain.AssemblyLoad += WaitForReserve;
    }

    public bool TryCloseIdleFile() => PhysicalDisk.Instance.OpenFiles.TryCloseOne();

    public void ReportShortage()
    {
        lock (_gate)
        {
            if (_warnedAt is { } warnedAt && Stopwatch.GetElapsedTime(warnedAt) < WarningInterval)
            {
                return;
            }

            _warnedAt = Stopwatch.GetTimestamp();
        }

        DescriptorsShort(_log, DescriptorTable.ReadLimit());
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.AssemblyLoad -= WaitForReserve;
        DescriptorReserve.Owner = null;
    }

    /// <summary>
    /// Loads these assemblies up front. The process's reserve does not help when the system-wide descriptor limit is
    /// reached, and the broker must survive that case too.
    /// </summary>
    private static void PreloadLateAssemblies()
    {
        foreach (var name in LateAssemblies)
        {
            Assembly.Load(name);
        }

        // Compress one byte to load the native library of gzip and Zstandard as well.
        using var compressed = new PooledBytes(capacity: 32);
        Compression.Compress(CompressionCodec.Gzip, level: 1, [0], compressed);
    }

    /// <summary>
    /// Blocks a thread that has just loaded an assembly until the reserve is refilled, so that its next load has free
    /// descriptors. The wait comes after the load because .NET raises no event before one.
    /// </summary>
    private void WaitForReserve(object? sender, AssemblyLoadEventArgs loaded)
    {
        while (!DescriptorReserve.TryRestore(DescriptorReserve.Minimum) && !_stopping.IsCancellationRequested)
        {
            Thread.Sleep(DescriptorReserve.RetryInterval);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Nearly all {Limit} file descriptors are in use. New connections, and code that is"
            + " not loaded yet, wait until others close. Raise the limit with ulimit -n")]
    private static partial void DescriptorsShort(ILogger log, int limit);
}
