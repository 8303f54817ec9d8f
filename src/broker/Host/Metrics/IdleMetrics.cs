using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>The metrics that Kafka dashboards show as the idle time of network threads and request threads.</summary>
/// <remarks>
/// A node has one thread per core for sockets and requests, and adds threads when they block. Its capacity is thus
/// limited by CPU, not by threads, so both metrics report the fraction of CPU time that this process left unused.
/// </remarks>
internal sealed class IdleMetrics : IMetricsSource
{
    private const string Help =
        "From 0 to 1: the share of its cores' time that this process has not used in about the last minute.";

    /// <summary>The idle time is averaged over one to two windows, if it is read at least once per window.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private (long At, TimeSpan Used) _currentWindowStart;
    private (long At, TimeSpan Used) _previousWindowStart;

    public IdleMetrics(TimeProvider time)
    {
        _time = time;
        _currentWindowStart = CurrentSample;
        _previousWindowStart = _currentWindowStart;
    }

    private (long At, TimeSpan Used) CurrentSample => (_time.GetTimestamp(), Environment.CpuUsage.TotalTime);

    public void Write(MetricsText text)
    {
        var idle = MeasureIdleShare();
        text.Gauge("kafka_network_socketserver_networkprocessoravgidle_percent", Help).Add(idle);
        text.Gauge("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", Help).Add(idle);
    }

    private double MeasureIdleShare()
    {
        lock (_gate)
        {
            var now = CurrentSample;
            if (_time.GetElapsedTime(_currentWindowStart.At, now.At) >= Window)
            {
                _previousWindowStart = _currentWindowStart;
                _currentWindowStart = now;
            }

            var available = _time.GetElapsedTime(_previousWindowStart.At, now.At) * Environment.ProcessorCount;
            if (available <= TimeSpan.Zero)
            {
                return 1;
            }

            var used = now.Used - _previousWindowStart.Used;
            return Math.Clamp(1 - (used / available), 0, 1);
        }
    }
}
