using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Corrects local group offsets without contacting the source. Caps offsets that lie beyond a cutover's end offset, and
/// adds missing offsets, such as those of partitions that were created later.
/// </summary>
internal static class OffsetCut
{
    /// <summary>Applies the corrections to all groups of the local cluster.</summary>
    /// <param name="sealedTopics">The topics of a cutover, with their final ends.</param>
    /// <param name="positions">The groups that are held back; null to leave them as they are.</param>
    public static async Task<OffsetTransfer> RunAsync(
        MirrorContext context,
        IReadOnlyList<MirrorTopic> sealedTopics,
        GroupPositions? positions,
        CancellationToken cancellation)
    {
        var transfer = OffsetTransfer.OfAllTopics(context, sealedTopics);
        var listed = await context.Own.Admin.ListGroupsAsync(cancellation: cancellation);
        foreach (var (chunk, areShare) in OffsetTransfer.ChunkGroupsByKind(listed))
        {
            await transfer.RepeatAsync(
                chunk.Select(group => group.Id),
                areShare,
                localGroups => ApplyAsync(context, transfer, localGroups, cancellation),
                cancellation);
        }

        if (positions is not null)
        {
            await positions.WriteReleasedAsync(context, transfer, cancellation);
        }

        return transfer;
    }

    /// <returns>The groups that need another pass, because they changed here meanwhile.</returns>
    public static async Task<List<string>> ApplyAsync(
        MirrorContext context, OffsetTransfer transfer, IEnumerable<LocalGroup> groups, CancellationToken cancellation)
    {
        var groupsToRetry = new List<string>();
        foreach (var group in groups)
        {
            var offsets = group.Offsets.Where(offset => IsBeyondEnd(transfer, offset.Key, offset.Value)).ToDictionary(
                offset => offset.Key,
                offset => PositionRule.AtSwitch(offset.Value.Offset, transfer.BoundsOf(offset.Key, start: 0)));
            var unread = transfer.TopicsOf(group).SelectMany(topic => FindUnread(topic, group, topic.IsBeingForced()));
            foreach (var (partition, start) in await PartitionOffsets.FindAsync(
                context.Own, [.. unread], OffsetSpec.Earliest, cancellation))
            {
                offsets[partition] = PositionRule.AtSwitch(null, transfer.BoundsOf(partition, start));
            }

            // The source cannot be asked for these again, and without them the group might begin at the end.
            foreach (var (partition, copy) in group.PendingFirstCopies.Where(copy => transfer.IsBeingForced(copy.Key)))
            {
                offsets[partition] = PositionRule.AtSwitch(copy.Offset, transfer.BoundsOf(partition, start: 0));
            }

            // A share group with members takes new start offsets only in the topics of a forced cutover.
            foreach (var part in offsets.GroupBy(offset => transfer.SealedEndOffsets.ContainsKey(offset.Key)))
            {
                groupsToRetry.AddRange(await transfer.CorrectAsync(group, part.ToDictionary(), cancellation));
            }
        }

        return [.. groupsToRetry.Distinct()];
    }

    /// <summary>
    /// The partitions of a topic that a group of the source has to read from their start. Without an offset, its
    /// consumers might begin at the end.
    /// </summary>
    /// <param name="isForced">
    /// Whether the topic is being switched by force. The group's first commit in any partition may then be lost.
    /// </param>
    public static IEnumerable<TopicPartition> FindUnread(MirrorTopic topic, LocalGroup group, bool isForced)
    {
        var offsets = group.Offsets.Where(offset => offset.Key.Topic == topic.Name)
            .Select(offset => offset.Value)
            .ToList();
        // Share groups begin such partitions at their start by themselves.
        if (group.IsShare || !offsets.Exists(offset => offset.IsCopied || offset.SourceOffset >= 0))
        {
            return [];
        }

        var mayHaveLostCommits = isForced
            && offsets.TrueForAll(offset => !OffsetChoice.HasMovedHere(offset, long.MaxValue));
        var first = mayHaveLostCommits ? 0 : GetInitialPartitionCount(topic);
        return Enumerable.Range(first, Math.Max(0, topic.PartitionCount - first))
            .Select(index => new TopicPartition(topic.Name, index))
            .Where(partition => !group.Offsets.ContainsKey(partition));
    }

    private static int GetInitialPartitionCount(MirrorTopic topic)
    {
        if (topic.Progress.FirstPartitionCount >= 0)
        {
            return topic.Progress.FirstPartitionCount;
        }

        return topic.SwitchOffsets.Count > 0 ? topic.SwitchOffsets.Count : topic.PartitionCount;
    }

    /// <summary>
    /// Whether an offset must be capped at the cutover's end offset. Once the cutover is complete, that applies only to
    /// offsets copied by the mirror, and only before failback has started.
    /// </summary>
    private static bool IsBeyondEnd(OffsetTransfer transfer, TopicPartition partition, MirroredOffset offset)
    {
        if (transfer.FindCommonEndOffset(partition) is not { } limit || offset.Offset <= limit)
        {
            return false;
        }

        if (transfer.SealedEndOffsets.ContainsKey(partition))
        {
            return true;
        }

        return offset.IsCopied && !transfer.BoundsOf(partition, start: 0).HasFlowedBack;
    }
}
