using System.Diagnostics.Metrics;

namespace Milena.Client.Hosting;

/// <summary>The metrics of hosted consumers, in the meter <see cref="ClientTelemetry.Name"/>.</summary>
internal static class ConsumerMetrics
{
    private static readonly Histogram<double> Duration = ClientTelemetry.Meter.CreateHistogram(
        "messaging.process.duration",
        "s",
        "Calls of handlers with their middleware, for a record or a batch.",
        advice: ClientTelemetry.DurationBuckets);
    private static readonly Counter<long> Outcomes = ClientTelemetry.Meter.CreateCounter<long>(
        "milena.client.processed.messages", "{message}", "Attempts to process a record, by what became of the record.");
    private static readonly UpDownCounter<long> Busy = ClientTelemetry.Meter.CreateUpDownCounter<long>(
        "milena.client.busy.workers", "{worker}", "Workers of hosted consumers that have records in hand.");

    /// <param name="topic">Null for a batch from several topics.</param>
    public static void RecordCall(string group, string? topic, TimeSpan duration, Exception? error)
    {
        var tags = ClientTelemetry.CreateProcessingTags(group, topic);
        if (error is not null)
        {
            tags.Add("error.type", error.GetType().FullName);
        }

        Duration.Record(duration.TotalSeconds, tags);
    }

    public static void CountOutcome(string group, string topic, string outcome)
    {
        var tags = ClientTelemetry.CreateProcessingTags(group, topic);
        tags.Add("milena.outcome", outcome);
        Outcomes.Add(1, tags);
    }

    public static void RecordBusy(string group, int change) =>
        Busy.Add(change, ClientTelemetry.CreateProcessingTags(group, topic: null));
}
