using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;
using Milena.Protocol;
using Milena.Support;
using Milena.Threading;

namespace Milena.Broker.Tests.Network;

/// <summary>
/// Wraps a records source, and counts the bytes that are copied instead of being sent directly from the file. If
/// <paramref name="showsFile"/> is false, the file is hidden, which forces copying.
/// </summary>
internal sealed class Watched(IRecordsSource inner, bool showsFile) : IRecordsSource
{
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _bytesRead;
    private volatile bool _isReadOnPool;

    public int Length => inner.Length;

    public long BytesRead => Interlocked.Read(ref _bytesRead);

    /// <summary>Whether a read ran on a thread pool or event loop thread, which disk I/O must not block.</summary>
    public bool IsReadOnPool => _isReadOnPool;

    public int Read(int position, Span<byte> destination)
    {
        _isReadOnPool |= Thread.CurrentThread.IsThreadPoolThread || EventLoop.ForCurrentThread is not null;
        var read = inner.Read(position, destination);
        Interlocked.Add(ref _bytesRead, read);
        return read;
    }

    public bool TryGetFile([NotNullWhen(true)] out SafeFileHandle? file, out long start)
    {
        file = null;
        start = 0;
        return showsFile && inner.TryGetFile(out file, out start);
    }

    public void ReleaseFile() => inner.ReleaseFile();

    public async Task WaitUntilDisposedAsync()
    {
        try
        {
            await _disposed.Task.InTime();
        }
        catch (TimeoutException)
        {
            Assert.Fail($"The records were not let go of within {Wait.Timeout}");
        }
    }

    public void Dispose()
    {
        inner.Dispose();
        _disposed.TrySetResult();
    }
}
