using System.Collections.Frozen;
using System.Globalization;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;

namespace Milena.Metadata.Configs;

/// <summary>Where a value comes from. The numbers are those of DescribeConfigs (KIP-226).</summary>
public enum ConfigSource : sbyte
{
    Unknown = 0,
    Topic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    DynamicBrokerLogger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// <summary>The value that one layer gives a setting, under the setting's name in that layer.</summary>
public readonly record struct ConfigSynonym(string Name, string? Value, ConfigSource Source);

/// <summary>A setting with the value in force, and all layers that set it, the winning one first.</summary>
public sealed record ResolvedConfig(
    SettingDefinition Definition, string? Value, ConfigSource Source, IReadOnlyList<ConfigSynonym> Synonyms)
{
    /// <summary>Explains why the value of a broker setting has no effect; null if the value takes effect.</summary>
    public string? NoEffectReason => Source is ConfigSource.DynamicBroker or ConfigSource.DynamicDefaultBroker
        ? SettingsWithoutEffect.ExplainAtRunTime(Definition.Name, isOfOneBroker: Source == ConfigSource.DynamicBroker)
        : SettingsWithoutEffect.Explain(Definition.Name);
}

/// <summary>
/// Kafka's layering of settings: topic, this broker, all brokers, configuration file, default; first one set wins.
/// </summary>
public sealed class ConfigResolver(StaticSettings settings, int brokerId)
{
    /// <summary>
    /// Broker settings that are synonyms, such as the same time in ms and in hours. Each name maps to all of them; the
    /// first one set wins.
    /// </summary>
    private static readonly FrozenDictionary<string, IReadOnlyList<string>> SynonymsByName = SettingTable.Topic.All
        .SelectMany(definition => definition.BrokerSynonyms, (definition, name) => (name, definition.BrokerSynonyms))
        .ToFrozenDictionary(entry => entry.name, entry => entry.BrokerSynonyms);

    private readonly FailureTimeouts _timeouts = new(settings);

    /// <summary>The settings that the node was started with.</summary>
    public StaticSettings Static { get; } = settings;

    /// <summary>The effective value of a topic's setting.</summary>
    public ResolvedConfig Topic(MetadataImage image, string topic, SettingDefinition definition) =>
        ResolveForResource(image, ConfigResource.Topic(topic), ConfigSource.Topic, definition);

    /// <summary>The effective value of a group's setting.</summary>
    public ResolvedConfig Group(MetadataImage image, string group, SettingDefinition definition) =>
        ResolveForResource(image, new ConfigResource(ConfigResourceType.Group, group), ConfigSource.Group, definition);

    /// <summary>The effective value of a setting of a subscription to the metrics of clients.</summary>
    public ResolvedConfig ClientMetrics(MetadataImage image, string subscription, SettingDefinition definition) =>
        ResolveForResource(
            image,
            new ConfigResource(ConfigResourceType.ClientMetrics, subscription),
            ConfigSource.ClientMetrics,
            definition);

    private ResolvedConfig ResolveForResource(
        MetadataImage image, in ConfigResource resource, ConfigSource source, SettingDefinition definition)
    {
        var layers = new List<ConfigSynonym>(3);
        var values = HistorySettings.Contains(definition.Name)
            ? HistorySettings.AddTo(image, resource)
            : image.ConfigOf(resource);
        if (values.TryGetValue(definition.Name, out var resourceValue))
        {
            layers.Add(new ConfigSynonym(definition.Name, resourceValue, source));
        }

        var winner = layers is [var first] ? first : FindInheritedValue(image, resource.Name, definition);
        if (definition.BrokerSynonyms.Count > 0)
        {
            layers.AddRange(ListBrokerSynonyms(image, definition.BrokerSynonyms[0]));
        }

        return new ResolvedConfig(definition, ConvertToUnitOfSetting(definition.Name, winner), winner.Source, layers);
    }

    /// <summary>The value of a topic's setting, null where it has none.</summary>
    public string? TopicValue(MetadataImage image, string topic, string name) =>
        image.ConfigOf(ConfigResource.Topic(topic)).GetValueOrDefault(name)
        ?? ConvertToUnitOfSetting(name, FindInheritedValue(image, topic, SettingTable.Topic.Find(name)!));

    /// <summary>The <c>min.insync.replicas</c> that a user has set for a topic or the brokers; null if none.</summary>
    public int? FindMinInSyncReplicas(MetadataImage image, string topic)
    {
        var value = image.ConfigOf(ConfigResource.Topic(topic)).GetValueOrDefault(MinInSyncReplicas.Setting)
            ?? FindInheritedMinInSyncReplicas(image)?.Value;
        return value is null ? null : int.Parse(value, CultureInfo.InvariantCulture);
    }

    /// <summary>
    /// With eligible leader replicas, all nodes must use the same value. So a node's own configuration file does not
    /// count, and the controller copies the value of its file into the metadata.
    /// </summary>
    private ConfigSynonym? FindInheritedMinInSyncReplicas(MetadataImage image) =>
        ListBrokerLayers(image, MinInSyncReplicas.Setting)
            .Where(layer => layer.Source != ConfigSource.StaticBroker || !Features.KeepsEligibleLeaders(image))
            .Cast<ConfigSynonym?>()
            .FirstOrDefault();

