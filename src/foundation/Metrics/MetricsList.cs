namespace Milena.Metrics;

/// <summary>Collects metrics as values, for consumers that do not read Prometheus' text format.</summary>
public sealed class MetricsList : MetricsText
{
    private readonly List<Metric> _metrics = [];
    private readonly Dictionary<string, Metric> _byName = [];

    /// <param name="Rises">Whether the metric is monotonic, like a counter.</param>
    public sealed record Metric(string Name, string Help, bool Rises)
    {
        public List<(double Value, KeyValuePair<string, object?>[] Labels)> Values { get; } = [];
    }

    /// <summary>The metrics in the order written. The sum and the count of a summary are separate metrics.</summary>
    public IReadOnlyList<Metric> Metrics => _metrics;

    protected override void Begin(string name, string type, string help)
    {
        RegisterMetric(new Metric(name, help, Rises: type == "counter"));
        if (type == "summary")
        {
            RegisterMetric(new Metric($"{name}_sum", help, Rises: true));
            RegisterMetric(new Metric($"{name}_count", help, Rises: true));
        }
    }

    protected override void Add(string name, double value, ReadOnlySpan<(string Name, string Value)> labels)
    {
        var pairs = new KeyValuePair<string, object?>[labels.Length];
        for (var i = 0; i < labels.Length; i++)
        {
            pairs[i] = new(labels[i].Name, labels[i].Value);
        }

        _byName[name].Values.Add((value, pairs));
    }

    private void RegisterMetric(Metric metric)
    {
        _metrics.Add(metric);
        _byName.Add(metric.Name, metric);
    }
}
