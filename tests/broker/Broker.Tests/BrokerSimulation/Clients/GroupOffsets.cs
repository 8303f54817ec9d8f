using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

internal static class GroupOffsets
{
    /// <returns>-1 if the group has no offset for the partition.</returns>
    public static async Task<long> FetchStableOffsetAsync(
        SimulatedClient client, string groupId, SimulatedPartition partition)
    {
        var request = new OffsetFetchRequest
        {
            RequireStable = true,
            Groups =
            [
                new()
                {
                    GroupId = groupId,
                    Topics = [new() { TopicId = partition.TopicId, PartitionIndexes = [partition.Index] }],
                },
            ],
        };
        var response = await client.RouteToGroupCoordinator(groupId).SendAsync(request, ErrorOf);
        return response.Groups[0].Topics[0].Partitions[0].CommittedOffset;
    }

    private static ErrorCode ErrorOf(OffsetFetchResponse response)
    {
        var group = response.Groups[0];
        return group.ErrorCode == ErrorCode.None ? group.Topics[0].Partitions[0].ErrorCode : group.ErrorCode;
    }
}
