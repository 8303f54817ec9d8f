namespace Milena.Remoting;

/// <summary>
/// The sending side of a session's flow control. Splits the byte stream into chunks (<see cref="Piece"/>), and waits
/// while the receiver's window is full.
/// </summary>
/// <remarks>One writer at a time; <see cref="Taken"/> and <see cref="End"/> may come from any thread.</remarks>
/// <param name="send">Gives a piece to the transport. Must be quick.</param>
/// <param name="window">How many unconsumed bytes the receiver allows.</param>
internal sealed class OutgoingPieces(Action<Piece> send, int window)
{
    private readonly Lock _gate = new();
    private byte[] _buffer = [];
    private int _filled = Piece.HeaderBytes;
    private long _sentBytes;
    private long _consumedBytes;
    private Exception? _endReason;
    private TaskCompletionSource? _creditSignal;

    /// <summary>The free buffer space, at least one byte. Write to it, then call <see cref="AdvanceAsync"/>.</summary>
    public Memory<byte> Free
    {
        get
        {
            if (_buffer.Length == 0)
            {
                _buffer = GC.AllocateUninitializedArray<byte>(Piece.MaxBytes);
            }

            return _buffer.AsMemory(_filled);
        }
    }

    /// <summary>Commits bytes that were written to <see cref="Free"/>, and sends the piece if it is full.</summary>
    /// <exception cref="IOException">The session has ended.</exception>
    public ValueTask AdvanceAsync(int bytes)
    {
        _filled += bytes;
        return _filled == _buffer.Length ? FlushAsync() : ValueTask.CompletedTask;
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

    /// <summary>Sends the buffered bytes as one piece.</summary>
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
        if (_filled == _buffer.Length)
        {
            pieceBytes = _buffer;
            _buffer = [];
        }
        else
        {
            // A partial piece is copied out, so that the buffer can be reused.
            pieceBytes = _buffer[.._filled];
        }

        var piece = Piece.Of(_sentBytes - bytes, pieceBytes);
        _filled = Piece.HeaderBytes;
        send(piece);
    }

    /// <summary>Records the total bytes that the receiver has consumed, which frees credit.</summary>
    public void Taken(long bytes)
    {
        lock (_gate)
        {
            _consumedBytes = Math.Max(_consumedBytes, bytes);
            Interlocked.Exchange(ref _creditSignal, null)?.SetResult();
        }
    }

    /// <summary>Stops sending. A waiting writer fails with this reason.</summary>
    public void End(Exception reason)
    {
        lock (_gate)
        {
            _endReason ??= reason;
            Interlocked.Exchange(ref _creditSignal, null)?.SetResult();
        }
    }

    private bool TryTakeCredit(int bytes, out Task creditAvailable)
    {
        lock (_gate)
        {
            if (_endReason is not null)
            {
                throw new IOException(_endReason.Message, _endReason);
            }

            // Always allow one piece when nothing is outstanding, even if the piece is larger than the window.
            if (_sentBytes == _consumedBytes || _sentBytes + bytes - _consumedBytes <= window)
            {
                _sentBytes += bytes;
                creditAvailable = Task.CompletedTask;
                return true;
            }

            _creditSignal ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            creditAvailable = _creditSignal.Task;
            return false;
        }
    }
}
