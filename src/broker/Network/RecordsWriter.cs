using Microsoft.Win32.SafeHandles;
using Milena.Protocol;
using Milena.Threading;

namespace Milena.Network;

/// <summary>
/// Sends a response's records, straight from their file to the socket or in chunks. On the calling thread it reads only
/// from the page cache.
/// </summary>
/// <remarks>
/// Requests run on one thread per processor. Old records must be read from the disk, and if those reads blocked the
/// request threads, a few consumers could stall the whole node.
/// </remarks>
internal sealed class RecordsWriter(IClientSocket socket, SendBuffer buffer, Func<Action, Task> onDiskThread)
{
    /// <summary>
    /// Records fill the buffer up to this size: large enough for few system calls, small enough to keep memory flat.
    /// </summary>
    private const int ChunkBytes = 128 * 1024;

    /// <summary>
    /// Records of at least this size are sent with sendfile. Smaller ones are cheaper to copy into the same send as the
    /// bytes around them (<c>FetchResponseBenchmarks</c>: with 64 KiB copying is faster, with 256 KiB it is slower).
    /// </summary>
    private const int MinSendFileBytes = 128 * 1024;

    /// <summary>
    /// The limit for one sendfile call. It bounds how long a consumer of old records occupies a disk thread.
    /// </summary>
    private const int MaxSendFileBytes = 1024 * 1024;

    /// <summary>
    /// When sendfile would block, this many bytes go through a plain send, which completes when the socket has space
    /// again.
    /// </summary>
    private const int BackpressureChunkBytes = 4 * 1024;

    /// <exception cref="EndOfStreamException">The file is shorter than the response has announced.</exception>
    public async ValueTask WriteAsync(IRecordsSource source)
    {
        var sent = 0;
        if (source.Length >= MinSendFileBytes)
        {
            sent = await SendFromFileAsync(source);
        }

        while (sent < source.Length)
        {
            // Flush only when more records follow, so that the response's last fields share a send with the last chunk.
            if (buffer.Count >= ChunkBytes)
            {
                await buffer.FlushAsync(more: true);
            }

            sent += await ReadIntoBufferAsync(source, sent, ChunkBytes - buffer.Count);
        }
    }

    /// <returns>The number of bytes sent; less than the source's length if sendfile cannot be used.</returns>
    private async ValueTask<int> SendFromFileAsync(IRecordsSource source)
    {
        if (!socket.CanSendFiles)
        {
            return 0;
        }

        await buffer.FlushAsync(more: true);
        var sent = 0;
        while (sent < source.Length && source.TryGetFile(out var file, out var position))
        {
            var length = Math.Min(source.Length - sent, MaxSendFileBytes);
            SendFileResult result;
            int sentBytes;
            var isKnownCached = sent == 0 && source.WasCached;
            if (isKnownCached || CachedFile.IsRangeCached(file, position + sent, length))
            {
                (result, sentBytes) = socket.SendFile(file, position + sent, length);
            }
            else
            {
                (result, sentBytes) = await SendOnDiskThreadAsync(file, position + sent, length);
            }

            source.ReleaseFile();
            switch (result)
            {
                case SendFileResult.Refused:
                    return sent;
                case SendFileResult.Sent:
                    sent += sentBytes;
                    break;
                default:
                    sent += await ReadIntoBufferAsync(source, sent, BackpressureChunkBytes);
                    await buffer.FlushAsync(more: true);
                    break;
            }
        }

        return sent;
    }

    private async Task<(SendFileResult Sending, int Taken)> SendOnDiskThreadAsync(
        SafeFileHandle file, long position, int length)
    {
        (SendFileResult, int) result = default;
        await onDiskThread(() => result = socket.SendFile(file, position, length));
        return result;
    }

    private async ValueTask<int> ReadIntoBufferAsync(IRecordsSource source, int position, int maxBytes)
    {
        var destination = buffer.GetMemory(Math.Min(maxBytes, source.Length - position));
        var read = await RecordsReader.ReadAsync(source, position, destination, onDiskThread);
        buffer.Advance(read);
        return read;
    }
}
