using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Shows partitions, their offsets and replicas, and ongoing reassignments.</summary>
internal static class PartitionEndpoints
{
    private const string PartitionsPath = "/topics/{topic_name}/partitions";
    private const string PartitionPath = $"{PartitionsPath}/{{partition_id}}";
    private const string BothOffsets = "earliest_and_latest";

    private static readonly QueryParameter OffsetType = new("offset_type", $"The only value is {BothOffsets}.");

    public static void Map(ClusterRoutes routes)
    {
        routes.Get(
            PartitionsPath,
            ListPartitionsAsync,
            new RouteDoc("The partitions of a topic.") { Response = typeof(Collection<PartitionData>) });
        routes.Get(PartitionPath, GetPartitionAsync, new RouteDoc("A partition.") { Response = typeof(PartitionData) });
        routes.Get(
            $"{PartitionPath}/offset",
            GetOffsetsAsync,
            new RouteDoc("The offsets of the first and the next record of a partition.")
            {
                Response = typeof(PartitionWithOffsetsData),
                Query = [OffsetType]
            });
        routes.Get($"{PartitionPath}/replicas", ListReplicasAsync,
            new RouteDoc("The replicas of a partition.") { Response = typeof(Collection<ReplicaData>) });
        routes.Get(
            $"{PartitionPath}/replicas/{{broker_id}}",
            GetReplicaAsync,
            new RouteDoc("A replica.") { Response = typeof(ReplicaData) });
        routes.Get(
            "/brokers/{broker_id}/partition-replicas",
            ListBrokerReplicasAsync,
            new RouteDoc("The replicas that a broker has.") { Response = typeof(Collection<ReplicaData>) });
        routes.Get(
            "/topics/-/partitions/-/reassignment",
            ListReassignmentsAsync,
            new RouteDoc("The moves of replicas that are under way.")
            {
                Response = typeof(Collection<ReassignmentData>),
            });
        routes.Get(
            $"{PartitionsPath}/-/reassignment",
            ListTopicReassignmentsAsync,
            new RouteDoc("The moves of a topic's replicas that are under way.")
            {
                Response = typeof(Collection<ReassignmentData>),
            });
        routes.Get(
            $"{PartitionPath}/reassignment",
            GetReassignmentAsync,
            new RouteDoc("The move of a partition's replicas that is under way.")
            {
                Response = typeof(ReassignmentData),
            });
    }

    private static async Task ListPartitionsAsync(ClusterRequest request)
    {
        var topic = await request.Admin.DescribeTopicAsync(request.Topic, cancellation: request.Cancellation);
        var place = request.Cluster.AppendItem("topics", "topic", topic.Name);
        var partitions = topic.Partitions.Select(
            partition => PartitionData.Of(place, request.ClusterId, topic.Name, partition));
        await request.RespondAsync(
            Collection<PartitionData>.Of(PartitionData.Name, place.AppendPath("partitions"), partitions),
            V3Json.Relaxed.CollectionPartitionData);
    }

    private static async Task GetPartitionAsync(ClusterRequest request)
    {
        var place = request.Cluster.AppendItem("topics", "topic", request.Topic);
        var partition = PartitionData.Of(
            place, request.ClusterId, request.Topic, await DescribePartitionAsync(request));
        await request.RespondAsync(partition, V3Json.Relaxed.PartitionData);
    }

    private static async Task GetOffsetsAsync(ClusterRequest request)
    {
        if (request.GetQueryValue(OffsetType.Name) is { } type and not BothOffsets)
        {
            throw V3Errors.BadRequest($"{OffsetType.Name}={type} is unknown. The only value is {BothOffsets}.");
        }

        var partition = new TopicPartition(request.Topic, (await DescribePartitionAsync(request)).Partition);
        var startOffsets = await request.Admin.ListOffsetsAsync(
            new Dictionary<TopicPartition, OffsetSpec> { [partition] = OffsetSpec.Earliest },
            cancellation: request.Cancellation);
        var endOffsets = await request.Admin.ListOffsetsAsync(
            new Dictionary<TopicPartition, OffsetSpec> { [partition] = OffsetSpec.Latest },
            cancellation: request.Cancellation);
        var place = request.Cluster.AppendItem("topics", "topic", partition.Topic)
            .AppendItem("partitions", "partition", partition.Partition)
            .AppendPath("offset");
        await request.RespondAsync(
            new PartitionWithOffsetsData(
                "KafkaPartitionWithOffsets",
                place.Metadata,
                request.ClusterId,
                partition.Topic,
                partition.Partition,
                startOffsets[partition].Offset,
                endOffsets[partition].Offset),
            V3Json.Relaxed.PartitionWithOffsetsData);
    }

