namespace Milena.Remoting;

/// <summary>
/// The receiving side of a session's flow control. Checks that no <see cref="Piece"/> (chunk of the byte stream) is
/// missing, and decides when to report the consumed bytes, which lets the sender send more.
/// </summary>
internal sealed class IncomingCredit(int window)
{
    private const int ReportsPerWindow = 4;

    private long _receivedBytes;
    private long _consumedBytes;
    private long _reportedBytes;

    /// <summary>The total bytes consumed so far.</summary>
    public long TakenBytes => Interlocked.Read(ref _consumedBytes);

    /// <summary>Checks a piece that has arrived.</summary>
    /// <returns>Null if this is the expected piece; otherwise the reason why the session must end.</returns>
    public string? WhyRefused(Piece piece)
    {
        if (piece.Position != _receivedBytes)
        {
            return $"a piece is missing: byte {_receivedBytes} was to come next, and byte {piece.Position} came";
        }

        _receivedBytes += piece.Body.Length;
        var unconsumedBytes = _receivedBytes - TakenBytes;
        if (unconsumedBytes > (long)window + Piece.MaxBytes)
        {
            return $"more than {window} bytes came without waiting until they were taken";
        }

        return null;
    }

    /// <summary>Marks bytes as consumed. Not thread-safe.</summary>
    /// <returns>Whether to report the consumed bytes now, because the sender may soon run out of credit.</returns>
    public bool Take(int bytes)
    {
        var consumed = Interlocked.Add(ref _consumedBytes, bytes);
        if (consumed - _reportedBytes < window / ReportsPerWindow)
        {
            return false;
        }

        _reportedBytes = consumed;
        return true;
    }
}
