using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>
/// Converts between the two layouts of OffsetFetch. Before version 8, a request covers one group and has only topic
/// names. The coordinator always receives the multi-group layout, because that layout has a field for topic ids.
/// </summary>
public static class OffsetFetchForms
{
    /// <summary>The first version with the multi-group layout (KIP-709).</summary>
    public const short ManyGroupsVersion = 8;

    /// <summary>Converts a single-group request to the multi-group layout.</summary>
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

    /// <summary>Converts one group of a multi-group response to a single-group response.</summary>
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
