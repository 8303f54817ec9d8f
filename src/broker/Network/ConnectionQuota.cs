using Milena.Platform;

namespace Milena.Network;

/// <summary>
/// Enforces the connection limits across all listeners: in total, per address, and new connections per second.
/// </summary>
/// <remarks>
/// On a listener that only brokers use, only the limits per address apply: a storm of clients must not cut off
/// followers.
/// </remarks>
/// <param name="takeOfAddress">
/// Counts a new connection from an address and returns how long the address must wait; null if addresses have no
/// quotas.
/// </param>
public sealed class ConnectionQuota(TimeProvider time, Func<string, TimeSpan>? takeOfAddress = null)
{
    private static readonly long WindowTicks = TimeSpan.TicksPerSecond;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _connectionsByAddress = [];
    private readonly ChangeSignal _connectionClosed = new();
    private readonly long _startedAt = time.GetTimestamp();
    private ConnectionLimits _limits = ConnectionLimits.None;
    private IReadOnlyDictionary<string, int> _limitsByAddress = new Dictionary<string, int>();
    private int _total;
    private long _currentWindow;
    private int _attemptsInWindow;

    public void Change(ConnectionLimits limits) => Volatile.Write(ref _limits, limits);

    /// <param name="limits">From <see cref="AddressLimits"/>.</param>
    public void Change(IReadOnlyDictionary<string, int> limits) => Volatile.Write(ref _limitsByAddress, limits);

    public int Total
    {
        get
        {
            lock (_gate)
            {
                return _total;
            }
        }
    }

    /// <summary>Counts a new connection against the limit for the current second.</summary>
    /// <returns>Zero if the limit allows it, otherwise how long to wait before the next try.</returns>
    public TimeSpan RecordConnectionAttempt()
    {
        var max = Volatile.Read(ref _limits).MaxNewPerSecond;
        lock (_gate)
        {
            var nowTicks = time.GetElapsedTime(_startedAt).Ticks;
            if (nowTicks / WindowTicks != _currentWindow)
            {
                _currentWindow = nowTicks / WindowTicks;
                _attemptsInWindow = 0;
            }

            var isWithinLimit = _attemptsInWindow < max;
            _attemptsInWindow++;
            if (isWithinLimit)
            {
                return TimeSpan.Zero;
            }

            return TimeSpan.FromTicks(WindowTicks - (nowTicks % WindowTicks));
        }
    }

    /// <param name="isBroker">The connection came in on a listener that only brokers use.</param>
    /// <returns>
    /// Null if the connection is admitted; the caller must then call <see cref="Leave"/> when it closes. Otherwise the
    /// reason for the rejection.
    /// </returns>
    public string? TryEnter(string address, bool isBroker)
    {
        if (!isBroker && takeOfAddress is not null)
        {
            var throttleTime = takeOfAddress(address);
            if (throttleTime > TimeSpan.Zero)
            {
                return "this address has used up its quota of new connections (connection_creation_rate)";
            }
        }

        var limits = Volatile.Read(ref _limits);
        var max = Volatile.Read(ref _limitsByAddress).GetValueOrDefault(address, limits.MaxConnectionsPerAddress);
        lock (_gate)
        {
            var fromAddress = _connectionsByAddress.GetValueOrDefault(address);
            if (_total >= limits.MaxConnections && !isBroker)
            {
                return $"there are {_total} connections already (max.connections, or nearly half of the file descriptors: ulimit -n)";
            }

            if (fromAddress >= max)
            {
                return $"there are {fromAddress} connections from this address already (max.connections.per.ip)";
            }

            _total++;
            _connectionsByAddress[address] = fromAddress + 1;
            return null;
        }
    }

    public void Leave(string address)
    {
        lock (_gate)
        {
            _total--;
            _connectionsByAddress[address]--;
            if (_connectionsByAddress[address] == 0)
            {
                _connectionsByAddress.Remove(address);
            }
        }

        _connectionClosed.Notify();
    }

    /// <summary>Completes when <see cref="Total"/> has fallen.</summary>
    internal Task NextLeave() => _connectionClosed.Next();
}
