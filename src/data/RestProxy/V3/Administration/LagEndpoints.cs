using Milena.Model;
using Milena.RestProxy.V3.Documentation;
using Milena.RestProxy.V3.Resources;

namespace Milena.RestProxy.V3.Administration;

/// <summary>Shows how far consumer groups are behind.</summary>
internal static class LagEndpoints
{
    public static void Map(ClusterRoutes routes, string group)
    {
        routes.Get(
            $"{group}/lags", List, new RouteDoc("The lag of a group in each partition.") { Response = typeof(Collection<ConsumerLagData>) });
        routes.Get(
            $"{group}/lags/{{topic_name}}/partitions/{{partition_id}}",
            Get,
            new RouteDoc("The lag of a group in a partition.") { Response = typeof(ConsumerLagData) });
        routes.Get(
            $"{group}/lag-summary",
            Summarize,
            new RouteDoc("The total lag of a group, and its partition with the highest lag.") { Response = typeof(ConsumerGroupLagSummaryData) });
    }

    private static async Task List(ClusterRequest request)
    {
        var (group, lags) = await FindAsync(request);
        await request.RespondAsync(
            Collection<ConsumerLagData>.Of(ConsumerLagData.Name, ConsumerGroupData.PlaceOf(request.Cluster, group).Part("lags"), lags),
            V3Json.Relaxed.CollectionConsumerLagData);
    }

    private static async Task Get(ClusterRequest request)
    {
        var partition = new TopicPartition(request.Topic, request.Number("partition_id"));
        var (group, lags) = await FindAsync(request);
        await request.RespondAsync(
            lags.FirstOrDefault(lag => lag.TopicName == partition.Topic && lag.PartitionId == partition.Partition)
                ?? throw V3Errors.NotFound($"Group {group} has committed no offset of {partition}."),
            V3Json.Relaxed.ConsumerLagData);
    }

    private static async Task Summarize(ClusterRequest request)
    {
        var (group, lags) = await FindAsync(request);
        var place = ConsumerGroupData.PlaceOf(request.Cluster, group);
        var max = lags.MaxBy(lag => lag.Lag)!;
        await request.RespondAsync(
            new ConsumerGroupLagSummaryData(
                "KafkaConsumerGroupLagSummary",
                place.Part("lag-summary").Metadata,
                request.ClusterId,
                group,
                max.ConsumerId,
                max.InstanceId,
                max.ClientId,
                max.TopicName,
                max.PartitionId,
                max.Lag,
                lags.Sum(lag => lag.Lag),
                max.ConsumerId.Length == 0 ? null : place.One("consumers", "consumer", max.ConsumerId).Link,
                request.Cluster.One("topics", "topic", max.TopicName).One("partitions", "partition", max.PartitionId).Link),
            V3Json.Relaxed.ConsumerGroupLagSummaryData);
    }

    /// <returns>The group's id and the lags of at least one partition.</returns>
    private static async Task<(string Group, IReadOnlyList<ConsumerLagData> Lags)> FindAsync(ClusterRequest request)
    {
        var group = await GroupEndpoints.FindAsync(request);
        var committed = await request.Admin.ListGroupOffsetsAsync(group.Id, request.Cancellation);
        // Partitions of topics that were deleted after the commit have no end offset.
        var ends = committed.Count == 0
            ? null
            : await request.Admin.ListOffsetsAsync(
                committed.Keys.ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: request.Cancellation);
        if (ends is not { Values.Count: > 0 })
        {
            throw V3Errors.NotFound("The group has committed no offsets, so it has no lag.");
        }

        var place = ConsumerGroupData.PlaceOf(request.Cluster, group.Id);
        var readers = group.Members.SelectMany(member => member.Partitions.Select(partition => (partition, member)))
            .GroupBy(entry => entry.partition)
            .ToDictionary(grouping => grouping.Key, grouping => grouping.First().member);
        return (group.Id,
        [
            .. ends.Values.Where(end => end.Value.Offset is not null)
                .OrderBy(end => end.Key.Topic, StringComparer.Ordinal)
                .ThenBy(end => end.Key.Partition)
                .Select(end =>
            {
                var partition = end.Key;
                var offset = committed[end.Key].Offset;
                var reader = readers.GetValueOrDefault(end.Key);
                return new ConsumerLagData(
                    ConsumerLagData.Name,
                    ConsumerLagData.PlaceOf(place, partition).Metadata,
                    request.ClusterId,
                    group.Id,
                    partition.Topic,
                    partition.Partition,
                    reader?.Id ?? "",
                    reader?.InstanceId,
                    reader?.ClientId ?? "",
                    offset,
                    end.Value.Offset!.Value,
                    Math.Max(0, end.Value.Offset.Value - offset));
            }),
        ]);
    }
}
