namespace Milena.Remoting;

/// <summary>The sending side of one direction of a session. Collects bytes into pieces, and waits while the receiver's window is full.</summary>
/// <remarks>One writer at a time; <see cref="Taken"/> and <see cref="End"/> may come from any thread.</remarks>
/// <param name="send">Gives a piece to the transport. Must be quick.</param>
/// <param name="window">How many unconsumed bytes the receiver allows.</param>
public sealed class OutgoingPieces(Action<Piece> send, int window)
{
    private readonly Lock _gate = new();
    private byte[] _piece = [];
    private int _filled = Piece.HeaderBytes;
    private long _sent;
    private long _taken;
    private Exception? _end;
    private TaskCompletionSource? _capacity;

    /// <summary>Space for the next bytes, at least one; to be followed by <see cref="AdvanceAsync"/>.</summary>
    public Memory<byte> Free
    {
        get
        {
            if (_piece.Length == 0)
            {
                _piece = GC.AllocateUninitializedArray<byte>(Piece.MaxBytes);
            }

            return _piece.AsMemory(_filled);
        }
    }

    /// <summary>Commits bytes that were written to <see cref="Free"/>, and sends the piece if it is full.</summary>
    /// <exception cref="IOException">The session has ended.</exception>
    public ValueTask AdvanceAsync(int bytes)
    {
        _filled += bytes;
        return _filled == _piece.Length ? FlushAsync() : ValueTask.CompletedTask;
    }

    /// <summary>Completes when all bytes are in pieces. The last piece may not be sent yet.</summary>
    /// <exception cref="IOException">The session has ended.</exception>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var free = Free;
            var part = Math.Min(bytes.Length, free.Length);
            bytes[..part].CopyTo(free);
            bytes = bytes[part..];
            await AdvanceAsync(part).ConfigureAwait(false);
        }
    }

    /// <summary>Sends what has been gathered.</summary>
    /// <exception cref="IOException">The session has ended.</exception>
    public async ValueTask FlushAsync()
    {
        var bytes = _filled - Piece.HeaderBytes;
        if (bytes == 0)
        {
            return;
        }

        while (!TryTakeCredit(bytes, out var creditAvailable))
        {
            await creditAvailable.ConfigureAwait(false);
        }

        byte[] pieceBytes;
        if (_filled == _piece.Length)
        {
            pieceBytes = _piece;
            _piece = [];
        }
        else
        {
            // A partial piece is copied out, so that the buffer can be reused.
            pieceBytes = _piece[.._filled];
        }

        var piece = Piece.Of(_sent - bytes, pieceBytes);
        _filled = Piece.HeaderBytes;
        send(piece);
    }

    /// <summary>Records the total bytes that the receiver has consumed, which frees credit.</summary>
    public void Taken(long bytes)
    {
        lock (_gate)
        {
            _taken = Math.Max(_taken, bytes);
            Interlocked.Exchange(ref _capacity, null)?.SetResult();
        }
    }

    /// <summary>Stops sending. A waiting writer fails with this reason.</summary>
    public void End(Exception reason)
    {
        lock (_gate)
        {
            _end ??= reason;
            Interlocked.Exchange(ref _capacity, null)?.SetResult();
        }
    }

    private bool TryTakeCredit(int bytes, out Task creditAvailable)
    {
        lock (_gate)
        {
            if (_end is not null)
            {
                throw new IOException(_end.Message, _end);
            }

            // One piece may always go, however small the window is.
            if (_sent == _taken || _sent + bytes - _taken <= window)
            {
                _sent += bytes;
                creditAvailable = Task.CompletedTask;
                return true;
            }

            _capacity ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            creditAvailable = _capacity.Task;
            return false;
        }
    }
}
