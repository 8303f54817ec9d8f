using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>Collects all metrics of a node on demand.</summary>
public sealed class MetricsPage(IReadOnlyList<IMetricsSource> sources)
{
    /// <summary>
    /// The most partitions with their own metrics on one page. Otherwise a metrics server could have to store millions
    /// of series.
    /// </summary>
    public const int MaxPartitions = 20_000;

    /// <summary>Shorter than Prometheus' default scrape timeout of ten seconds.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Reads the page of the node's child process; null if it has none.</summary>
    internal Func<CancellationToken, Task<ReadOnlyMemory<byte>>>? ReadChildPageAsync { get; init; }

    /// <returns>The metrics in Prometheus' text format, without those that were not collected in time.</returns>
    public async Task<ReadOnlyMemory<byte>> WriteAsync(CancellationToken cancellation)
    {
        var text = new MetricsText();
        var childPage = ReadChildPageAsync?.Invoke(cancellation);
        await CollectMetricsAsync(sources, text, cancellation);
        if (childPage is null)
        {
            return text.Written;
        }

        var childMetrics = await childPage;
        byte[] page = [.. text.Written.Span, .. childMetrics.Span];
        return page;
    }

    /// <returns>
    /// The same metrics as a list of values, without the meters that OpenTelemetry reads directly, and
    /// without the child's page, which the child exports.
    /// </returns>
    public async Task<MetricsList> ListAsync(CancellationToken cancellation)
    {
        var list = new MetricsList();
        await CollectMetricsAsync([.. sources.Where(source => source is not MeterMetrics)], list, cancellation);
        return list;
    }

    private static async Task CollectMetricsAsync(
        IReadOnlyList<IMetricsSource> sources, MetricsText text, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        await Task.WhenAll(sources.Select(source => source.RefreshAsync(timeout.Token)));
        foreach (var source in sources)
        {
            source.Write(text);
        }
    }
}
