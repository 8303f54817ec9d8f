using System.Globalization;
using Milena.Connect.Common;

namespace Milena.Connectors.Mqtt;

/// <summary>Publishes records to an MQTT broker.</summary>
[Plugin("io.confluent.connect.mqtt.MqttSinkConnector")]
[Plugin("io.lenses.streamreactor.connect.mqtt.sink.MqttSinkConnector")]
[Plugin("com.datamountaineer.streamreactor.connect.mqtt.sink.MqttSinkConnector")]
public sealed class MqttSinkConnector : SinkConnector
{
    internal const string TopicFormat = "mqtt.topic.format";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = MqttConfig.Define(
        new(TopicFormat, ConfigType.String, "The topic of MQTT: ${topic} stands for the record's topic, ${key} for its key.")
        {
            Default = "${topic}",
            Group = "Messages"
        },
        MqttConfig.QosKey("0: messages may be lost. 1: each arrives, perhaps more than once. 2: each arrives."),
        new(
            MqttConfig.Retained, ConfigType.Boolean,
            "Whether the broker keeps the last message of each topic for later subscribers. A record without a value deletes it.")
        {
            Default = "false",
            Group = "Messages"
        },
        new(
            MqttConfig.Kcql, ConfigType.String,
            "Instead of mqtt.topic.format: INSERT INTO shop/orders SELECT * FROM orders; several with semicolons between them.")
        {
            Group = "Stream Reactor",
            Importance = ConfigImportance.Low
        });

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation) => new(
    [
        .. MqttConfig.FindProblems(config),
        .. ConfigChecks.CatchProblems(MqttConfig.Kcql, () => _ = new TopicNames(config)),
    ]);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Range(0, max).Select(CreateTaskSettings)]);

    public override SinkTask CreateTask() => new MqttSinkTask();

    private Dictionary<string, string?> CreateTaskSettings(int index) =>
        new(_settings.WithConverters())
        {
            [MqttSourceConnector.TaskIndexKey] = index.ToString(CultureInfo.InvariantCulture),
        };
}
