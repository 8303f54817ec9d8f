namespace Milena.Connectors.Mqtt;

/// <summary>Determines the MQTT topic to which each record is published.</summary>
internal sealed class TopicNames(ConfigValues config)
{
    private readonly string _format = config.GetString(MqttSinkConnector.TopicFormat);
    private readonly Dictionary<string, string> _targets = ReadKcqlTargets(config);

    /// <exception cref="DataException">No valid topic can be made from the record.</exception>
    public string GetTopic(SinkRecord record)
    {
        var format = _targets.GetValueOrDefault(record.Origin.Topic) switch
        {
            null => _format,
            "_key" => "${key}",
            "_topic" => "${topic}",
            var target => target,
        };
        var name = format.Replace("${topic}", record.Topic, StringComparison.Ordinal);
        if (name.Contains("${key}", StringComparison.Ordinal))
        {
            var key = record.Key ?? throw new DataException("The record has no key, which is to be its MQTT topic.");
            name = name.Replace("${key}", Payload.ToText(record.KeySchema, key), StringComparison.Ordinal);
        }

        if (name.Length == 0 || name.AsSpan().IndexOfAny("+#\0") >= 0)
        {
            throw new DataException($"'{name}' is no MQTT topic: it must not be empty, nor have + or #.");
        }

        return name;
    }

    /// <summary>Maps each source topic to the target of its last KCQL statement.</summary>
    private static Dictionary<string, string> ReadKcqlTargets(ConfigValues config)
    {
        var targets = new Dictionary<string, string>();
        if (config.FindWithAlias(MqttConfig.Kcql) is { } kcql)
        {
            foreach (var statement in Kcql.Parse(kcql))
            {
                targets[statement.Source] = statement.Target;
            }
        }

        return targets;
    }
}
