using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>One group of a node's metrics.</summary>
public interface IMetricsSource
{
    /// <summary>Collects values that take time, such as those from other brokers. May be cancelled.</summary>
    Task RefreshAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Writes the current values. Slow work belongs in <see cref="RefreshAsync"/>.</summary>
    void Write(MetricsText text);
}
