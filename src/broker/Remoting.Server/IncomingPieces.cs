using System.Threading.Channels;
using Milena.Remoting;

namespace Milena.Remoting.Server;

/// <summary>The bytes that come from a client, to be read as from a socket. What is not read yet is bounded by the session's window.</summary>
/// <param name="taken">Called with the number of bytes consumed, which frees that much of the window.</param>
internal sealed class IncomingPieces(Action<int> taken)
{
    private readonly Channel<Piece> _pieces = Channel.CreateUnbounded<Piece>(new UnboundedChannelOptions { SingleReader = true });
    private ReadOnlyMemory<byte> _rest;

    public void Add(Piece piece) => _pieces.Writer.TryWrite(piece);

    /// <summary>Ends the stream after the bytes that have already arrived.</summary>
    public void Complete() => _pieces.Writer.TryComplete();

    /// <summary>One reader at a time.</summary>
    /// <returns>0 at the end.</returns>
    public ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        if (_rest.IsEmpty && !TryNext())
        {
            return new ValueTask<int>(WaitAsync(destination));
        }

        return ValueTask.FromResult(Take(destination));
    }

    private async Task<int> WaitAsync(Memory<byte> destination)
    {
        while (await _pieces.Reader.WaitToReadAsync())
        {
            if (TryNext())
            {
                return Take(destination);
            }
        }

        return 0;
    }

    private bool TryNext()
    {
        while (_pieces.Reader.TryRead(out var piece))
        {
            if (!piece.Body.IsEmpty)
            {
                _rest = piece.Body;
                return true;
            }
        }

        return false;
    }

    private int Take(Memory<byte> destination)
    {
        var bytes = Math.Min(destination.Length, _rest.Length);
        _rest[..bytes].CopyTo(destination);
        _rest = _rest[bytes..];
        taken(bytes);
        return bytes;
    }
}
