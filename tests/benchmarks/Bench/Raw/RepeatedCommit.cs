using Milena.Protocol;

namespace Milena.Bench.Raw;

/// <summary>Commits offset 0 for a group without members.</summary>
/// <param name="target">Has the port of the group's coordinator.</param>
internal sealed class RepeatedCommit(LoadTarget target, string group)
    : RepeatedRequest(target, ApiKey.OffsetCommit, Version, BuildRequest(target, group))
{
    public const short Version = 2;

    public static OffsetCommitRequest BuildRequest(LoadTarget target, string group) => new()
    {
        GroupId = group,
        Topics = [new() { Name = target.Topic, Partitions = [new() { PartitionIndex = target.Partition }] }],
    };

    protected override int ReadPartition(ReadOnlySpan<byte> fields) => 0;
}
