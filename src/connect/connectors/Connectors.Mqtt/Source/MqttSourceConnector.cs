using System.Globalization;
using Milena.Connect.Common;

namespace Milena.Connectors.Mqtt;

/// <summary>Subscribes to an MQTT broker and writes its messages to Kafka topics.</summary>
[Plugin("io.confluent.connect.mqtt.MqttSourceConnector")]
[Plugin("io.lenses.streamreactor.connect.mqtt.source.MqttSourceConnector")]
[Plugin("com.datamountaineer.streamreactor.connect.mqtt.source.MqttSourceConnector")]
public sealed class MqttSourceConnector : SourceConnector
{
    internal const string Topics = "mqtt.topics";
    internal const string Target = "kafka.topic";

    /// <summary>The settings that give a task its index and the number of tasks.</summary>
    internal const string TaskIndexKey = "milena.task";
    internal const string TaskCountKey = "milena.tasks";

    private ConfigValues _config = null!;

    public override ConfigDefinition Config { get; } = MqttConfig.Define(
        new(
            Topics,
            ConfigType.List,
            "The topics of MQTT to read; + stands for one level, # for all levels at the end. "
            + "$share/GROUP/ before a topic divides its messages among the tasks.")
        {
            Importance = ConfigImportance.High,
            Group = "Messages"
        },
        new(Target, ConfigType.String, "The topic that the messages go to.")
        {
            Default = "mqtt",
            Importance = ConfigImportance.High,
            Group = "Messages"
        },
        MqttConfig.QosKey("0: messages may be lost. 1 and 2: the broker repeats them until they are in the topic."),
        new(
            MqttConfig.Kcql, ConfigType.String,
            "Instead of mqtt.topics and kafka.topic: INSERT INTO topic SELECT * FROM sensors/+; several with semicolons between them.")
        {
            Group = "Stream Reactor",
            Importance = ConfigImportance.Low
        });

    public override ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(
        ConfigValues config, CancellationToken cancellation)
    {
        var sharedProblems = MqttConfig.FindProblems(config);
        var topicsKey = config.Find(MqttConfig.Kcql) is null ? Topics : MqttConfig.Kcql;
        return new(
            [.. sharedProblems, .. ConfigChecks.CatchProblems(topicsKey, () => Subscription.FromConfig(config))]);
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _config = config;
        context.ReportStatus("messages", FindMessageLossWarning(config));
        return System.Threading.Tasks.Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation)
    {
        var subscriptions = Subscription.FromConfig(_config);
        var count = subscriptions.Any(subscription => subscription.IsShared) ? max : Math.Min(max, subscriptions.Count);
        return new([.. Enumerable.Range(0, count).Select(index => CreateTaskSettings(index, count))]);
    }

    public override SourceTask CreateTask() => new MqttSourceTask();

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (offset is not null)
        {
            throw new ConnectException("An MQTT broker itself knows what has been read: there are no offsets to set.");
        }
    }

    private Dictionary<string, string?> CreateTaskSettings(int index, int count) =>
        new(_config.Settings.WithConverters())
        {
            [TaskIndexKey] = index.ToString(CultureInfo.InvariantCulture),
            [TaskCountKey] = count.ToString(CultureInfo.InvariantCulture),
        };

    private static string? FindMessageLossWarning(ConfigValues config)
    {
        var qos = MqttConfig.GetQos(config);
        var isCleanSession = config.IsEnabled(MqttConfig.CleanSession);
        if (qos == 0)
        {
            return $"With {MqttConfig.Qos}=0, messages are lost while the connector is away. "
                + $"{MqttConfig.Qos}=1 and {MqttConfig.CleanSession}=false keep them.";
        }

        if (isCleanSession)
        {
            return $"With {MqttConfig.CleanSession}=true, messages are lost while the connector is away.";
        }

        return null;
    }
}
