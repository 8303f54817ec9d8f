using Microsoft.Extensions.Logging;

namespace Milena.Host;

/// <summary>What a node waits for, for its log and its readiness endpoint. Thread-safe.</summary>
/// <remarks>A short wait is normal, and is not logged.</remarks>
internal sealed partial class NodeWait
{
    /// <summary>The pause before the first line, and before a line with another reason.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(5);

    /// <summary>The pause before a line is repeated. A wait of this length is a warning.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private volatile string? _reason;
    private string? _loggedReason;
    private long _startedAt;
    private long _loggedAt;

    /// <summary>The cause and the remedy, without a last full stop; null while the node does not wait.</summary>
    public string? Reason => _reason;

    /// <summary>Call it repeatedly while the node waits.</summary>
    public void Report(string reason, ILogger logger, TimeProvider time)
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            if (_reason is null)
            {
                _startedAt = now;
                _loggedAt = now;
                _loggedReason = null;
            }

            _reason = reason;
            var pause = reason == _loggedReason ? RepeatPause : MinPause;
            if (time.GetElapsedTime(_loggedAt, now) < pause)
            {
                return;
            }

            _loggedAt = now;
            _loggedReason = reason;
            var waited = time.GetElapsedTime(_startedAt, now);
            var level = waited < RepeatPause ? LogLevel.Information : LogLevel.Warning;
            Waits(logger, level, (long)waited.TotalSeconds, reason);
        }
    }

    public void End()
    {
        lock (_lock)
        {
            _reason = null;
        }
    }

    [LoggerMessage(Message = "This node has waited for {Seconds} s. {Reason}")]
    private static partial void Waits(ILogger log, LogLevel level, long seconds, string reason);
}
