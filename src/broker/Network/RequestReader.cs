using System.Buffers.Binary;

namespace Milena.Network;

/// <summary>Takes frames off a socket, or another stream: of small ones several at a time, of a large one the bytes straight into its own array.</summary>
/// <param name="receive">Completes with the number of bytes that came, which is 0 when the client has closed.</param>
/// <param name="wentOn">Called whenever something came, or there is room for more again.</param>
internal sealed class RequestReader(Func<Memory<byte>, ValueTask<int>> receive, Action wentOn)
{
    /// <summary>Holds a small request or a few, and is all that a silent connection costs in buffers.</summary>
    private const int AheadBytes = 1024;

    private readonly byte[] _ahead = new byte[AheadBytes];
    private int _from;
    private int _to;

    /// <returns>True when so many bytes are here, a few at most; false when the client has closed before.</returns>
    public async ValueTask<bool> HasAsync(int bytes)
    {
        while (_to - _from < bytes)
        {
            _ahead.AsSpan(_from.._to).CopyTo(_ahead);
            (_from, _to) = (0, _to - _from);
            var read = await ReceiveAsync(_ahead.AsMemory(_to));
            if (read == 0)
            {
                return false;
            }

            _to += read;
        }

        return true;
    }

    /// <returns>The size that the next frame announces, of which <see cref="HasAsync"/> has told that it is here.</returns>
    public int TakeSize()
    {
        var size = BinaryPrimitives.ReadInt32BigEndian(_ahead.AsSpan(_from));
        _from += sizeof(int);
        return size;
    }

    /// <returns>The API key that the frame begins with, which stays in it. Likewise.</returns>
    public short PeekApiKey() => BinaryPrimitives.ReadInt16BigEndian(_ahead.AsSpan(_from));

    /// <returns>False when the client has closed before the frame's end.</returns>
    public async ValueTask<bool> FillAsync(RequestFrame frame)
    {
        await MakeRoomAsync(frame);
        var ahead = Math.Min(_to - _from, frame.Free.Length);
        _ahead.AsSpan(_from, ahead).CopyTo(frame.Free.Span);
        frame.Advance(ahead);
        _from += ahead;
        while (!frame.IsComplete)
        {
            if (frame.Free.IsEmpty)
            {
                await MakeRoomAsync(frame);
            }

            var read = await ReceiveAsync(frame.Free);
            if (read == 0)
            {
                return false;
            }

            frame.Advance(read);
        }

        return true;
    }

    private async ValueTask MakeRoomAsync(RequestFrame frame)
    {
        await frame.MakeRoomAsync();
        wentOn();
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        var read = await receive(destination);
        wentOn();
        return read;
    }
}