    private static async Task ListReplicasAsync(ClusterRequest request)
    {
        var partition = await DescribePartitionAsync(request);
        var place = request.Cluster.AppendItem("topics", "topic", request.Topic)
            .AppendItem("partitions", "partition", partition.Partition)
            .AppendPath("replicas");
        await WriteReplicasAsync(
            request,
            place,
            partition.Replicas.Select(
                broker => ReplicaData.Of(request.Cluster, request.ClusterId, request.Topic, partition, broker)));
    }

    private static async Task GetReplicaAsync(ClusterRequest request)
    {
        var partition = await DescribePartitionAsync(request);
        var broker = request.GetPathNumber("broker_id");
        if (!partition.Replicas.Contains(broker))
        {
            throw V3Errors.NotFound($"Broker {broker} has no replica of {request.Topic}-{partition.Partition}.");
        }

        var replica = ReplicaData.Of(request.Cluster, request.ClusterId, request.Topic, partition, broker);
        await request.RespondAsync(replica, V3Json.Relaxed.ReplicaData);
    }

    private static async Task ListBrokerReplicasAsync(ClusterRequest request)
    {
        var broker = request.GetPathNumber("broker_id");
        var cluster = await request.Admin.DescribeClusterAsync(includeFenced: true, cancellation: request.Cancellation);
        if (cluster.Brokers.All(description => description.Id != broker))
        {
            throw V3Errors.NotFound($"No running broker has the id {broker}. The cluster's /brokers lists them.");
        }

        var topics = await TopicEndpoints.DescribeAllAsync(request, includeInternal: true);
        var place = request.Cluster.AppendItem("brokers", "broker", broker).AppendPath("partition-replicas");
        var replicas = topics.SelectMany(topic => topic.Partitions
            .Where(partition => partition.Replicas.Contains(broker))
            .Select(partition => ReplicaData.Of(request.Cluster, request.ClusterId, topic.Name, partition, broker)));
        await WriteReplicasAsync(request, place, replicas);
    }

    private static Task ListReassignmentsAsync(ClusterRequest request) =>
        WriteReassignmentsAsync(
            request, request.Cluster.AppendPath("topics/-/partitions/-/reassignment"), partitions: null);

    private static async Task ListTopicReassignmentsAsync(ClusterRequest request)
    {
        var topic = await request.Admin.DescribeTopicAsync(request.Topic, cancellation: request.Cancellation);
        await WriteReassignmentsAsync(
            request,
            request.Cluster.AppendItem("topics", "topic", topic.Name).AppendPath("partitions/-/reassignment"),
            [.. topic.Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition))]);
    }

    private static async Task GetReassignmentAsync(ClusterRequest request)
    {
        var partition = new TopicPartition(request.Topic, (await DescribePartitionAsync(request)).Partition);
        var reassignments = await request.Admin.ListReassignmentsAsync([partition], request.Cancellation);
        if (!reassignments.TryGetValue(partition, out var reassignment))
        {
            throw V3Errors.NotFound($"No replica of {partition} is being moved.");
        }

        var data = ReassignmentData.Of(request.Cluster, request.ClusterId, partition, reassignment);
        await request.RespondAsync(data, V3Json.Relaxed.ReassignmentData);
    }

    private static async Task<PartitionDescription> DescribePartitionAsync(ClusterRequest request)
    {
        var id = request.GetPathNumber("partition_id");
        var topic = await request.Admin.DescribeTopicAsync(request.Topic, cancellation: request.Cancellation);
        return topic.Partitions.FirstOrDefault(partition => partition.Partition == id)
            ?? throw V3Errors.PartitionNotFound(id);
    }

    private static Task WriteReplicasAsync(ClusterRequest request, Place place, IEnumerable<ReplicaData> replicas) =>
        request.RespondAsync(
            Collection<ReplicaData>.Of(ReplicaData.Name, place, replicas), V3Json.Relaxed.CollectionReplicaData);

    private static async Task WriteReassignmentsAsync(
        ClusterRequest request, Place place, IReadOnlyCollection<TopicPartition>? partitions)
    {
        var reassignments = await request.Admin.ListReassignmentsAsync(partitions, request.Cancellation);
        var entries = reassignments
            .OrderBy(pair => pair.Key.Topic, StringComparer.Ordinal)
            .ThenBy(pair => pair.Key.Partition)
            .Select(pair => ReassignmentData.Of(request.Cluster, request.ClusterId, pair.Key, pair.Value));
        var collection = Collection<ReassignmentData>.Of(ReassignmentData.Name, place, entries);
        await request.RespondAsync(collection, V3Json.Relaxed.CollectionReassignmentData);
    }
}
