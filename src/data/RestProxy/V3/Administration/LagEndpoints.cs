using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Shows how far consumer groups are behind.</summary>
internal static class LagEndpoints
{
    public static void Map(ClusterRoutes routes, string groupPath)
    {
        routes.Get(
            $"{groupPath}/lags",
            ListLagsAsync,
            new RouteDoc("The lag of a group in each partition.") { Response = typeof(Collection<ConsumerLagData>) });
        routes.Get(
            $"{groupPath}/lags/{{topic_name}}/partitions/{{partition_id}}",
            GetPartitionLagAsync,
            new RouteDoc("The lag of a group in a partition.") { Response = typeof(ConsumerLagData) });
        routes.Get(
            $"{groupPath}/lag-summary",
            GetLagSummaryAsync,
            new RouteDoc("The total lag of a group, and its partition with the highest lag.")
            {
                Response = typeof(ConsumerGroupLagSummaryData),
            });
    }

    private static async Task ListLagsAsync(ClusterRequest request)
    {
        var (group, lags) = await ComputeLagsAsync(request);
        await request.RespondAsync(
            Collection<ConsumerLagData>.Of(
                ConsumerLagData.Name, ConsumerGroupData.GetPlace(request.Cluster, group).AppendPath("lags"), lags),
            V3Json.Relaxed.CollectionConsumerLagData);
    }

    private static async Task GetPartitionLagAsync(ClusterRequest request)
    {
        var partition = new TopicPartition(request.Topic, request.GetPathNumber("partition_id"));
        var (group, lags) = await ComputeLagsAsync(request);
        var lag = lags.FirstOrDefault(lag => lag.TopicName == partition.Topic && lag.PartitionId == partition.Partition)
            ?? throw V3Errors.NotFound($"Group {group} has committed no offset of {partition}.");
        await request.RespondAsync(lag, V3Json.Relaxed.ConsumerLagData);
    }

    private static async Task GetLagSummaryAsync(ClusterRequest request)
    {
        var (group, lags) = await ComputeLagsAsync(request);
        var place = ConsumerGroupData.GetPlace(request.Cluster, group);
        var highestLag = lags.MaxBy(lag => lag.Lag)!;
        var consumerLink = highestLag.ConsumerId.Length == 0
            ? null
            : place.AppendItem("consumers", "consumer", highestLag.ConsumerId).Link;
        await request.RespondAsync(
            new ConsumerGroupLagSummaryData(
                "KafkaConsumerGroupLagSummary",
                place.AppendPath("lag-summary").Metadata,
                request.ClusterId,
                group,
                highestLag.ConsumerId,
                highestLag.InstanceId,
                highestLag.ClientId,
                highestLag.TopicName,
                highestLag.PartitionId,
                highestLag.Lag,
                lags.Sum(lag => lag.Lag),
                consumerLink,
                request.Cluster.AppendItem("topics", "topic", highestLag.TopicName)
                    .AppendItem("partitions", "partition", highestLag.PartitionId)
                    .Link),
            V3Json.Relaxed.ConsumerGroupLagSummaryData);
    }

    /// <returns>The group's id, and the lag of each partition. Throws if the group has no usable offsets.</returns>
    private static async Task<(string Group, IReadOnlyList<ConsumerLagData> Lags)> ComputeLagsAsync(
        ClusterRequest request)
    {
        var group = await GroupEndpoints.DescribeGroupAsync(request);
        var committed = await request.Admin.ListGroupOffsetsAsync(group.Id, request.Cancellation);
        if (committed.Count == 0)
        {
            throw CreateNoOffsetsError();
        }

        // Partitions of topics that were deleted after the commit have no end offset.
        var specs = committed.Keys.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await request.Admin.ListOffsetsAsync(specs, cancellation: request.Cancellation);
        if (ends.Values.Count == 0)
        {
            throw CreateNoOffsetsError();
        }

        var place = ConsumerGroupData.GetPlace(request.Cluster, group.Id);
        var owners = GetPartitionOwners(group);
        var sortedEnds = ends.Values
            .OrderBy(end => end.Key.Topic, StringComparer.Ordinal)
            .ThenBy(end => end.Key.Partition);
        var lags = new List<ConsumerLagData>();
        foreach (var (partition, end) in sortedEnds)
        {
            if (end.Offset is not { } endOffset)
            {
                continue;
            }

            var committedOffset = committed[partition].Offset;
            var owner = owners.GetValueOrDefault(partition);
            lags.Add(new ConsumerLagData(
                ConsumerLagData.Name,
                ConsumerLagData.GetPlace(place, partition).Metadata,
                request.ClusterId,
                group.Id,
                partition.Topic,
                partition.Partition,
                owner?.Id ?? "",
                owner?.InstanceId,
                owner?.ClientId ?? "",
                committedOffset,
                endOffset,
                Math.Max(0, endOffset - committedOffset)));
        }

        return (group.Id, lags);
    }

    private static Dictionary<TopicPartition, MemberDescription> GetPartitionOwners(GroupDescription group)
    {
        var owners = new Dictionary<TopicPartition, MemberDescription>();
        foreach (var member in group.Members)
        {
            foreach (var partition in member.Partitions)
            {
                owners.TryAdd(partition, member);
            }
        }

        return owners;
    }

    private static RejectedException CreateNoOffsetsError() =>
        V3Errors.NotFound("The group has committed no offsets, so it has no lag.");
}
