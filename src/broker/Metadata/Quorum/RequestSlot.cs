namespace Milena.Metadata.Quorum;

/// <summary>
/// Tracks one kind of request to one peer: at most one is in flight, and a failed request is retried after a backoff.
/// </summary>
internal sealed class RequestSlot
{
    private const long Idle = 0;

    private long _token;
    private long _notBeforeMs;

    /// <summary>When the next request may be sent; null while a request is in flight.</summary>
    public long? DueMs => _token == Idle ? _notBeforeMs : null;

    public bool IsDue(long nowMs) => _token == Idle && nowMs >= _notBeforeMs;

    public bool IsInFlight(long token) => _token == token;

    public void MarkSent(long token) => _token = token;

    /// <summary>Completes the request in flight. Returns false if the token belongs to another request.</summary>
    public bool TryEnd(long token, long nextNotBeforeMs)
    {
        if (token != _token)
        {
            return false;
        }

        _token = Idle;
        _notBeforeMs = nextNotBeforeMs;
        return true;
    }

    public void SetEarliestSendTime(long timeMs) => _notBeforeMs = timeMs;
}
