using Milena.Model;

namespace Milena.RestProxy.V3.Resources;

/// <param name="IsSimple">
/// Whether the group only stores offsets, for consumers that assign their partitions manually.
/// </param>
internal sealed record ConsumerGroupData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ConsumerGroupId,
    bool IsSimple,
    string PartitionAssignor,
    string State,
    string Type,
    bool IsMixedConsumerGroup,
    Link Coordinator,
    Link Consumers,
    Link LagSummary)
{
    public const string Name = "KafkaConsumerGroup";

    public static ConsumerGroupData Of(Place cluster, string clusterId, GroupDescription group)
    {
        var place = GetPlace(cluster, group.Id);
        return new ConsumerGroupData(
            Name,
            place.Metadata,
            clusterId,
            group.Id,
            IsSimple: group.ProtocolType.Length == 0,
            group.Assignor,
            Names.ToUpperSnakeCase(group.State),
            Names.ToUpperSnakeCase(group.Type),
            IsMixedConsumerGroup: false,
            cluster.AppendItem("brokers", "broker", group.Coordinator).Link,
            place.AppendPath("consumers").Link,
            place.AppendPath("lag-summary").Link);
    }

    public static Place GetPlace(Place cluster, string group) =>
        cluster.AppendItem("consumer-groups", "consumer-group", group);
}

internal sealed record ConsumerData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ConsumerGroupId,
    string ConsumerId,
    string? InstanceId,
    string ClientId,
    Link Assignments)
{
    public const string Name = "KafkaConsumer";

    public static ConsumerData Of(Place group, string clusterId, string groupId, MemberDescription member)
    {
        var place = group.AppendItem("consumers", "consumer", member.Id);
        return new ConsumerData(
            Name, place.Metadata, clusterId, groupId, member.Id, member.InstanceId, member.ClientId,
            place.AppendPath("assignments").Link);
    }
}

internal sealed record ConsumerAssignmentData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ConsumerGroupId,
    string ConsumerId,
    string TopicName,
    int PartitionId,
    Link Partition,
    Link Lag)
{
    public const string Name = "KafkaConsumerAssignment";

    public static ConsumerAssignmentData Of(
        Place cluster, string clusterId, string groupId, MemberDescription member, TopicPartition partition)
    {
        var group = ConsumerGroupData.GetPlace(cluster, groupId);
        return new ConsumerAssignmentData(
            Name,
            group.AppendItem("consumers", "consumer", member.Id)
                .AppendItem("assignments", "assignment", partition.Topic)
                .AppendItem("partitions", "partition", partition.Partition).Metadata,
            clusterId,
            groupId,
            member.Id,
            partition.Topic,
            partition.Partition,
            cluster.AppendItem("topics", "topic", partition.Topic)
                .AppendItem("partitions", "partition", partition.Partition)
                .Link,
            ConsumerLagData.GetPlace(group, partition).Link);
    }
}

/// <param name="ConsumerId">
/// Empty if no member reads the partition now. The same applies to <paramref name="ClientId"/>.
/// </param>
internal sealed record ConsumerLagData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ConsumerGroupId,
    string TopicName,
    int PartitionId,
    string ConsumerId,
    string? InstanceId,
    string ClientId,
    long CurrentOffset,
    long LogEndOffset,
    long Lag)
{
    public const string Name = "KafkaConsumerLag";

    public static Place GetPlace(Place group, TopicPartition partition) =>
        group.AppendItem("lags", "lag", partition.Topic).AppendItem("partitions", "partition", partition.Partition);
}

internal sealed record ConsumerGroupLagSummaryData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string ConsumerGroupId,
    string MaxLagConsumerId,
    string? MaxLagInstanceId,
    string MaxLagClientId,
    string MaxLagTopicName,
    int MaxLagPartitionId,
    long MaxLag,
    long TotalLag,
    Link? MaxLagConsumer,
    Link MaxLagPartition);
