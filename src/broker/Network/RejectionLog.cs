using Microsoft.Extensions.Logging;

namespace Milena.Network;

/// <summary>
/// Logs the connections that a listener refuses: the first at once, then one line a minute, however many there are.
/// </summary>
/// <remarks>Safe for several threads.</remarks>
internal sealed class RejectionLog(string listener, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long? _rejectionLoggedAt;
    private long? _waitLoggedAt;
    private long? _failureLoggedAt;
    private int _suppressedCount;
    private (string Address, string Reason) _lastSuppressed;

    public void ReportRejection(string address, string reason)
    {
        lock (_gate)
        {
            if (_suppressedCount == 0 && TryStartInterval(ref _rejectionLoggedAt))
            {
                NetworkLog.Refused(log, listener, address, reason);
                return;
            }

            _suppressedCount++;
            _lastSuppressed = (address, reason);
        }
    }

    /// <summary>
    /// Logs how many connections were refused since the last line, if a line is due. Call it every few seconds.
    /// </summary>
    public void ReportSuppressedRejections()
    {
        lock (_gate)
        {
            if (_suppressedCount > 0 && TryStartInterval(ref _rejectionLoggedAt))
            {
                NetworkLog.RefusedMore(
                    log, listener, _suppressedCount, _lastSuppressed.Address, _lastSuppressed.Reason);
                _suppressedCount = 0;
            }
        }
    }

    public void ReportRateLimit()
    {
        lock (_gate)
        {
            if (TryStartInterval(ref _waitLoggedAt))
            {
                NetworkLog.SlowingDown(log, listener);
            }
        }
    }

    public void ReportAcceptFailure(string reason)
    {
        lock (_gate)
        {
            if (TryStartInterval(ref _failureLoggedAt))
            {
                NetworkLog.CannotAccept(log, listener, reason);
            }
        }
    }

    /// <param name="loggedAt">When this kind of line was last logged. Set to now if the result is true.</param>
    private bool TryStartInterval(ref long? loggedAt)
    {
        if (loggedAt is { } last && time.GetElapsedTime(last) < Interval)
        {
            return false;
        }

        loggedAt = time.GetTimestamp();
        return true;
    }
}
