using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>A resource that has settings: a topic, one broker, or all brokers.</summary>
/// <param name="Kind">The <c>kind</c> that the API reports for the resource's settings.</param>
/// <param name="Configs">The URL and resource name of the collection of settings.</param>
internal sealed record ConfigOwner(string ClusterId, ConfigResource Resource, string Kind, Place Configs)
{
    public const string TopicKind = "KafkaTopicConfig";
    public const string BrokerKind = "KafkaBrokerConfig";

    private const string ClusterKind = "KafkaClusterConfig";

    private string? TopicName { get; init; }

    private int? BrokerId { get; init; }

    /// <summary>
    /// Whether listing its settings returns all that exist. The cluster-wide list has only those that were set.
    /// </summary>
    public bool HasAllConfigs => Kind != ClusterKind;

    private Place Owner { get; init; }

    private string ConfigName { get; init; } = "config";

    public static ConfigOwner Topic(ClusterRequest request, string name)
    {
        var place = request.Cluster.AppendItem("topics", "topic", name);
        return new ConfigOwner(request.ClusterId, ConfigResource.Topic(name), TopicKind, place.AppendPath("configs"))
        {
            TopicName = name,
            Owner = place,
        };
    }

    public static ConfigOwner Broker(ClusterRequest request, int id)
    {
        var place = request.Cluster.AppendItem("brokers", "broker", id);
        return new ConfigOwner(request.ClusterId, ConfigResource.Broker(id), BrokerKind, place.AppendPath("configs"))
        {
            BrokerId = id,
            Owner = place,
        };
    }

    public static ConfigOwner AllBrokers(ClusterRequest request) =>
        new(request.ClusterId, ConfigResource.AllBrokers, ClusterKind, request.Cluster.AppendPath("broker-configs"))
        {
            Owner = request.Cluster,
            ConfigName = "broker-config"
        };

    public ConfigData ToData(ConfigEntry config) => new(
        Kind,
        Owner.AppendItem(ConfigName + "s", ConfigName, config.Name).Metadata,
        ClusterId,
        TopicName,
        BrokerId,
        ConfigType: HasAllConfigs ? null : "BROKER",
        config.Name,
        config.Value,
        config.IsDefault,
        config.IsReadOnly,
        config.IsSensitive,
        Names.Of(config.Source),
        [.. config.Synonyms.Select(ConfigSynonymData.Of)]);
}
