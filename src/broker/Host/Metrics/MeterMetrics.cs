using System.Diagnostics.Metrics;
using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>The metrics that parts of this process publish through their OpenTelemetry meters, such as connectors' record counts.</summary>
/// <remarks>Histograms are given as their count and sum. Observable instruments are read for each page.</remarks>
internal sealed class MeterMetrics : IMetricsSource, IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly SortedDictionary<string, Series> _series = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    private sealed record Series(Instrument Instrument, Dictionary<string, (KeyValuePair<string, object?>[] Tags, double Sum, long Count)> Values);

    /// <param name="meters">The names of the meters to include.</param>
    public MeterMetrics(params IReadOnlyCollection<string> meters)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (meters.Contains(instrument.Meter.Name))
            {
                lock (_lock)
                {
                    if (instrument.IsObservable)
                    {
                        // The page names it even while it has no values, like the node's own metrics.
                        SeriesOf(instrument);
                    }
                }

                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Add(instrument, value, tags));
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
        _listener.Start();
    }

    public void Write(MetricsText text)
    {
        lock (_lock)
        {
            foreach (var series in _series.Values.Where(series => series.Instrument.IsObservable))
            {
                series.Values.Clear();
            }

            _listener.RecordObservableInstruments();
            foreach (var (name, (instrument, values)) in _series)
            {
                var help = instrument.Description ?? instrument.Name;
                var kind = instrument.GetType().GetGenericTypeDefinition();
                var isHistogram = kind == typeof(Histogram<>);
                var rises = kind == typeof(Counter<>) || kind == typeof(ObservableCounter<>);
                _ = isHistogram ? text.Summary(name, help) : rises ? text.Counter(name, help) : text.Gauge(name, help);
                foreach (var (tags, sum, count) in values.Values)
                {
                    (string, string)[] labels = [.. tags.Select(tag => (NameOf(tag.Key), $"{tag.Value}"))];
                    _ = isHistogram ? text.AddTo("_sum", sum, labels).AddTo("_count", count, labels) : text.Add(sum, labels);
                }
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var key = string.Join('\0', tags.ToArray().Select(tag => $"{tag.Key}={tag.Value}"));
        lock (_lock)
        {
            var series = SeriesOf(instrument);
            var (known, sum, count) = series.Values.GetValueOrDefault(key);
            series.Values[key] = (known ?? tags.ToArray(), sum + value, count + 1);
        }
    }

    private Series SeriesOf(Instrument instrument)
    {
        // As Prometheus' own exporters name what is measured in seconds.
        var name = NameOf(instrument.Unit == "s" ? $"{instrument.Name}_seconds" : instrument.Name);
        return _series.TryGetValue(name, out var series) ? series : _series[name] = new Series(instrument, []);
    }

    private static string NameOf(string name) => string.Concat(name.Select(letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'));
}
