using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text;

namespace Milena.Client.Tests;

/// <summary>
/// Runs alone, because an active listener makes all clients in the process add trace headers to their records.
/// </summary>
[Collection(Alone.Collection)]
public sealed class OpenTelemetryTests(NodeFixture node) : IClassFixture<NodeFixture>
{
    [Fact]
    public async Task The_trace_context_propagates_from_the_producer_to_the_consumer()
    {
        var ended = new ConcurrentQueue<Activity>();
        using var application = new ActivitySource("application");
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is ClientTelemetry.Name or "application",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = ended.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var client = MilenaClient.Connect(node.Address);
        ActivityTraceId trace;
        using (var request = application.StartActivity("request")!)
        {
            trace = request.TraceId;
            await client.SendAsync("traced", "key", "value", headers: [new("own", [1])]);
            Assert.Same(request, Activity.Current);
            Assert.Throws<ClientException>(() => { _ = client.SendAsync("traced", "key", "value", partition: -1); });
            Assert.Same(request, Activity.Current);
        }

        await using var consumer = client.CreateConsumer<string, string>(["traced"], group: null);
        var record = await consumer.NextAsync();
        using (var processing = record.StartProcessing()!)
        {
            Assert.Equal(trace, processing.TraceId);
        }

        var sent = ended.First(
            activity =>
                activity.TraceId == trace
                    && activity.Kind == ActivityKind.Producer
                    && activity.GetTagItem("messaging.kafka.offset") is not null);
        Assert.Equal(("send traced", 0L), (sent.DisplayName, sent.GetTagItem("messaging.kafka.offset")));
        Assert.Equal(
            sent.SpanId,
            ended.Single(activity => activity.TraceId == trace && activity.Kind == ActivityKind.Consumer).ParentSpanId);
        Assert.Equal(["own", "traceparent"], record.Headers.Select(header => header.Key));
        Assert.Contains(
            trace.ToHexString(), Encoding.ASCII.GetString(record.Headers[1].Value!), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Records_sent_and_read_are_counted_for_each_topic()
    {
        var counted = new Dictionary<string, long>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == ClientTelemetry.Name)
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            if (tags.ToArray().Contains(new("messaging.destination.name", "counted")))
            {
                lock (counted)
                {
                    counted[instrument.Name] = counted.GetValueOrDefault(instrument.Name) + value;
                }
            }
        });
        listener.Start();
        await using (var client = MilenaClient.Connect(node.Address))
        {
            await Task.WhenAll(
                Enumerable.Range(0, 10).Select(number => client.SendAsync("counted", "key", number).AsTask()));
            await using var consumer = client.CreateConsumer<string, int>(["counted"], group: null);
            for (var i = 0; i < 10; i++)
            {
                await consumer.NextAsync();
            }
        }

        Assert.Equal(
            (10, 10), (counted["messaging.client.sent.messages"], counted["messaging.client.consumed.messages"]));
    }

    [Fact]
    public async Task A_consumer_reports_its_lag_and_times_commits_with_the_semantic_convention_buckets()
    {
        var measured = new ConcurrentQueue<(Instrument Instrument, double Value, Dictionary<string, object?> Tags)>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == ClientTelemetry.Name)
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>(
            (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
        listener.SetMeasurementEventCallback<double>(
            (instrument, value, tags, _) => RecordMeasurement(instrument, value, tags));
        listener.Start();
        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync("lagging", partitions: 1);
        await Task.WhenAll(
            Enumerable.Range(0, 10).Select(number => client.SendAsync("lagging", "key", number).AsTask()));
        await using (var consumer = client.CreateConsumer<string, int>(["lagging"], group: "laggards"))
        {
            for (var i = 0; i < 3; i++)
            {
                await consumer.NextAsync();
            }

            await consumer.CommitAsync();
            var commit = measured.First(
                entry => Equals(entry.Tags.GetValueOrDefault("messaging.operation.name"), "commit"));
            Assert.Equal(
                [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10],
                Assert.IsType<Histogram<double>>(commit.Instrument).Advice?.HistogramBucketBoundaries ?? []);
            // Topic, partition and lag: 3 of the 10 records have been read.
            Assert.Equal(["lagging 0 7"], ObserveLags());
        }

        Assert.Empty(ObserveLags());

        void RecordMeasurement(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            if (tags.ToArray().Contains(new("messaging.consumer.group.name", "laggards")))
            {
                measured.Enqueue((instrument, value, tags.ToArray().ToDictionary()));
            }
        }

        List<string> ObserveLags()
        {
            measured.Clear();
            listener.RecordObservableInstruments();
            return [.. measured.Where(entry => entry.Instrument.Name == "milena.client.consumer.lag")
                .Select(
                    entry => $"{entry.Tags["messaging.destination.name"]} {entry.Tags["messaging.destination.partition.id"]} {entry.Value}")];
        }
    }
}
