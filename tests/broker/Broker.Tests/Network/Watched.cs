using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;
using Milena.Protocol;
using Milena.Support;
using Milena.Threading;

namespace Milena.Broker.Tests.Network;

/// <summary>
/// Another source's bytes, with its file shown or kept to itself, and a count of what was read instead of sent from the
/// file.
/// </summary>
internal sealed class Watched(IRecordsSource inner, bool showsFile) : IRecordsSource
{
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _bytesRead;
    private volatile bool _isReadOnPool;

    public int Length => inner.Length;

    public long BytesRead => Interlocked.Read(ref _bytesRead);

    /// <summary>Whether a thread that everybody shares has read, and may have waited for the disk.</summary>
    public bool IsReadOnPool => _isReadOnPool;

    public int Read(int position, Span<byte> destination)
    {
        _isReadOnPool |= Thread.CurrentThread.IsThreadPoolThread || EventLoop.OfThread is not null;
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

    public async Task DisposedAsync()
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
