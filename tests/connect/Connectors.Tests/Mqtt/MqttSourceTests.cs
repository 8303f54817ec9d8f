using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Mqtt;
using MQTTnet;
using MQTTnet.Protocol;

namespace Milena.Connectors.Tests.Mqtt;

[Trait("Set", "Full")]
public class MqttSourceTests
{
    [SkippableTheory]
    [InlineData("3.1.1")]
    [InlineData("5")]
    public async Task Messages_become_records_with_their_topic_as_key(string version)
    {
        using var broker = new Mosquitto();
        using (var device = await broker.ConnectAsync())
        {
            await device.PublishAsync(
                new MqttApplicationMessageBuilder()
                    .WithTopic("sensors/cellar/heat")
                    .WithPayload("12.5")
                    .WithRetainFlag()
                    .WithQualityOfServiceLevel(MqttQualityOfServiceLevel.AtLeastOnce)
                    .WithUserProperty("unit", "C"u8.ToArray())
                    .Build());
        }

        await using var source = await Source(
            broker, ("mqtt.topics", "sensors/+/heat, lights/#"), ("mqtt.qos", "1"), ("mqtt.version", version))
            .StartAsync();
        var retained = Assert.Single(await source.ReadAsync(1));
        await broker.PublishAsync("lights/attic/left", "on");
        var next = Assert.Single(await source.ReadAsync(1));

        Assert.Equal(("mqtt", "sensors/cellar/heat", "12.5"), (retained.Topic, retained.Key, TextOf(retained)));
        Assert.Equal(("mqtt", "lights/attic/left", "on"), (next.Topic, next.Key, TextOf(next)));
        Assert.Equal(
            ["sensors/cellar/heat", true],
            retained.Headers.Where(header => header.Name is "mqtt.topic" or "mqtt.retained")
                .Select(header => header.Value));
        Assert.Equal(
            [1, false],
            next.Headers.Where(header => header.Name is "mqtt.qos" or "mqtt.retained").Select(header => header.Value));
        Assert.Equal(
            version == "5" ? ["C"] : [],
            retained.Headers.Where(header => header.Name == "unit").Select(header => header.Value));
    }

    [SkippableTheory]
    [InlineData("1", "3.1.1")]
    [InlineData("2", "3.1.1")]
    [InlineData("1", "5")]
    [InlineData("2", "5")]
    public async Task A_message_is_acknowledged_only_after_its_record_is_delivered(string qos, string version)
    {
        const string Confirmation = "Received PUB(ACK|COMP) from milena";
        using var broker = new Mosquitto();
        await using var source = new RunningSource(
            () => new MqttSourceConnector(),
            [
                ("mqtt.server.uri", broker.Address),
                ("mqtt.topics", "heat"),
                ("mqtt.qos", qos),
                ("mqtt.version", version),
                ("mqtt.clean.session.enabled", "false")
            ])
        { HoldsBack = true };
        await source.StartAsync();
        await WaitForSubscriptionAsync(broker, source, "heat");
        await PublishAsync(broker, qos, "1", "2", "3");
        Assert.Equal(["1", "2", "3"], (await source.ReadAsync(3)).Select(TextOf));
        await source.ArriveAsync(1);
        await broker.UntilLoggedAsync(Confirmation, times: 2);

        // Restart before records 2 and 3 are delivered.
        await source.RestartAsync();
        Assert.Equal(["2", "3"], (await source.ReadAsync(2)).Select(TextOf));
        await source.ArriveAsync(2);
        await broker.UntilLoggedAsync(Confirmation, times: 4);
        await source.RestartAsync();
        await PublishAsync(broker, qos, "4");

        Assert.Equal(["4"], (await source.ReadAsync(1)).Select(TextOf));
    }

    [SkippableTheory]
    [InlineData("1")]
    [InlineData("2")]
    public async Task Messages_already_received_are_not_duplicated_after_a_broker_restart(string qos)
    {
        using var broker = new Mosquitto();
        await using var source = new RunningSource(
            () => new MqttSourceConnector(),
            [
                ("mqtt.server.uri", broker.Address),
                ("mqtt.topics", "heat"),
                ("mqtt.qos", qos),
                ("mqtt.clean.session.enabled", "false")
            ])
        { HoldsBack = true };
        await source.StartAsync();
        await WaitForSubscriptionAsync(broker, source, "heat");
        await PublishAsync(broker, qos, "1", "2", "3");
        Assert.Equal(["1", "2", "3"], (await source.ReadAsync(3)).Select(TextOf));

        broker.Stop();
        await source.ReadUntilAsync(_ => source.Reported.ContainsKey("broker"));
        await source.ArriveAsync(2);
        Assert.Contains(broker.Address, source.Reported["broker"], StringComparison.Ordinal);
        broker.Start();
        var again = await source.ReadUntilAsync(_ => !source.Reported.ContainsKey("broker"));
        await PublishAsync(broker, qos, "4");

        Assert.Empty(again);
        Assert.Equal(["4"], (await source.ReadAsync(1)).Select(TextOf));
    }

    [SkippableFact]
    public async Task A_full_inbox_applies_backpressure_to_the_broker()
    {
        const int Count = Inbox.MaxMessages + 1000;
        using var broker = new Mosquitto("allow_anonymous true\nmax_inflight_messages 0");
        await using var source = await Source(broker, ("mqtt.topics", "heat"), ("mqtt.qos", "1")).StartAsync();
        await WaitForSubscriptionAsync(broker, source, "heat");

        await broker.PublishAsync(
            "heat", [.. Enumerable.Range(0, Count).Select(number => number.ToString(CultureInfo.InvariantCulture))]);
        var texts = (await source.ReadAsync(Count)).Select(TextOf);

        Assert.Equal(Enumerable.Range(0, Count).Select(number => number.ToString(CultureInfo.InvariantCulture)), texts);
        Assert.DoesNotContain("broker", source.Reported.Keys);
    }

