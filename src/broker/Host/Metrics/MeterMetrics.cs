using System.Diagnostics.Metrics;
using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>
/// The metrics that parts of this process publish through their OpenTelemetry meters, such as connectors' record
/// counts.
/// </summary>
/// <remarks>Histograms are given as their count and sum. Observable instruments are read for each page.</remarks>
internal sealed class MeterMetrics : IMetricsSource, IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly SortedDictionary<string, Series> _series = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    private sealed record Series(
        Instrument Instrument,
        Dictionary<string, (KeyValuePair<string, object?>[] Tags, double Sum, long Count)> Values);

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
                        // List the instrument even before it has values, like the node's own metrics.
                        GetOrCreateSeries(instrument);
                    }
                }

                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>(
            (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
        _listener.SetMeasurementEventCallback<long>(
            (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>(
            (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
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
            foreach (var (name, series) in _series)
            {
                WriteSeries(text, name, series);
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private static void WriteSeries(MetricsText text, string name, Series series)
    {
        var instrument = series.Instrument;
        var help = instrument.Description ?? instrument.Name;
        var kind = instrument.GetType().GetGenericTypeDefinition();
        var isHistogram = kind == typeof(Histogram<>);
        if (isHistogram)
        {
            text.Summary(name, help);
        }
        else if (kind == typeof(Counter<>) || kind == typeof(ObservableCounter<>))
        {
            text.Counter(name, help);
        }
        else
        {
            text.Gauge(name, help);
        }

        foreach (var (tags, sum, count) in series.Values.Values)
        {
            (string, string)[] labels = [.. tags.Select(tag => (SanitizeName(tag.Key), $"{tag.Value}"))];
            if (isHistogram)
            {
                text.AddTo("_sum", sum, labels).AddTo("_count", count, labels);
            }
            else
            {
                text.Add(sum, labels);
            }
        }
    }

    private void RecordMeasurement(
        Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var key = string.Join('\0', tags.ToArray().Select(tag => $"{tag.Key}={tag.Value}"));
        lock (_lock)
        {
            var series = GetOrCreateSeries(instrument);
            var (storedTags, sum, count) = series.Values.GetValueOrDefault(key);
            series.Values[key] = (storedTags ?? tags.ToArray(), sum + value, count + 1);
        }
    }

    private Series GetOrCreateSeries(Instrument instrument)
    {
        // Prometheus' own exporters add this suffix to metrics that are measured in seconds.
        var suffix = instrument.Unit == "s" ? "_seconds" : "";
        var name = SanitizeName(instrument.Name + suffix);
        if (!_series.TryGetValue(name, out var series))
        {
            series = new Series(instrument, []);
            _series[name] = series;
        }

        return series;
    }

    private static string SanitizeName(string name) =>
        string.Concat(name.Select(letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'));
}
