using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Host.Commands;

/// <summary>
/// Turns on the <see cref="DescriptorReserve"/> in the process of a node, and keeps the loading of code from using it
/// up.
/// </summary>
internal sealed partial class DescriptorGuard : IDescriptorOwner, IDisposable
{
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    /// <summary>What a broker needs only for its first partition, or its first batch of a codec.</summary>
    private static readonly string[] LateAssemblies =
        [
            "Akka.Persistence",
            "K4os.Compression.LZ4",
            "K4os.Hash.xxHash",
            "Snappier",
            "ZstdSharp",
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
    /// No reserve helps when the whole system is out of descriptors, and the broker must outlast that too.
    /// </summary>
    private static void PreloadLateAssemblies()
    {
        foreach (var name in LateAssemblies)
        {
            Assembly.Load(name);
        }

        // Gzip also has a native library.
        using var compressed = new PooledBytes(capacity: 32);
        Compression.Compress(CompressionCodec.Gzip, level: 1, [0], compressed);
    }

    /// <summary>
    /// .NET has no event before a load. So a thread that has loaded one assembly waits here until its next is safe.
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
