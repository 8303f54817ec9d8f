using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Adds the missing replicas to internal topics when brokers join. These topics are created with no more replicas than
/// there are brokers.
/// </summary>
public static class InternalTopics
{
    public const string MinInSyncReplicas = "min.insync.replicas";

    /// <summary>
    /// The replication factor from which two in-sync replicas are required. With three replicas, one can be down while
    /// records are still written to two machines.
    /// </summary>
    public const int FactorOfTwoInSync = 3;

    /// <summary>For each internal topic, the setting that holds its replication factor.</summary>
    private static readonly ImmutableDictionary<string, string> FactorSettings = ImmutableDictionary<string, string>.Empty
        .Add(TopicNames.ConsumerOffsets, "offsets.topic.replication.factor")
        .Add(TopicNames.TransactionState, "transaction.state.log.replication.factor")
        .Add(TopicNames.ShareGroupState, "share.coordinator.state.topic.replication.factor");

    /// <summary>
    /// The records that are due: reassignments to more brokers and, when all partitions of a topic have grown, its
    /// min.insync.replicas.
    /// </summary>
    public static IReadOnlyList<IMessage> Reconcile(MetadataImage image, ControllerContext context)
    {
        var usableBrokers = image.Brokers.Values
            .Where(
                broker =>
                    !broker.Fenced && !broker.InControlledShutdown && !BalancerSettings.IsLeaving(image, broker.Id))
            .ToList();
        var records = new List<IMessage>();
        var serviceTopics = context.ServiceTopics.Union(FindMarkedTopics(image)).Except(FactorSettings.Keys);
        foreach (var (name, setting) in FactorSettings.Concat(
            serviceTopics.Select(name => KeyValuePair.Create(name, "offsets.topic.replication.factor"))))
        {
            if (image.FindTopic(name) is { } topic)
            {
                records.AddRange(Reconcile(image, topic, usableBrokers, context.Settings.GetInt(setting), context));
            }
        }

        return records;
    }

    /// <summary>
    /// Returns min.insync.replicas for an internal topic with at least three replicas. The transaction and share topics
    /// have their own settings. Other topics use the broker default, but at least two.
    /// </summary>
    public static int MinInSyncOf(MetadataImage image, string topic, StaticSettings settings) => topic switch
    {
        TopicNames.TransactionState => settings.GetInt("transaction.state.log.min.isr"),
        TopicNames.ShareGroupState => settings.GetInt("share.coordinator.state.topic.min.isr"),
        _ => Math.Max(
            2,
            int.Parse(
                new ConfigResolver(settings, brokerId: -1).BrokerValue(image, MinInSyncReplicas)!,
                CultureInfo.InvariantCulture)),
    };

    /// <summary>The topics of services on other nodes, whose names the controller's own settings do not have.</summary>
    private static IEnumerable<string> FindMarkedTopics(MetadataImage image) =>
        from config in image.Configs
        where config.Key.Type == ConfigResourceType.Topic
        where config.Value.GetValueOrDefault(TopicSettingRules.ServiceTopic) == "true"
        select config.Key.Name;

    private static IEnumerable<IMessage> Reconcile(
        MetadataImage image, TopicImage topic, List<BrokerRegistration> usable, int factor, ControllerContext context)
    {
        // Wait until running reassignments end, including an operator's.
        if (topic.Partitions.Any(Reassignment.IsInProgress))
        {
            return [];
        }

        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var reassignments = new List<IMessage>();
        foreach (var (index, partition) in topic.Partitions.Index())
        {
            var possibleReplicas = usable.Count(broker => !broker.IsCordoned || partition.Replicas.Contains(broker.Id));
            var wantedReplicas = Math.Min(factor, possibleReplicas);
            if (partition.Replicas.Length >= wantedReplicas)
            {
                continue;
            }

            var target = ExtendReplicaList(partition, usable, wantedReplicas, index);
            if (changes.ChangePartition(topic, index, partition, Reassignment.Begin(partition, target)) is { } change)
            {
                reassignments.Add(change);
            }
        }

        return reassignments.Count == 0 && NeedsMinInSyncSetting(image, topic)
            ? [CreateMinInSyncRecord(topic, MinInSyncOf(image, topic.Name, context.Settings))]
            : reassignments;
    }

    private static bool NeedsMinInSyncSetting(MetadataImage image, TopicImage topic) =>
        topic.Partitions.All(partition => partition.Replicas.Length >= FactorOfTwoInSync && partition.Isr.Length >= 2)
        && !image.ConfigOf(ConfigResource.Topic(topic.Name)).ContainsKey(MinInSyncReplicas);

    private static ConfigRecord CreateMinInSyncRecord(TopicImage topic, int count) => new()
    {
        ResourceType = (sbyte)ConfigResourceType.Topic,
        ResourceName = topic.Name,
        Name = MinInSyncReplicas,
        Value = count.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>
    /// The current replicas followed by new ones, preferring racks without a replica. Each partition starts its search
    /// at a different broker.
    /// </summary>
    private static ImmutableArray<int> ExtendReplicaList(
        PartitionRegistration partition, List<BrokerRegistration> usable, int wanted, int start)
    {
        var replicas = partition.Replicas;
        var candidates = Enumerable.Range(0, usable.Count).Select(step => usable[(start + step) % usable.Count])
            .Where(broker => !broker.IsCordoned && !replicas.Contains(broker.Id)).ToList();
        while (replicas.Length < wanted)
        {
            var racks = usable.Where(broker => replicas.Contains(broker.Id)).Select(broker => broker.Rack).ToHashSet();
            var next = candidates.Find(broker => !racks.Contains(broker.Rack)) ?? candidates[0];
            candidates.Remove(next);
            replicas = replicas.Add(next.Id);
        }

        return replicas;
    }
}
