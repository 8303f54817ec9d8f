using System.Diagnostics;

namespace Milena.Threading;

/// <summary>
/// Waits for events, and busy-polls briefly before it sleeps. Backs off when polling finds nothing. Not thread-safe.
/// </summary>
/// <remarks>Sleeping and waking up costs as much processor time as the polling, and delays the request too.</remarks>
internal sealed class BusyPolling(Epoll epoll)
{
    private const int MaxBackoffWaits = 256;
    private const int BackoffFactor = 4;

    private static readonly TimeSpan MaxPollingTime = TimeSpan.FromMicroseconds(50);

    private int _backoffWaits;
    private int _waitsUntilPolling;

    /// <inheritdoc cref="Epoll.Wait"/>
    public int Wait()
    {
        if (_waitsUntilPolling > 0)
        {
            _waitsUntilPolling--;
            return epoll.Wait(blocks: true);
        }

        // Leave the backoff unchanged if an event is already waiting, because that does not show whether polling helps.
        var count = epoll.Wait(blocks: false);
        if (count > 0)
        {
            return count;
        }

        var startedAt = Stopwatch.GetTimestamp();
        while (count == 0 && Stopwatch.GetElapsedTime(startedAt) < MaxPollingTime)
        {
            count = epoll.Wait(blocks: false);
        }

        if (count > 0)
        {
            _backoffWaits /= 2;
            return count;
        }

        _backoffWaits = Math.Min((BackoffFactor * _backoffWaits) + 1, MaxBackoffWaits);
        _waitsUntilPolling = _backoffWaits;
        return epoll.Wait(blocks: true);
    }
}
