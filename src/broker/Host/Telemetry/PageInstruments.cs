using System.Diagnostics;
using System.Diagnostics.Metrics;
using Milena.Metrics;
using Milena.Host.Metrics;

namespace Milena.Host.Telemetry;

/// <summary>
/// Publishes the metrics of a <see cref="MetricsPage"/> as OpenTelemetry instruments with the same names. Each
/// collection reads the page only once for all instruments.
/// </summary>
internal sealed class PageInstruments : IDisposable
{
    public const string MeterName = "Milena.Node";

    /// <summary>How long a page is reused. Reading all instruments one after the other takes less than this.</summary>
    private static readonly TimeSpan PageLifetime = TimeSpan.FromSeconds(1);

    private readonly Meter _meter = new(MeterName);
    private readonly Lock _gate = new();
    private readonly HashSet<string> _instrumentNames = [];
    private MetricsPage? _page;
    private Dictionary<string, List<Measurement<double>>> _values = [];
    private long _refreshedAt;

    /// <summary>Publishes a node's metrics until the result is disposed. Dispose it before the node ends.</summary>
    public async Task<IDisposable> MeasureAsync(MetricsPage page)
    {
        // Read the page now, so that the instruments exist for the first collection.
        var list = await page.ListAsync(CancellationToken.None);
        lock (_gate)
        {
            _page = page;
            UpdateInstruments(list);
        }

        return new Measuring(this);
    }

    public void Dispose() => _meter.Dispose();

    private sealed class Measuring(PageInstruments instruments) : IDisposable
    {
        public void Dispose()
        {
            lock (instruments._gate)
            {
                instruments._page = null;
                instruments._values = [];
            }
        }
    }

    private IEnumerable<Measurement<double>> ReadMeasurements(string name)
    {
        lock (_gate)
        {
            if (_page is { } page && Stopwatch.GetElapsedTime(_refreshedAt) > PageLifetime)
            {
                // Blocking is safe here: this runs on the thread of OpenTelemetry's reader, which has nothing else to
                // do.
                UpdateInstruments(page.ListAsync(CancellationToken.None).GetAwaiter().GetResult());
            }

            return _values.GetValueOrDefault(name) ?? [];
        }
    }

    private void UpdateInstruments(MetricsList list)
    {
        _values = list.Metrics.ToDictionary(
            metric => metric.Name,
            metric => metric.Values.ConvertAll(value => new Measurement<double>(value.Value, value.Labels)));
        _refreshedAt = Stopwatch.GetTimestamp();
        foreach (var metric in list.Metrics)
        {
            if (!_instrumentNames.Add(metric.Name))
            {
                continue;
            }

            if (metric.Rises)
            {
                _meter.CreateObservableCounter(
                    metric.Name, () => ReadMeasurements(metric.Name), description: metric.Help);
            }
            else
            {
                _meter.CreateObservableGauge(
                    metric.Name, () => ReadMeasurements(metric.Name), description: metric.Help);
            }
        }
    }
}
