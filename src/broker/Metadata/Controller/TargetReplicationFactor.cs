using System.Globalization;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// The number of replicas that a topic should have. It starts with as many as there are brokers for, and
/// <see cref="GrowthPlanner"/> adds the others.
/// </summary>
internal static class TargetReplicationFactor
{
    /// <summary>The target of a topic that keeps the replicas that it has.</summary>
    public const int None = 0;

    private const string Setting = TopicSettingRules.TargetReplicationFactor;
    private const string OffsetsSetting = "offsets.topic.replication.factor";

    public static int Of(MetadataImage image, string topic, ControllerContext context) =>
        Of(topic, image.ConfigOf(ConfigResource.Topic(topic)), context);

    /// <param name="configs">The topic's own settings.</param>
    public static int Of(string topic, IReadOnlyDictionary<string, string> configs, ControllerContext context)
    {
        if (configs.TryGetValue(Setting, out var target))
        {
            return int.Parse(target, CultureInfo.InvariantCulture);
        }

        var isServiceTopic = context.ServiceTopics.Contains(topic)
            || configs.GetValueOrDefault(TopicSettingRules.ServiceTopic) == "true";
        return topic switch
        {
            TopicNames.ConsumerOffsets => context.Settings.GetInt(OffsetsSetting),
            TopicNames.TransactionState => context.Settings.GetInt("transaction.state.log.replication.factor"),
            TopicNames.ShareGroupState => context.Settings.GetInt("share.coordinator.state.topic.replication.factor"),
            _ => isServiceTopic ? context.Settings.GetInt(OffsetsSetting) : None,
        };
    }

    /// <summary>How many of the wanted replicas a new partition can have now.</summary>
    public static int LimitToBrokers(MetadataImage image, int wanted) =>
        Math.Clamp(image.Brokers.Values.Count(broker => PartitionAssignment.AcceptsReplicas(image, broker)), 1, wanted);

    /// <summary>
    /// Whether an operator takes replicas from a partition, which must then not grow back. The target stays if the
    /// cluster has no brokers for more replicas, as when a node is removed.
    /// </summary>
    /// <param name="replicas">The number of replicas that the operator asks for.</param>
    public static bool IsLoweredBy(
        MetadataImage image, string topic, PartitionRegistration partition, int replicas, ControllerContext context) =>
        replicas < Reassignment.GetTarget(partition).Length
        && replicas < Of(image, topic, context)
        && replicas < image.Brokers.Keys.Count(id => !BalancerSettings.IsLeaving(image, id));

    public static ConfigRecord CreateRecord(string topic, int target) => new()
    {
        ResourceType = (sbyte)ConfigResourceType.Topic,
        ResourceName = topic,
        Name = Setting,
        Value = target.ToString(CultureInfo.InvariantCulture),
    };
}
