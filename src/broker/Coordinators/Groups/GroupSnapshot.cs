using System.Globalization;
using Milena.Coordinators.Groups.Offsets;

namespace Milena.Coordinators.Groups;

/// <summary>
/// The recorded state of one group, for comparison: two coordinators of the same log must have equal snapshots.
/// </summary>
/// <param name="Members">The recorded state of the members, one per line, in order of id.</param>
/// <param name="Offsets">One offset per line, in order of topic and partition.</param>
/// <remarks>
/// If the coordinator assigns the group's partitions, <see cref="Generation"/> is the group epoch. Do not compare
/// snapshots taken during a rebalance, because they include state that is not in the log.
/// </remarks>
public sealed record GroupSnapshot(
    string GroupId,
    GroupState State,
    int Generation,
    string? ProtocolType,
    string? ProtocolName,
    string? LeaderId,
    long? StateTimestampMs,
    string Members,
    string Offsets = "")
{
    internal static GroupSnapshot Of(Group group)
    {
        var offsetLines = group.Offsets.Topics.SelectMany(
            topic => topic.Value.Select(partition => FormatOffset(topic.Key, partition.Key, partition.Value)));
        return group.Snapshot() with { Offsets = string.Join('\n', offsetLines) };
    }

    private static string FormatOffset(string topic, int partition, in CommittedOffset committed) =>
        string.Create(CultureInfo.InvariantCulture, $"{topic}-{partition} {committed}");
}
