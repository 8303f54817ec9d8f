namespace Milena.Remoting;

/// <summary>One direction of a session as its receiver sees it: checks that no piece is missing, and tells when the sender must hear what was taken.</summary>
public sealed class IncomingCredit(int window)
{
    private long _arrived;
    private long _taken;
    private long _told;

    /// <summary>What was taken so far.</summary>
    public long TakenBytes => Interlocked.Read(ref _taken);

    /// <returns>Null for the piece that comes next, else why the session must end.</returns>
    public string? WhyRefused(Piece piece)
    {
        if (piece.Position != _arrived)
        {
            return $"a piece is missing: byte {_arrived} was to come next, and byte {piece.Position} came";
        }

        _arrived += piece.Body.Length;
        return _arrived - TakenBytes > (long)window + Piece.MaxBytes ? $"more than {window} bytes came without waiting until they were taken" : null;
    }

    /// <summary>So many bytes need no more room here. One caller at a time.</summary>
    /// <returns>Whether the sender should hear of it now: it may be about to wait.</returns>
    public bool Take(int bytes)
    {
        var taken = Interlocked.Add(ref _taken, bytes);
        if (taken - _told < window / 4)
        {
            return false;
        }

        _told = taken;
        return true;
    }
}