    [SkippableFact]
    public async Task Tasks_share_the_messages_of_a_shared_subscription()
    {
        using var broker = new Mosquitto();
        await using var source = await Source(
            broker, ("mqtt.topics", "$share/readers/sensors/#,lights"), ("mqtt.qos", "1")).StartAsync(tasks: 3);
        Assert.Equal(3, source.Tasks.Count);
        await broker.UntilLoggedAsync("SUBSCRIBE from", times: 3);

        await broker.PublishAsync("sensors/heat", [.. Enumerable.Range(0, 30).Select(number => $"{number}")]);
        await broker.PublishAsync("lights", "on");
        var records = await source.ReadAsync(31);

        Assert.Equal(31, records.Select(TextOf).Distinct().Count());
        Assert.True(
            records.Where(record => (string?)record.Key == "sensors/heat")
                .GroupBy(record => record.SourcePartition["client"])
                .Count()
                > 1,
            "One task got all messages.");
    }

    [SkippableFact]
    public async Task Stream_Reactors_settings_work_unchanged()
    {
        using var broker = new Mosquitto();
        await using var source = await new RunningSource(
            () => new MqttSourceConnector(),
            ("connect.mqtt.hosts", broker.Address),
            ("connect.mqtt.service.quality", "1"),
            ("connect.mqtt.client.id", "reader"),
            ("connect.mqtt.keep.alive", "30000"),
            ("connect.mqtt.timeout", "60000"),
            ("connect.mqtt.clean", "false"),
            ("connect.mqtt.kcql",
                "INSERT INTO heat SELECT * FROM /sensors/+/heat; insert into `$` select * from '/doors/#'")).StartAsync();
        await broker.UntilLoggedAsync("SUBSCRIBE from reader");

        await broker.PublishAsync("/sensors/attic/heat", "30");
        await broker.PublishAsync("/doors/front door/left", "open");

        Assert.Equal(["heat", "doors_front_door_left"], (await source.ReadAsync(2)).Select(record => record.Topic));
    }

    [SkippableFact]
    public async Task The_source_unsubscribes_from_topics_removed_from_its_settings()
    {
        using var broker = new Mosquitto();
        await using var source = await Source(
            broker, ("mqtt.topics", "heat,noise"), ("mqtt.qos", "1"), ("mqtt.clean.session.enabled", "false"))
            .StartAsync();
        await WaitForSubscriptionAsync(broker, source, "heat");

        source.Change("mqtt.topics", "heat");
        await source.RestartAsync();
        await broker.UntilLoggedAsync("UNSUBSCRIBE from");
        await broker.PublishAsync("noise", "loud");
        await broker.PublishAsync("heat", "30");

        Assert.Equal(["30"], (await source.ReadAsync(1)).Select(TextOf));
    }

    [Theory]
    [InlineData("mqtt.topics", "a/b+", "In a topic, + stands for one whole level")]
    [InlineData("mqtt.topics", "a/#/b", "In a topic, + stands for one whole level")]
    [InlineData("mqtt.topics", "", "required setting \"mqtt.topics\"")]
    [InlineData("mqtt.server.uri", "", "required setting \"mqtt.server.uri\"")]
    [InlineData("mqtt.server.uri", "http://127.0.0.1:1", "'http' is none of tcp, ssl, ws and wss")]
    [InlineData("connect.mqtt.service.quality", "3", "Value must be 0, 1 or 2")]
    [InlineData(
        "connect.mqtt.kcql", "SELECT * FROM a", "A statement looks like INSERT INTO target SELECT * FROM source")]
    [InlineData("connect.mqtt.kcql", "INSERT INTO a SELECT * FROM b WITHKEY(id)", "'WITHKEY(id)' is not supported")]
    public async Task Invalid_settings_are_reported(string name, string value, string problem)
    {
        var connector = new MqttSourceConnector();
        var settings = new Dictionary<string, string?>
        {
            ["mqtt.server.uri"] = "tcp://127.0.0.1:1",
            ["mqtt.topics"] = "a",
            [name] = value,
        };

        var found = Assert.Single(await connector.FindProblemsAsync(connector.Config.Parse(settings), default));

        Assert.Contains(problem, found.Message, StringComparison.Ordinal);
    }

    private static RunningSource Source(Mosquitto broker, params (string Name, string Value)[] settings) =>
        new(() => new MqttSourceConnector(), [("mqtt.server.uri", broker.Address), .. settings]);

    /// <summary>
    /// Waits until a probe message is received. Messages published before the source subscribes would be lost.
    /// </summary>
    private static async Task WaitForSubscriptionAsync(Mosquitto broker, RunningSource source, string topic)
    {
        await broker.UntilLoggedAsync("SUBSCRIBE from");
        await broker.PublishAsync(topic, "first");
        await source.ReadAsync(1);
        await source.ArriveAsync(1);
    }

    private static async Task PublishAsync(Mosquitto broker, string qos, params string[] texts)
    {
        foreach (var text in texts)
        {
            await broker.PublishAsync(
                (MqttQualityOfServiceLevel)int.Parse(qos, CultureInfo.InvariantCulture), "heat", text);
        }
    }

    private static string TextOf(SourceRecord record) => Encoding.UTF8.GetString((byte[])record.Value!);
}
