using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Milena.Network;

/// <summary>
/// Reads frames from a socket or another stream: several small frames with one read, a large frame straight into its
/// own array.
/// </summary>
/// <param name="receive">Completes with the number of bytes that came, which is 0 when the client has closed.</param>
/// <param name="onProgress">Called on progress: bytes arrived, or the frame got more memory.</param>
internal sealed class RequestReader(Func<Memory<byte>, ValueTask<int>> receive, Action onProgress)
{
    /// <summary>Space for a few small requests. This is the only buffer of an idle connection.</summary>
    /// <remarks>Must not exceed a frame's smallest buffer, because the bytes are copied there in one step.</remarks>
    public const int ReadAheadBytes = RequestFrame.MinBufferBytes;

    private readonly byte[] _readAheadBuffer = new byte[ReadAheadBytes];
    private int _bufferStart;
    private int _bufferEnd;

    /// <summary>Reads ahead until the given small number of bytes is buffered.</summary>
    /// <returns>False if the client closed the connection first.</returns>
    public ValueTask<bool> TryBufferAsync(int bytes) =>
        _bufferEnd - _bufferStart >= bytes ? ValueTask.FromResult(true) : ReadAheadAsync(bytes);

    // Every idle connection waits here, so the state is reused. Only the caller needs to resume in its context.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> ReadAheadAsync(int bytes)
    {
        while (_bufferEnd - _bufferStart < bytes)
        {
            _readAheadBuffer.AsSpan(_bufferStart.._bufferEnd).CopyTo(_readAheadBuffer);
            _bufferEnd -= _bufferStart;
            _bufferStart = 0;
            var read = await receive(_readAheadBuffer.AsMemory(_bufferEnd)).ConfigureAwait(false);
            onProgress();
            if (read == 0)
            {
                return false;
            }

            _bufferEnd += read;
        }

        return true;
    }

    /// <returns>The size of the next frame. <see cref="TryBufferAsync"/> must have confirmed its bytes.</returns>
    public int ReadFrameSize()
    {
        var size = BinaryPrimitives.ReadInt32BigEndian(_readAheadBuffer.AsSpan(_bufferStart));
        _bufferStart += sizeof(int);
        return size;
    }

    /// <returns>The frame's API key, without consuming it. Its bytes must be buffered too.</returns>
    public short PeekApiKey() => BinaryPrimitives.ReadInt16BigEndian(_readAheadBuffer.AsSpan(_bufferStart));

    /// <returns>False when the client has closed before the frame's end.</returns>
    public async ValueTask<bool> FillAsync(RequestFrame frame)
    {
        await EnsureCapacityAsync(frame);
        var bufferedBytes = Math.Min(_bufferEnd - _bufferStart, frame.FreeSpace.Length);
        _readAheadBuffer.AsSpan(_bufferStart, bufferedBytes).CopyTo(frame.FreeSpace.Span);
        frame.Advance(bufferedBytes);
        _bufferStart += bufferedBytes;
        while (!frame.IsComplete)
        {
            if (frame.FreeSpace.IsEmpty)
            {
                await EnsureCapacityAsync(frame);
            }

            var read = await receive(frame.FreeSpace);
            onProgress();
            if (read == 0)
            {
                return false;
            }

            frame.Advance(read);
        }

        return true;
    }

    private ValueTask EnsureCapacityAsync(RequestFrame frame)
    {
        var capacity = frame.EnsureCapacityAsync();
        return capacity.IsCompleted ? capacity : WaitForMemoryAsync(capacity);
    }

    private async ValueTask WaitForMemoryAsync(ValueTask capacity)
    {
        await capacity;
        onProgress();
    }
}
