using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Protocol;

namespace Milena.Metadata.Snapshots;

/// <summary>
/// Converts an image to the metadata records that rebuild it, in Kafka's order: features, brokers, topics, configs,
/// producer ids, users and ACLs. Milena's own records come last.
/// </summary>
/// <remarks>
/// The same image gives the same records on every node, so that two snapshots of it are the same bytes.
/// </remarks>
public static class ImageRecords
{
    private const int NoBroker = -1;

    public static IEnumerable<IMessage> Of(MetadataImage image) =>
        StateAsSettings.ForSnapshot(image, ListRecords(image));

    private static IEnumerable<IMessage> ListRecords(MetadataImage image)
    {
        foreach (var (name, level) in image.Features)
        {
            yield return new FeatureLevelRecord { Name = name, FeatureLevel = level };
        }

        foreach (var broker in image.Brokers.Values)
        {
            yield return Of(broker);
        }

        foreach (var topic in image.TopicsById.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            yield return new TopicRecord { Name = topic.Name, TopicId = topic.Id };
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                yield return Of(topic.Id, index, topic.Partitions[index]);
            }
        }

        foreach (var config in CreateConfigRecords(image))
        {
            yield return config;
        }

        if (image.NextProducerId > 0)
        {
            // The snapshot need not say which broker took the last block.
            yield return new ProducerIdsRecord
            {
                BrokerId = NoBroker,
                BrokerEpoch = -1,
                NextProducerId = image.NextProducerId,
            };
        }

        foreach (var record in AccessRecords.Of(image.Access))
        {
            yield return record;
        }

        foreach (var record in CreateOwnRecords(image))
        {
            yield return record;
        }
    }

    private static IEnumerable<IMessage> CreateOwnRecords(MetadataImage image)
    {
        var histories =
            from topic in image.TopicsById.Values
            where topic.ContinuedLogId != Guid.Empty || !topic.History.Forks.All.IsEmpty
            orderby topic.Id
            select HistoryRecords.Create(topic.Id, topic.ContinuedLogId, topic.History.Forks);
        var deletedTopics =
            from topic in image.DeletedTopics.OrderBy(topic => topic.Key, StringComparer.Ordinal)
            select new DeletedTopicRecord
            {
                Name = topic.Key,
                NextLeaderEpoch = topic.Value.NextLeaderEpoch,
                MetadataOffset = topic.Value.MetadataOffset,
            };
        var recoveryForks = image.OffsetsEpochsByFork.Select(
            fork => new RecoveryForkRecord { ForkId = fork.Key, OffsetsLeaderEpoch = fork.Value });
        var losses = image.Losses.All.Select(loss => loss.ToRecord());
        var mirrors = MirrorRecords.Of(image.Mirrors);
        return [.. histories, .. deletedTopics, .. recoveryForks, .. mirrors, .. losses, .. image.Bookkeeping.ToRecords()];
    }

    private static IEnumerable<ConfigRecord> CreateConfigRecords(MetadataImage image) =>
        from resource in image.Configs.Keys.OrderBy(resource => resource.Type)
            .ThenBy(resource => resource.Name, StringComparer.Ordinal)
        from config in image.Configs[resource]
        select new ConfigRecord
        {
            ResourceType = (sbyte)resource.Type,
            ResourceName = resource.Name,
            Name = config.Key,
            Value = config.Value,
        };

    internal static RegisterBrokerRecord Of(BrokerRegistration broker) => new()
    {
        BrokerId = broker.Id,
        BrokerEpoch = broker.Epoch,
        IncarnationId = broker.IncarnationId,
        EndPoints = [.. broker.EndPoints.Select(endPoint => new RegisterBrokerRecord.BrokerEndpoint
        {
            Name = endPoint.ListenerName,
            Host = endPoint.Host,
            Port = (ushort)endPoint.Port,
            SecurityProtocol = endPoint.SecurityProtocol,
        })],
        Features = [.. broker.Features.Select(feature => new RegisterBrokerRecord.BrokerFeature
        {
            Name = feature.Name,
            MinSupportedVersion = feature.Min,
            MaxSupportedVersion = feature.Max,
        })],
        LogDirs = [.. broker.LogDirectories],
        CordonedLogDirs = NullIfEmpty(broker.CordonedDirectories),
        Rack = broker.Rack,
        Fenced = broker.Fenced,
        InControlledShutdown = broker.InControlledShutdown,
    };

    internal static PartitionRecord Of(Guid topicId, int index, PartitionRegistration partition) => new()
    {
        TopicId = topicId,
        PartitionId = index,
        Replicas = [.. partition.Replicas],
        Directories = [.. partition.Directories],
        Isr = [.. partition.Isr],
        RemovingReplicas = [.. partition.RemovingReplicas],
        AddingReplicas = [.. partition.AddingReplicas],
        EligibleLeaderReplicas = NullIfEmpty(partition.EligibleLeaderReplicas),
        LastKnownElr = NullIfEmpty(partition.LastKnownElr),
        Leader = partition.Leader,
        LeaderRecoveryState = partition.LeaderRecoveryState,
        LeaderEpoch = partition.LeaderEpoch,
        PartitionEpoch = partition.PartitionEpoch,
    };

    private static List<T>? NullIfEmpty<T>(ImmutableArray<T> items) => items.IsEmpty ? null : [.. items];
}
