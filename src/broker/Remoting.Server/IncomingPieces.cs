using System.Threading.Channels;
using Milena.Remoting;

namespace Milena.Remoting.Server;

/// <summary>
/// Presents the chunks received from a client as a byte stream, like a socket. The session's flow-control window bounds
/// the number of unread bytes.
/// </summary>
/// <param name="taken">Called with the number of bytes consumed, which frees that much of the window.</param>
internal sealed class IncomingPieces(Action<int> taken)
{
    private readonly Channel<Piece> _pieces = Channel.CreateUnbounded<Piece>(
        new UnboundedChannelOptions { SingleReader = true });
    private ReadOnlyMemory<byte> _unreadBytes;

    public void Add(Piece piece) => _pieces.Writer.TryWrite(piece);

    /// <summary>Ends the stream after the bytes that have already arrived.</summary>
    public void Complete() => _pieces.Writer.TryComplete();

    /// <summary>Reads the next bytes. Must not be called concurrently.</summary>
    /// <returns>The number of bytes read; 0 at the end of the stream.</returns>
    public ValueTask<int> ReceiveAsync(Memory<byte> destination)
    {
        if (_unreadBytes.IsEmpty && !TryMoveToNextPiece())
        {
            return new ValueTask<int>(ReceiveFromNextPieceAsync(destination));
        }

        return ValueTask.FromResult(ConsumeBytes(destination));
    }

    private async Task<int> ReceiveFromNextPieceAsync(Memory<byte> destination)
    {
        while (await _pieces.Reader.WaitToReadAsync())
        {
            if (TryMoveToNextPiece())
            {
                return ConsumeBytes(destination);
            }
        }

        return 0;
    }

    private bool TryMoveToNextPiece()
    {
        while (_pieces.Reader.TryRead(out var piece))
        {
            if (!piece.Body.IsEmpty)
            {
                _unreadBytes = piece.Body;
                return true;
            }
        }

        return false;
    }

    private int ConsumeBytes(Memory<byte> destination)
    {
        var bytes = Math.Min(destination.Length, _unreadBytes.Length);
        _unreadBytes[..bytes].CopyTo(destination);
        _unreadBytes = _unreadBytes[bytes..];
        taken(bytes);
        return bytes;
    }
}
