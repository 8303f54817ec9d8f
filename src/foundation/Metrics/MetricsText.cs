using System.Buffers;
using System.Globalization;
using System.Text;

namespace Milena.Metrics;

/// <summary>
/// Writes metrics in the text format that Prometheus reads. A metric is begun once, and all of its values follow.
/// </summary>
public class MetricsText
{
    public const string MediaType = "text/plain; version=0.0.4; charset=utf-8";

    private readonly ArrayBufferWriter<byte> _bytes = new(64 << 10);
    private string _name = "";

    public ReadOnlyMemory<byte> Written => _bytes.WrittenMemory;

    /// <summary>Begins a metric that only grows, and restarts at 0 with the process.</summary>
    public MetricsText Counter(string name, string help) => BeginMetric(name, "counter", help);

    /// <summary>Begins a metric that rises and falls.</summary>
    public MetricsText Gauge(string name, string help) => BeginMetric(name, "gauge", help);

    /// <summary>
    /// Begins a summary: its values are quantiles, and it has the parts <c>_sum</c> and <c>_count</c>.
    /// </summary>
    public MetricsText Summary(string name, string help) => BeginMetric(name, "summary", help);

    /// <summary>Adds a value to the metric that was begun last.</summary>
    public MetricsText Add(double value, params ReadOnlySpan<(string Name, string Value)> labels) =>
        AddTo("", value, labels);

    /// <summary>Adds a value to a part of the current metric, such as <c>_sum</c>.</summary>
    public MetricsText AddTo(string part, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        Add(_name + part, value, labels);
        return this;
    }

    /// <summary>Writes the HELP and TYPE lines of a metric.</summary>
    protected virtual void Begin(string name, string type, string help)
    {
        var escapedHelp = help.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
        Write($"# HELP {name} {escapedHelp}\n# TYPE {name} {type}\n");
    }

    /// <summary>Writes a value.</summary>
    protected virtual void Add(string name, double value, ReadOnlySpan<(string Name, string Value)> labels)
    {
        Write(name);
        for (var i = 0; i < labels.Length; i++)
        {
            Write(i == 0 ? "{" : ",");
            Write(labels[i].Name);
            Write("=\"");
            Write(EscapeLabelValue(labels[i].Value));
            Write("\"");
        }

        Write(labels.Length > 0 ? "} " : " ");
        Write(FormatValue(value));
        Write("\n");
    }

    private MetricsText BeginMetric(string name, string type, string help)
    {
        _name = name;
        Begin(name, type, help);
        return this;
    }

    private void Write(string text) => Encoding.UTF8.GetBytes(text, _bytes);

    private static string FormatValue(double value) => value switch
    {
        double.PositiveInfinity => "+Inf",
        double.NegativeInfinity => "-Inf",
        _ => value.ToString("R", CultureInfo.InvariantCulture),
    };

    private static string EscapeLabelValue(string value)
    {
        if (value.AsSpan().IndexOfAny('\\', '"', '\n') < 0)
        {
            return value;
        }

        return value.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
    }
}