    /// <summary>Returns the value that a resource inherits from the broker's settings, or else the default.</summary>
    private ConfigSynonym FindInheritedValue(MetadataImage image, string resource, SettingDefinition definition)
    {
        if (definition.Name == MinInSyncReplicas.Setting)
        {
            var majority = image.FindTopic(resource) is { } topic ? MinInSyncReplicas.GetDefault(topic) : 1;
            return FindInheritedMinInSyncReplicas(image) ?? AsDefault(majority.ToString(CultureInfo.InvariantCulture));
        }

        if (KeyIndexRules.Defaults.TryGetValue(definition.Name, out var indexDefault)
            && KeyIndexRules.IsOn(image.ConfigOf(ConfigResource.Topic(resource))))
        {
            return AsDefault(indexDefault);
        }

        return definition.BrokerSynonyms
            .SelectMany(synonym => ListBrokerLayers(image, synonym))
            .FirstOrDefault(AsDefault(definition.Default));

        ConfigSynonym AsDefault(string? value) => new(definition.Name, value, ConfigSource.Default);
    }

    /// <summary>The effective value of a setting of this broker.</summary>
    public ResolvedConfig Broker(MetadataImage image, SettingDefinition definition)
    {
        var winner = ListBrokerLayers(image, definition.Name)
            .Append(new ConfigSynonym(definition.Name, definition.Default, ConfigSource.Default)).First();
        var value = _timeouts.FindEffectiveValue(definition.Name) ?? winner.Value;
        return new ResolvedConfig(definition, value, winner.Source, ListBrokerSynonyms(image, definition.Name));
    }

    /// <summary>The value of this broker's setting in force now, null where it has none.</summary>
    public string? BrokerValue(MetadataImage image, string name) =>
        Broker(image, DynamicBrokerSettings.Find(name)!).Value;

    /// <summary>
    /// The value that is set at run time for a broker or for all brokers, null if there is none. Cheap enough for each
    /// request.
    /// </summary>
    public static string? DynamicValue(MetadataImage image, int brokerId, string name) =>
        image.ConfigOf(ConfigResource.Broker(brokerId)).GetValueOrDefault(name)
        ?? image.ConfigOf(ConfigResource.AllBrokers).GetValueOrDefault(name);

    /// <summary>
    /// Lists the synonyms that DescribeConfigs reports, as in Kafka: the values of the setting and its alternative
    /// names, in order of precedence, starting at the first value under the setting's own name.
    /// </summary>
    private List<ConfigSynonym> ListBrokerSynonyms(MetadataImage image, string name)
    {
        var family = SynonymsByName.GetValueOrDefault(name) ?? [name];
        var defaults = family.Select(
            member => new ConfigSynonym(member, DynamicBrokerSettings.Find(member)!.Default, ConfigSource.Default))
            .Where(synonym => synonym.Value is not null);
        return [.. family.SelectMany(member => ListBrokerLayers(image, member))
            .OrderBy(layer => layer.Source).Concat(defaults).SkipWhile(layer => layer.Name != name)];
    }

    private IEnumerable<ConfigSynonym> ListBrokerLayers(MetadataImage image, string name)
    {
        if (image.ConfigOf(ConfigResource.Broker(brokerId)).TryGetValue(name, out var dynamic))
        {
            yield return new ConfigSynonym(name, dynamic, ConfigSource.DynamicBroker);
        }

        if (image.ConfigOf(ConfigResource.AllBrokers).TryGetValue(name, out var dynamicDefault))
        {
            yield return new ConfigSynonym(name, dynamicDefault, ConfigSource.DynamicDefaultBroker);
        }

        if (Static.FindSet(name) is { } configured)
        {
            yield return new ConfigSynonym(name, configured, ConfigSource.StaticBroker);
        }
    }

    private static string? ConvertToUnitOfSetting(string topicSetting, ConfigSynonym winner)
    {
        if (winner.Value is null
            || winner.Name == topicSetting
            || !topicSetting.EndsWith(".ms", StringComparison.Ordinal))
        {
            return winner.Value;
        }

        var millisecondsPerUnit = GetMillisecondsPerUnit(winner.Name);
        var number = long.Parse(winner.Value, CultureInfo.InvariantCulture);
        if (number < 0)
        {
            // A negative time means "unlimited" in every unit.
            return number.ToString(CultureInfo.InvariantCulture);
        }

        var overflows = number > long.MaxValue / millisecondsPerUnit;
        var milliseconds = overflows ? long.MaxValue : number * millisecondsPerUnit;
        return milliseconds.ToString(CultureInfo.InvariantCulture);
    }

    private static long GetMillisecondsPerUnit(string setting)
    {
        if (setting.EndsWith(".hours", StringComparison.Ordinal))
        {
            return TimeSpan.MillisecondsPerHour;
        }

        return setting.EndsWith(".minutes", StringComparison.Ordinal) ? TimeSpan.MillisecondsPerMinute : 1;
    }
}
