using Microsoft.Extensions.Logging;

namespace Milena.Replication;

/// <summary>
/// Logs resource shortages that make log operations fail. One shortage fails thousands of operations, so it logs at
/// most one warning per interval and counts the rest.
/// Thread-safe.
/// </summary>
public sealed class ShortageWarnings(TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private long? _lastLogged;
    private int _failures;

    public bool HasReported
    {
        get
        {
            lock (_lock)
            {
                return _lastLogged is not null;
            }
        }
    }

    public void Report(Exception error)
    {
        int failures;
        lock (_lock)
        {
            _failures++;
            if (_lastLogged is { } last && time.GetElapsedTime(last) < Interval)
            {
                return;
            }

            _lastLogged = time.GetTimestamp();
            failures = _failures;
            _failures = 0;
        }

        ReplicationEvents.ResourceIsShort(logger, failures, error.Message);
    }
}
