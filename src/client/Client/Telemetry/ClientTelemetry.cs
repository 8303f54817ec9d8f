using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// The client's OpenTelemetry data, following the semantic conventions for messaging:
/// <c>AddSource(ClientTelemetry.Name)</c> for traces, <c>AddMeter(ClientTelemetry.Name)</c> for metrics.
/// </summary>
/// <remarks>
/// The context of a trace travels in the headers <c>traceparent</c> and <c>tracestate</c> of a record (W3C), so that a
/// consumer in any language can continue the trace.
/// </remarks>
public static class ClientTelemetry
{
    /// <summary>The name of the activity source and of the meter.</summary>
    public const string Name = "Milena.Client";

    private const string SystemTag = "messaging.system";
    private const string DestinationTag = "messaging.destination.name";
    private const string OperationTag = "messaging.operation.name";
    private const string PartitionTag = "messaging.destination.partition.id";
    private const string GroupTag = "messaging.consumer.group.name";
    private const string Kafka = "kafka";

    /// <summary>The fetchers of all consumers, each with the tags for its lag metric.</summary>
    private static readonly ConditionalWeakTable<Fetcher, KeyValuePair<string, object?>[]> Consumers = [];
    private static readonly ActivitySource Source = new(Name);
    internal static readonly Meter Meter = CreateMeter();

