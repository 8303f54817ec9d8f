using System.Diagnostics;
using Milena.Platform;

namespace Milena.Metadata.Quorum;

/// <summary>A timer on the system's clock that fires once for each change, and needs no thread of the pool.</summary>
/// <remarks>For the reason, see <see cref="QuorumThreads"/>.</remarks>
internal sealed class OwnThreadTimer : ITimer
{
    private const long Never = long.MaxValue;

    private readonly object _gate = new();
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly Task _running;
    private long _dueMs = Never;
    private long _wakesMs = Never;
    private bool _isDisposed;

    private OwnThreadTimer(Action callback) => _running = OwnThreads.Run(() =>
    {
        while (WaitUntilDue())
        {
            callback();
        }
    });

    private double ElapsedMs => Stopwatch.GetElapsedTime(_startedAt).TotalMilliseconds;

    /// <summary>Creates a timer that is not set. Any other clock than the system's provides its own.</summary>
    public static ITimer Create(TimeProvider clock, Action callback)
    {
        if (clock == TimeProvider.System)
        {
            return new OwnThreadTimer(callback);
        }

        return clock.CreateTimer(_ => callback(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <param name="period">Must be infinite.</param>
    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(period, Timeout.InfiniteTimeSpan);
        lock (_gate)
        {
            var isSet = dueTime != Timeout.InfiniteTimeSpan;
            _dueMs = isSet ? (long)Math.Ceiling(ElapsedMs + dueTime.TotalMilliseconds) : Never;
            if (_dueMs < _wakesMs)
            {
                Monitor.Pulse(_gate);
            }

            return !_isDisposed;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Also waits for a running callback.</summary>
    public async ValueTask DisposeAsync()
    {
        Dispose();
        await _running.ConfigureAwait(false);
    }

    /// <returns>False when the timer is disposed.</returns>
    private bool WaitUntilDue()
    {
        lock (_gate)
        {
            while (!_isDisposed)
            {
                var remainingMs = Math.Ceiling(_dueMs - ElapsedMs);
                if (remainingMs <= 0)
                {
                    _dueMs = Never;
                    return true;
                }

                _wakesMs = _dueMs;
                Monitor.Wait(_gate, (int)Math.Min(remainingMs, int.MaxValue));
            }

            return false;
        }
    }
}
