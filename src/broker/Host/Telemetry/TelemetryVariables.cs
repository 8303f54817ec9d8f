namespace Milena.Host.Telemetry;

/// <summary>Which signals the standard OTEL_ variables export to a collector. Without them nothing is sent.</summary>
public sealed record TelemetryVariables(bool Traces, bool Metrics, bool Logs)
{
    public static TelemetryVariables None { get; } = new(Traces: false, Metrics: false, Logs: false);

    public bool AreSet => Traces || Metrics || Logs;

    /// <param name="environment">The process's variables.</param>
    public static TelemetryVariables Of(IEnumerable<KeyValuePair<string, string>> environment)
    {
        var variables = environment.Where(
            pair => pair.Key.StartsWith("OTEL_", StringComparison.Ordinal) && pair.Value.Length > 0)
            .ToDictionary(StringComparer.Ordinal);
        if (string.Equals(variables.GetValueOrDefault("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase))
        {
            return None;
        }

        return new(IsExported("TRACES"), IsExported("METRICS"), IsExported("LOGS"));

        bool IsExported(string signal)
        {
            var hasEndpoint = variables.ContainsKey("OTEL_EXPORTER_OTLP_ENDPOINT")
                || variables.ContainsKey($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT");
            return hasEndpoint && variables.GetValueOrDefault($"OTEL_{signal}_EXPORTER") != "none";
        }
    }
}
