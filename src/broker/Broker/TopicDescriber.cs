using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker;

/// <summary>
/// Describes a topic for the Metadata and DescribeTopicPartitions responses, as seen through one listener.
/// </summary>
public sealed class TopicDescriber(MetadataImage image, string listenerName)
{
    public MetadataResponse.MetadataResponseTopic Describe(TopicImage topic, short version)
    {
        var response = new MetadataResponse.MetadataResponseTopic
        {
            Name = topic.Name,
            TopicId = topic.Id,
            IsInternal = TopicNames.IsInternal(topic.Name)
        };
        for (var index = 0; index < topic.Partitions.Length; index++)
        {
            var partition = topic.Partitions[index];
            response.Partitions.Add(new()
            {
                ErrorCode = GetLeaderError(partition, version),
                PartitionIndex = index,
                LeaderId = IsReachable(partition.Leader) ? partition.Leader : PartitionRegistration.NoLeader,
                LeaderEpoch = partition.LeaderEpoch,
                ReplicaNodes = [.. partition.Replicas],
                IsrNodes = [.. partition.Isr],
                OfflineReplicas = [.. partition.Replicas.Where(id => IsOffline(partition, id))],
            });
        }

        return response;
    }

    public DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition Describe(
        PartitionRegistration partition, int index) => new()
        {
            ErrorCode = GetLeaderError(partition, version: short.MaxValue),
            PartitionIndex = index,
            LeaderId = IsReachable(partition.Leader) ? partition.Leader : PartitionRegistration.NoLeader,
            LeaderEpoch = partition.LeaderEpoch,
            ReplicaNodes = [.. partition.Replicas],
            IsrNodes = [.. partition.Isr],
            EligibleLeaderReplicas = [.. partition.EligibleLeaderReplicas],
            LastKnownElr = [.. partition.LastKnownElr],
            OfflineReplicas = [.. partition.Replicas.Where(id => IsOffline(partition, id))],
        };

    // Report the leader from the metadata even if its replica has not taken over yet. Other brokers already report it,
    // and a client that finds no leader backs off before it retries.
    private ErrorCode GetLeaderError(PartitionRegistration partition, short version)
    {
        if (IsReachable(partition.Leader))
        {
            return ErrorCode.None;
        }

        var hasLeader = partition.Leader != PartitionRegistration.NoLeader;
        return hasLeader && version > 0 ? ErrorCode.ListenerNotFound : ErrorCode.LeaderNotAvailable;
    }

    private bool IsReachable(int brokerId) =>
        image.Brokers.TryGetValue(brokerId, out var broker)
        && !broker.Fenced
        && broker.EndPoint(listenerName) is not null;

    private bool IsOffline(PartitionRegistration partition, int brokerId) =>
        !image.Brokers.TryGetValue(brokerId, out var broker)
        || broker.Fenced
        || !broker.IsOnline(partition.DirectoryOf(brokerId));
}
