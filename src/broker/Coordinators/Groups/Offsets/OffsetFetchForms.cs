using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// Before version 8, OffsetFetch covers one group and has only topic names. The coordinator is always asked in the
/// later form for several groups, because that form has a field for topic ids.
/// </summary>
public static class OffsetFetchForms
{
    /// <summary>The first version of the later form (KIP-709).</summary>
    public const short ManyGroupsVersion = 8;

    public static OffsetFetchRequest ToMany(OffsetFetchRequest one) => new()
    {
        Groups =
        [
            new()
            {
                GroupId = one.GroupId,
                Topics = one.Topics?.ConvertAll(
                    topic => new OffsetFetchRequest.OffsetFetchRequestTopics
                    {
                        Name = topic.Name,
                        PartitionIndexes = topic.PartitionIndexes,
                    }),
            },
        ],
        RequireStable = one.RequireStable,
    };

    public static OffsetFetchResponse ToOne(OffsetFetchResponse.OffsetFetchResponseGroup group) => new()
    {
        ErrorCode = group.ErrorCode,
        Topics = group.Topics.ConvertAll(topic => new OffsetFetchResponse.OffsetFetchResponseTopic
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                CommittedOffset = partition.CommittedOffset,
                CommittedLeaderEpoch = partition.CommittedLeaderEpoch,
                Metadata = partition.Metadata,
                ErrorCode = partition.ErrorCode,
            }),
        }),
    };
}
