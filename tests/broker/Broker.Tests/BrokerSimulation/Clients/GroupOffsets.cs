using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

internal static class GroupOffsets
{
    public const long NoOffset = -1;

    public static OffsetCommitRequest CreateCommit(string groupId, SimulatedPartition partition, long offset) => new()
    {
        GroupId = groupId,
        Topics =
        [
            new()
            {
                TopicId = partition.TopicId,
                Partitions = [new() { PartitionIndex = partition.Index, CommittedOffset = offset }],
            },
        ],
    };

    public static ErrorCode ErrorOf(OffsetCommitResponse response) => response.Topics[0].Partitions[0].ErrorCode;

    /// <returns><see cref="NoOffset"/> if the group has no offset for the partition.</returns>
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
        var coordinator = client.RouteToGroupCoordinator(groupId);
        var response = await coordinator.SendAsync(request, ErrorOf);
        coordinator.Disconnect();
        return response.Groups[0].Topics[0].Partitions[0].CommittedOffset;
    }

    private static ErrorCode ErrorOf(OffsetFetchResponse response)
    {
        var group = response.Groups[0];
        return group.ErrorCode == ErrorCode.None ? group.Topics[0].Partitions[0].ErrorCode : group.ErrorCode;
    }
}
