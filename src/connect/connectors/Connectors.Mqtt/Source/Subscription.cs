using System.Text.RegularExpressions;
using MQTTnet;

namespace Milena.Connectors.Mqtt;

/// <summary>An MQTT topic filter, and the Kafka topic to which matching messages are written.</summary>
/// <param name="Filter">
/// The topic filter, which may use the wildcards + and #. The prefix <c>$share/GROUP/</c> divides the messages among
/// the subscribers of that group.
/// </param>
/// <param name="Target">The Kafka topic, or <c>$</c> to derive it from each message's MQTT topic.</param>
internal sealed partial record Subscription(string Filter, string Target)
{
    private const string SharedPrefix = "$share/";

    public bool IsShared => Filter.StartsWith(SharedPrefix, StringComparison.Ordinal);

    /// <exception cref="ConfigException">No subscription is configured, or a filter is invalid.</exception>
    public static IReadOnlyList<Subscription> FromConfig(ConfigValues config)
    {
        var subscriptions = ReadSubscriptions(config);
        if (subscriptions.Count == 0)
        {
            throw new ConfigException($"The required setting \"{MqttSourceConnector.Topics}\" is missing.");
        }

        if (subscriptions.Find(subscription => !IsValidFilter(subscription.Filter)) is { } invalid)
        {
            throw new ConfigException(
                MqttSourceConnector.Topics,
                invalid.Filter,
                "In a topic, + stands for one whole level, and # for all levels at the end.");
        }

        return subscriptions;
    }

    /// <summary>
    /// Selects one task's subscriptions: every shared subscription, plus a round-robin share of the rest.
    /// </summary>
    public static IReadOnlyList<Subscription> ForTask(IReadOnlyList<Subscription> all, int task, int tasks) =>
        [.. all.Where(subscription => subscription.IsShared),
            .. all.Where(subscription => !subscription.IsShared).Where((_, index) => index % tasks == task)];

    /// <summary>
    /// The topic for a message. If no filter matches, as with broker-specific filters, the first subscription is used
    /// so that no message is lost.
    /// </summary>
    public static string GetTargetTopic(IReadOnlyList<Subscription> all, string topic)
    {
        var match = all.Count == 1 ? all[0] : all.FirstOrDefault(subscription => subscription.Matches(topic));
        var target = (match ?? all[0]).Target;
        return target == "$" ? Forbidden().Replace(topic.TrimStart('/'), "_") : target;
    }

    private static List<Subscription> ReadSubscriptions(ConfigValues config)
    {
        if (config.FindWithAlias(MqttConfig.Kcql) is { } kcql)
        {
            return [.. Kcql.Parse(kcql).Select(statement => new Subscription(statement.Source, statement.Target))];
        }

        var topics = config.GetList(MqttSourceConnector.Topics).Where(topic => topic.Length > 0).Distinct();
        return [.. topics.Select(topic => new Subscription(topic, config.GetString(MqttSourceConnector.Target)))];
    }

    private bool Matches(string topic)
    {
        var filterWithoutGroup = IsShared ? Filter.Split('/', 3)[^1] : Filter;
        return MqttTopicFilterComparer.Compare(topic, filterWithoutGroup) == MqttTopicFilterCompareResult.IsMatch;
    }

    private static bool IsValidFilter(string filter)
    {
        var levels = filter.Split('/');
        foreach (var (index, level) in levels.Index())
        {
            var isWildcard = level == "+" || (level == "#" && index == levels.Length - 1);
            if (!isWildcard && level.AsSpan().ContainsAny("+#\0"))
            {
                return false;
            }
        }

        return filter.Length > 0;
    }

    /// <summary>Matches a character that is not allowed in a Kafka topic name.</summary>
    [GeneratedRegex("[^a-zA-Z0-9._-]")]
    private static partial Regex Forbidden();
}