    /// <summary>
    /// The histogram buckets that the semantic conventions recommend for seconds. The default buckets are meant for
    /// milliseconds, so nearly all measurements would fall into the first one.
    /// </summary>
    internal static readonly InstrumentAdvice<double> DurationBuckets =
        new()
        {
            HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10],
        };

    private static readonly Counter<long> Sent =
        Meter.CreateCounter<long>("messaging.client.sent.messages", "{message}", "Records that brokers acknowledged.");
    private static readonly Counter<long> Consumed =
        Meter.CreateCounter<long>("messaging.client.consumed.messages", "{message}", "Records that applications read.");
    private static readonly Counter<long> Failed =
        Meter.CreateCounter<long>("milena.client.failed.messages", "{message}", "Records that could not be sent.");
    private static readonly Counter<long> Retried =
        Meter.CreateCounter<long>("milena.client.retried.messages", "{message}", "Records that were sent again.");
    private static readonly Histogram<double> Duration = Meter.CreateHistogram<double>(
        "messaging.client.operation.duration",
        "s",
        "From the call to the acknowledgement: of each commit, and of the first record of each batch.",
        advice: DurationBuckets);

    /// <summary>Whether there is a current trace to continue, or a listener for new traces.</summary>
    internal static bool IsTracing => Activity.Current is not null || Source.HasListeners();

    /// <summary>
    /// Begins an activity for the processing of a record, which continues the trace of the application that sent it.
    /// Null when nothing listens.
    /// </summary>
    public static Activity? StartProcessing<TKey, TValue>(this ConsumedRecord<TKey, TValue> record)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        var activity = Source.StartActivity(
            $"process {record.Topic}", ActivityKind.Consumer, ExtractTraceContext(record.Headers));
        activity?.SetTag(SystemTag, Kafka).SetTag(OperationTag, "process").SetTag(DestinationTag, record.Topic)
            .SetTag(PartitionTag, record.Partition).SetTag("messaging.kafka.offset", record.Offset);
        return activity;
    }

    /// <summary>
    /// Begins one activity for the records of a batch. It has no parent, and links to the trace of each record.
    /// </summary>
    internal static Activity? StartProcessing<TKey, TValue>(IReadOnlyList<ConsumedRecord<TKey, TValue>> records)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        var hasSingleTopic = records.All(record => record.Topic == records[0].Topic);
        var topic = hasSingleTopic ? records[0].Topic : null;
        var name = topic is null ? "process" : $"process {topic}";
        var links = records
            .Select(record => ExtractTraceContext(record.Headers))
            .Where(context => context != default)
            .Select(context => new ActivityLink(context));
        var activity = Source.StartActivity(name, ActivityKind.Consumer, default(ActivityContext), links: links);
        activity?.SetTag(SystemTag, Kafka)
            .SetTag(OperationTag, "process")
            .SetTag(DestinationTag, topic)
            .SetTag("messaging.batch.message_count", records.Count);
        return activity;
    }

    /// <summary>The attributes of a group's work on records of a topic.</summary>
    internal static TagList CreateProcessingTags(string group, string? topic) =>
        new() { { SystemTag, Kafka }, { OperationTag, "process" }, { GroupTag, group }, { DestinationTag, topic } };

    internal static Activity? StartSending(string topic) =>
        Source.StartActivity($"send {topic}", ActivityKind.Producer)?.SetTag(SystemTag, Kafka)
            .SetTag(OperationTag, "send")
            .SetTag(DestinationTag, topic);

    /// <summary>Returns the headers with the current trace context added, unless they already have one.</summary>
    internal static IReadOnlyList<KeyValuePair<string, byte[]?>>? WithTrace(
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        if (Activity.Current is not { } current || headers?.Any(header => header.Key == "traceparent") == true)
        {
            return headers;
        }

        var tracedHeaders = new List<KeyValuePair<string, byte[]?>>(headers ?? []);
        DistributedContextPropagator.Current.Inject(current, tracedHeaders,
            static (headers, name, value) =>
                ((List<KeyValuePair<string, byte[]?>>)headers!).Add(new(name, Encoding.UTF8.GetBytes(value))));
        return tracedHeaders;
    }

    internal static void RecordSent(TopicPartition partition, int records, TimeSpan duration)
    {
        if (Sent.Enabled || Duration.Enabled)
        {
            var tags = new TagList
            {
                { SystemTag, Kafka },
                { OperationTag, "send" },
                { DestinationTag, partition.Topic },
            };
            Sent.Add(records, tags);
            Duration.Record(duration.TotalSeconds, tags);
        }
    }

    internal static void RecordFailed(TopicPartition partition, int records, ErrorCode code) =>
        Failed.Add(
            records,
            new TagList
            {
                { SystemTag, Kafka },
                { DestinationTag, partition.Topic },
                { "error.type", code.ToString() },
            });

    internal static void CountRetried(TopicPartition partition, int records) =>
        Retried.Add(records, new TagList { { SystemTag, Kafka }, { DestinationTag, partition.Topic } });

    internal static void RecordConsumed(TopicPartition partition, long records) =>
        Consumed.Add(
            records,
            new TagList { { SystemTag, Kafka }, { OperationTag, "poll" }, { DestinationTag, partition.Topic } });

    /// <param name="error">Null if the commit has succeeded.</param>
    internal static void RecordCommit(string group, TimeSpan duration, Exception? error)
    {
        var tags = new TagList { { SystemTag, Kafka }, { OperationTag, "commit" }, { GroupTag, group } };
        if (error is not null)
        {
            var errorType = error is ClientException clientError
                ? clientError.Code.ToString()
                : error.GetType().FullName;
            tags.Add("error.type", errorType);
        }

        Duration.Record(duration.TotalSeconds, tags);
    }

    /// <summary>Reports the lag of a consumer for as long as its fetcher has partitions.</summary>
    internal static void TrackConsumerLag(Fetcher fetcher, string clientId, string? group) =>
        Consumers.Add(
            fetcher, [new(SystemTag, Kafka), new("messaging.client.id", clientId), new(GroupTag, group ?? "")]);

    private static Meter CreateMeter()
    {
        var meter = new Meter(Name);
        meter.CreateObservableGauge(
            "milena.client.consumer.lag",
            ObserveConsumerLags,
            "{message}",
            "Offsets between a consumer's next record and the partition's end at the last fetch.");
        return meter;
    }

    private static IEnumerable<Measurement<long>> ObserveConsumerLags()
    {
        foreach (var (fetcher, tags) in Consumers)
        {
            foreach (var position in fetcher.Positions)
            {
                if (position.Lag is { } lag)
                {
                    var topic = position.Partition.Topic;
                    var index = position.Partition.Partition.ToString(CultureInfo.InvariantCulture);
                    KeyValuePair<string, object?>[] partitionTags =
                        [.. tags, new(DestinationTag, topic), new(PartitionTag, index)];
                    yield return new Measurement<long>(lag, partitionTags);
                }
            }
        }
    }

    private static ActivityContext ExtractTraceContext(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var traceParent = FindHeaderText(headers, "traceparent");
        var traceState = FindHeaderText(headers, "tracestate");
        return ActivityContext.TryParse(traceParent, traceState, isRemote: true, out var context) ? context : default;
    }

    private static string? FindHeaderText(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name)
    {
        foreach (var header in headers)
        {
            if (header.Key == name && header.Value is { } value)
            {
                return Encoding.UTF8.GetString(value);
            }
        }

        return null;
    }
}
