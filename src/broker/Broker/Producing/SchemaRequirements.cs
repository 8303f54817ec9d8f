using System.Collections.Frozen;
using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Broker.Producing;

/// <summary>Caches the schema validation settings of all topics.</summary>
internal sealed class SchemaRequirements(BrokerContext broker, IRecordSchemas? schemas)
{
    private volatile Snapshot _snapshot = new(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty,
        FrozenDictionary<string, TopicRequirement>.Empty);

    private sealed record Snapshot(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs,
        FrozenDictionary<string, TopicRequirement> ByTopic);

    /// <param name="isCopy">True for records of another log, which may be older than the encryption.</param>
    /// <returns>Null if the topic's records need no check.</returns>
    public SchemaCheck? CreateCheck(string topic, bool isCopy = false)
    {
        var requirement = FindForTopic(topic);
        var checksEncryption = !isCopy && schemas?.ChecksEncryption(topic) == true;
        if (requirement is null && !checksEncryption)
        {
            return null;
        }

        return new SchemaCheck(topic, requirement, checksEncryption, schemas);
    }

    /// <returns>Null if the topic has no schema validation.</returns>
    private TopicRequirement? FindForTopic(string topic)
    {
        var snapshot = _snapshot;
        var configs = broker.Image.Configs;
        if (!ReferenceEquals(snapshot.Configs, configs))
        {
            // Images share the same settings object until a setting changes. A race is harmless: both threads compute
            // the same snapshot.
            snapshot = new Snapshot(configs, ReadRequirements(configs));
            _snapshot = snapshot;
        }

        return snapshot.ByTopic.Count == 0 ? null : snapshot.ByTopic.GetValueOrDefault(topic);
    }

    private static FrozenDictionary<string, TopicRequirement> ReadRequirements(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> configs)
    {
        var requirements = new Dictionary<string, TopicRequirement>();
        foreach (var (resource, settings) in configs.Where(config => config.Key.Type == ConfigResourceType.Topic))
        {
            var topic = resource.Name;
            var keys = ParseRequirement(
                topic,
                settings,
                ofKeys: true,
                "confluent.key.schema.validation",
                "confluent.key.subject.name.strategy");
            var values = ParseRequirement(
                topic,
                settings,
                ofKeys: false,
                "confluent.value.schema.validation",
                "confluent.value.subject.name.strategy");
            if (keys is not null || values is not null)
            {
                requirements[topic] = new TopicRequirement(keys, values);
            }
        }

        return requirements.ToFrozenDictionary();
    }

    private static SchemaRequirement? ParseRequirement(
        string topic,
        ImmutableSortedDictionary<string, string> settings,
        bool ofKeys,
        string validationSetting,
        string strategySetting)
    {
        string GetSetting(string name) => settings.GetValueOrDefault(name) ?? SettingTable.Topic.Find(name)!.Default!;
        if (!bool.Parse(GetSetting(validationSetting)))
        {
            return null;
        }

        var strategyClassName = GetSetting(strategySetting).Split('.')[^1];
        var strategy = Enum.Parse<SubjectStrategy>(strategyClassName);
        var checksData = GetSetting("milena.schema.validation") == "full";
        return new SchemaRequirement(topic, ofKeys, strategy, checksData);
    }
}

/// <param name="Keys">Null if keys are not validated.</param>
/// <param name="Values">Null if values are not validated.</param>
internal sealed record TopicRequirement(SchemaRequirement? Keys, SchemaRequirement? Values);
