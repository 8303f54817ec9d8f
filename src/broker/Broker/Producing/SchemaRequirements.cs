using System.Collections.Frozen;
using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Broker.Producing;

/// <summary>The topics whose records have to name schemas, as their settings say.</summary>
internal sealed class SchemaRequirements(BrokerContext broker)
{
    private volatile Snapshot _snapshot = new(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty, FrozenDictionary<string, TopicRequirement>.Empty);

    private sealed record Snapshot(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs, FrozenDictionary<string, TopicRequirement> ByTopic);

    /// <returns>Null for a topic that takes any record.</returns>
    public TopicRequirement? Of(string topic)
    {
        var snapshot = _snapshot;
        var configs = broker.Image.Configs;
        if (!ReferenceEquals(snapshot.Configs, configs))
        {
            // Images share the same settings object until a setting changes. A race is harmless: both threads compute the same snapshot.
            _snapshot = snapshot = new Snapshot(configs, Read(configs));
        }

        return snapshot.ByTopic.Count == 0 ? null : snapshot.ByTopic.GetValueOrDefault(topic);
    }

    private static FrozenDictionary<string, TopicRequirement> Read(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> configs) => configs
        .Where(config => config.Key.Type == ConfigResourceType.Topic)
        .Select(config => KeyValuePair.Create(config.Key.Name, new TopicRequirement(
            RequirementOf(config.Key.Name, config.Value, ofKeys: true, "confluent.key.schema.validation", "confluent.key.subject.name.strategy"),
            RequirementOf(
                config.Key.Name, config.Value, ofKeys: false, "confluent.value.schema.validation", "confluent.value.subject.name.strategy"))))
        .Where(topic => topic.Value is not { Keys: null, Values: null })
        .ToFrozenDictionary();

    private static SchemaRequirement? RequirementOf(
        string topic, ImmutableSortedDictionary<string, string> settings, bool ofKeys, string validation, string strategy)
    {
        string Get(string name) => settings.GetValueOrDefault(name) ?? SettingTable.Topic.Find(name)!.Default!;
        return bool.Parse(Get(validation))
            ? new SchemaRequirement(
                topic, ofKeys, Enum.Parse<SubjectStrategy>(Get(strategy).Split('.')[^1]), ChecksData: Get("milena.schema.validation") == "full")
            : null;
    }
}

/// <param name="Keys">Null where any key is taken.</param>
/// <param name="Values">Null where any value is taken.</param>
internal sealed record TopicRequirement(SchemaRequirement? Keys, SchemaRequirement? Values);
