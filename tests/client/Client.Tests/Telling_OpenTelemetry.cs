using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text;

namespace Milena.Client.Tests;

public sealed class Telling_OpenTelemetry(NodeFixture node) : IClassFixture<NodeFixture>
{
    [Fact]
    public async Task The_trace_of_a_sender_goes_on_where_its_record_is_processed()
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
            Assert.Throws<ClientException>(() => { _ = client.SendAsync("traced", "key", "value", partition: 99); });
            Assert.Same(request, Activity.Current);
        }

        await using var consumer = client.CreateConsumer<string, string>(["traced"], group: null);
        var record = await consumer.NextAsync();
        using (var processing = record.StartProcessing()!)
        {
            Assert.Equal(trace, processing.TraceId);
        }

        var sent = ended.First(activity => activity.TraceId == trace && activity.Kind == ActivityKind.Producer && activity.GetTagItem("messaging.kafka.offset") is not null);
        Assert.Equal(("send traced", 0L), (sent.DisplayName, sent.GetTagItem("messaging.kafka.offset")));
        Assert.Equal(sent.SpanId, ended.Single(activity => activity.TraceId == trace && activity.Kind == ActivityKind.Consumer).ParentSpanId);
        Assert.Equal(["own", "traceparent"], record.Headers.Select(header => header.Key));
        Assert.Contains(trace.ToHexString(), Encoding.ASCII.GetString(record.Headers[1].Value!), StringComparison.Ordinal);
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
            await Task.WhenAll(Enumerable.Range(0, 10).Select(number => client.SendAsync("counted", "key", number).AsTask()));
            await using var consumer = client.CreateConsumer<string, int>(["counted"], group: null);
            for (var i = 0; i < 10; i++)
            {
                await consumer.NextAsync();
            }
        }

        Assert.Equal((10, 10), (counted["messaging.client.sent.messages"], counted["messaging.client.consumed.messages"]));
    }
}
