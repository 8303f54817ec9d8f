using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Mqtt;
using MQTTnet;

namespace Milena.Connectors.Tests.Mqtt;

[Trait("Set", "Full")]
public class MqttSinkTests
{
    [SkippableTheory]
    [InlineData("0", "3.1.1")]
    [InlineData("1", "3.1.1")]
    [InlineData("2", "5")]
    public async Task Records_are_published_in_their_order(string qos, string version)
    {
        using var broker = new Mosquitto();
        using var listener = await broker.ListenAsync("#");
        await using var sink = await RunningSink.StartAsync(
            new MqttSinkConnector(), ("mqtt.server.uri", broker.Address), ("mqtt.qos", qos), ("mqtt.version", version));

        await sink.PutAsync(
            [
                .. Enumerable.Range(0, 100)
                    .Select(
                        offset =>
                            Record(offset, $"{offset}") with { Headers = [new Header("unit", Schema.String, "C")] }),
            ]);

        Assert.Equal(Enumerable.Range(0, 100).Select(offset => $"orders={offset}"), await listener.WhenCountAsync(100));
        Assert.Equal(
            version == "5" ? ["C"] : [],
            (listener.Messages[0].UserProperties ?? [])
                .Select(property => Encoding.UTF8.GetString(property.ValueBuffer.Span)));
    }

    [SkippableFact]
    public async Task Values_of_each_type_are_converted_to_payloads()
    {
        using var broker = new Mosquitto();
        using var listener = await broker.ListenAsync("#");
        var schema = Schema.OfStruct(
            "Order", new Field("id", Schema.Int64), new Field("tags", Schema.OfArray(Schema.String)));
        await using var sink = await RunningSink.StartAsync(
            new MqttSinkConnector(),
            ("mqtt.server.uri", broker.Address),
            ("mqtt.topic.format", "shop/${topic}/${key}"),
            ("mqtt.qos", "1"));

        await sink.PutAsync(
            Record(0, "text", "a"),
            Record(1, "bytes"u8.ToArray(), "b"),
            Record(2, 1.5, "c"),
            Record(3, new Struct(schema) { ["id"] = 7L, ["tags"] = new object?[] { "ä", "\"" } }, "d"),
            Record(4, "none", null),
            Record(5, "wild", "#"),
            Record(6, "last", "f"));

        Assert.Equal(
            [
                "shop/orders/a=text",
                "shop/orders/b=bytes",
                "shop/orders/c=1.5",
                "shop/orders/d={\"id\":7,\"tags\":[\"ä\",\"\\\"\"]}",
                "shop/orders/f=last"
            ],
            await listener.WhenCountAsync(5));
        Assert.Equal([4L, 5L], sink.Rejected.Select(entry => entry.Offset));
    }

    [SkippableFact]
    public async Task A_record_without_a_value_deletes_the_retained_message()
    {
        using var broker = new Mosquitto();
        await using var sink = await RunningSink.StartAsync(
            new MqttSinkConnector(),
            ("connect.mqtt.hosts", broker.Address),
            ("connect.mqtt.retained.messages", "true"),
            ("connect.mqtt.service.quality", "1"),
            ("connect.mqtt.kcql",
                "INSERT INTO `/shop/_key` SELECT * FROM other; INSERT INTO _key SELECT * FROM orders"));

        await sink.PutAsync(Record(0, "1", "a"), Record(1, "2", "b"), Record(2, null, "a"));

        using var listener = await broker.ListenAsync("#");
        Assert.Equal(["b=2"], await listener.WhenCountAsync(1));
    }

    [SkippableFact]
    public async Task The_sink_reports_a_stopped_broker_and_resumes_when_it_restarts()
    {
        using var broker = new Mosquitto();
        using var gone = new Mosquitto();
        gone.Stop();
        await using var sink = await RunningSink.StartAsync(
            new MqttSinkConnector(), ("mqtt.server.uri", $"{gone.Address},{broker.Address}"), ("mqtt.qos", "1"));
        await sink.PutAsync(Record(0, "0"));
        broker.Stop();

        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(Record(1, "1")));
        Assert.Contains(
            $"Waits for {gone.Address}, {broker.Address}", sink.Reported["broker"], StringComparison.Ordinal);
        broker.Start();
        using var listener = await broker.ListenAsync("#");
        await sink.PutAsync(Record(1, "1"));

        Assert.Equal(["orders=1"], await listener.WhenCountAsync(1));
        Assert.Null(sink.Reported["broker"]);
    }

    private static SinkRecord Record(long offset, object? value, string? key = null) =>
        new(new RecordOrigin("orders", 0, offset), null, key, null, value);
}
