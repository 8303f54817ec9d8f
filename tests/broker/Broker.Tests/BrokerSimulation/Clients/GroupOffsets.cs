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
        var coordinator = client.RouteToGroupCoordinator(groupId);
        var response = await coordinator.SendAsync(CreateFetch(groupId, partition), ErrorOf);
        coordinator.Disconnect();
        return OffsetOf(response);
    }

    /// <summary>Asks one broker once, whether or not it is the coordinator.</summary>
    /// <returns><see cref="NoOffset"/> also if the request has failed.</returns>
    public static async Task<long> TryFetchStableOffsetAsync(
        BrokerRoute broker, string groupId, SimulatedPartition partition)
    {
        var response = await broker.TrySendAsync(CreateFetch(groupId, partition), BrokerRoute.RequestTimeout);
        broker.Disconnect();
        return response is not null && ErrorOf(response) == ErrorCode.None ? OffsetOf(response) : NoOffset;
    }

    private static OffsetFetchRequest CreateFetch(string groupId, SimulatedPartition partition) => new()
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

    private static long OffsetOf(OffsetFetchResponse response) =>
        response.Groups[0].Topics[0].Partitions[0].CommittedOffset;

    private static ErrorCode ErrorOf(OffsetFetchResponse response)
    {
        var group = response.Groups[0];
        return group.ErrorCode == ErrorCode.None ? group.Topics[0].Partitions[0].ErrorCode : group.ErrorCode;
    }
}
