using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Migrations;

/// <summary>
/// Replaces the defaults that releases before 0.6.0 stored like a user's choice: one replica, and a cluster-wide
/// <c>min.insync.replicas=1</c>. It does so once, when the last broker has been upgraded.
/// </summary>
/// <remarks>
/// The metadata does not show who chose a 1. It counts as the user's if the configuration file has the setting. Any
/// other number was never a default, and stays.
/// </remarks>
public static class ReplicationDefaultsUpgrade
{
    private const string DoneKey = "replication-defaults";

    /// <summary>Of the loggers' type, which no request reads from the image or writes to it.</summary>
    private static readonly ConfigResource Upgrades = new(ConfigResourceType.BrokerLogger, "upgrades");

    /// <summary>Whether a broker is registered that takes an unset <c>min.insync.replicas</c> for 1.</summary>
    internal static bool HasEarlierBroker(MetadataImage image) =>
        ReleaseFeatures.GetLowestBrokerLevel(image) < ReleaseLevels.Release06;

    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        if (image.ConfigOf(Upgrades).ContainsKey(DoneKey) || HasEarlierBroker(image))
        {
            return [];
        }

        // A decision has a limited size, so a cluster with very many topics takes several.
        var targets = FindDefaultTopics(image, context).Take(PartitionAssignment.MaxNewPartitions)
            .Select(topic => TargetReplicationFactor.CreateRecord(topic.Name, context.DefaultReplicationFactor))
            .ToList();
        if (targets.Count == PartitionAssignment.MaxNewPartitions)
        {
            return targets;
        }

        var done = new ConfigRecord
        {
            ResourceType = (sbyte)Upgrades.Type,
            ResourceName = Upgrades.Name,
            Name = DoneKey,
            Value = "done",
        };
        return [.. targets, .. ResetMinInSyncReplicas(image, context), done];
    }

    private static IEnumerable<TopicImage> FindDefaultTopics(MetadataImage image, ControllerContext context)
    {
        if (context.HasChosenReplicationFactor)
        {
            return [];
        }

        return
            from topic in image.TopicsById.Values
            let configs = image.ConfigOf(ConfigResource.Topic(topic.Name))
            where !configs.ContainsKey(TopicSettingRules.TargetReplicationFactor)
            where TargetReplicationFactor.Of(topic.Name, configs, context) == TargetReplicationFactor.None
            where topic.Partitions.Any(partition => Reassignment.GetTarget(partition).Length == 1)
            select topic;
    }

    /// <remarks>The minimum can only rise, so the eligible leader replicas stay valid.</remarks>
    private static IEnumerable<IMessage> ResetMinInSyncReplicas(MetadataImage image, ControllerContext context)
    {
        // Controllers stored the value only together with this feature.
        var mayBeDefault = Features.KeepsEligibleLeaders(image)
            && image.ConfigOf(ConfigResource.AllBrokers).GetValueOrDefault(MinInSyncReplicas.Setting) == "1";
        var configured = context.Settings.FindSet(MinInSyncReplicas.Setting);
        return mayBeDefault && configured != "1"
            ? [MinInSyncDecisions.CreateRecord(ConfigResource.AllBrokers, configured)]
            : [];
    }
}
