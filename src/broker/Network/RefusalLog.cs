using Microsoft.Extensions.Logging;

namespace Milena.Network;

/// <summary>Tells of connections that a listener does not take: at once where it begins, and from then on once a minute, however many there are.</summary>
/// <remarks>Safe for several threads.</remarks>
internal sealed class RefusalLog(string listener, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long? _refusalTold;
    private long? _waitTold;
    private long? _failureTold;
    private int _untold;
    private (string Address, string Reason) _last;

    public void Refused(string address, string reason)
    {
        lock (_gate)
        {
            if (_untold == 0 && IsDue(ref _refusalTold))
            {
                NetworkLog.Refused(log, listener, address, reason);
                return;
            }

            _untold++;
            _last = (address, reason);
        }
    }

    /// <summary>Tells how many were refused since it last told, when it is time to. To be called every few seconds.</summary>
    public void TellRest()
    {
        lock (_gate)
        {
            if (_untold > 0 && IsDue(ref _refusalTold))
            {
                NetworkLog.RefusedMore(log, listener, _untold, _last.Address, _last.Reason);
                _untold = 0;
            }
        }
    }

    public void SlowingDown()
    {
        lock (_gate)
        {
            if (IsDue(ref _waitTold))
            {
                NetworkLog.SlowingDown(log, listener);
            }
        }
    }

    public void CannotAccept(string reason)
    {
        lock (_gate)
        {
            if (IsDue(ref _failureTold))
            {
                NetworkLog.CannotAccept(log, listener, reason);
            }
        }
    }

    /// <param name="told">When it was last told; now, where the answer is true.</param>
    private bool IsDue(ref long? told)
    {
        if (told is { } last && time.GetElapsedTime(last) < Interval)
        {
            return false;
        }

        told = time.GetTimestamp();
        return true;
    }
}
