using System.Diagnostics.Tracing;
using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Milena.Host.Telemetry;

/// <summary>Logs that a collector cannot be reached. OpenTelemetry reports this only to event listeners.</summary>
internal sealed class ExportFailureListener : EventListener
{
    /// <summary>The shortest time between two log lines. Every batch fails while a collector is down.</summary>
    private static readonly TimeSpan MinReportInterval = TimeSpan.FromMinutes(10);

    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private DateTime _reportedAt;

    public ExportFailureListener(ILogger log)
    {
        _log = log;
        EventSourceCreated += (_, created) =>
        {
            if (created.EventSource?.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol")
            {
                EnableEvents(created.EventSource, EventLevel.Error);
            }
        };
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        lock (_gate)
        {
            if (eventData.TimeStamp - _reportedAt < MinReportInterval)
            {
                return;
            }

            _reportedAt = eventData.TimeStamp;
        }

        var format = eventData.Message ?? eventData.EventName ?? "";
        object?[] arguments = [.. eventData.Payload ?? []];
        NodeLog.NotExported(_log, string.Format(CultureInfo.InvariantCulture, format, arguments));
    }
}
