using System.Buffers.Binary;

namespace Milena.Network;

/// <summary>Reads frames from a socket or another stream: several small frames with one read, a large frame straight into its own array.</summary>
/// <param name="receive">Completes with the number of bytes that came, which is 0 when the client has closed.</param>
/// <param name="onProgress">Called on progress: bytes arrived, or the frame got more memory.</param>
internal sealed class RequestReader(Func<Memory<byte>, ValueTask<int>> receive, Action onProgress)
{
    /// <summary>Space for a few small requests. This is the only buffer of an idle connection.</summary>
    /// <remarks>A frame's first array must take all of it.</remarks>
    public const int AheadBytes = RequestFrame.SmallestSize;

    private readonly byte[] _ahead = new byte[AheadBytes];
    private int _from;
    private int _to;

    /// <returns>True when that many bytes, a few at most, are buffered; false if the client closed first.</returns>
    public ValueTask<bool> HasAsync(int bytes) => _to - _from >= bytes ? ValueTask.FromResult(true) : ReadAheadAsync(bytes);

    private async ValueTask<bool> ReadAheadAsync(int bytes)
    {
        while (_to - _from < bytes)
        {
            _ahead.AsSpan(_from.._to).CopyTo(_ahead);
            _to -= _from;
            _from = 0;
            var read = await receive(_ahead.AsMemory(_to));
            onProgress();
            if (read == 0)
            {
                return false;
            }

            _to += read;
        }

        return true;
    }

    /// <returns>The size of the next frame. <see cref="HasAsync"/> must have confirmed its bytes.</returns>
    public int TakeSize()
    {
        var size = BinaryPrimitives.ReadInt32BigEndian(_ahead.AsSpan(_from));
        _from += sizeof(int);
        return size;
    }

    /// <returns>The frame's API key, without consuming it. Its bytes must be buffered too.</returns>
    public short PeekApiKey() => BinaryPrimitives.ReadInt16BigEndian(_ahead.AsSpan(_from));

    /// <returns>False when the client has closed before the frame's end.</returns>
    public async ValueTask<bool> FillAsync(RequestFrame frame)
    {
        await EnsureCapacityAsync(frame);
        var bufferedBytes = Math.Min(_to - _from, frame.Free.Length);
        _ahead.AsSpan(_from, bufferedBytes).CopyTo(frame.Free.Span);
        frame.Advance(bufferedBytes);
        _from += bufferedBytes;
        while (!frame.IsComplete)
        {
            if (frame.Free.IsEmpty)
            {
                await EnsureCapacityAsync(frame);
            }

            var read = await receive(frame.Free);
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
