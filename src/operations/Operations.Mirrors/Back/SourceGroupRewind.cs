using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Groups;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Moves the source's groups back before records are set aside. Otherwise they would skip the records that get the same
/// offsets, and those whose results are set aside.
/// </summary>
internal sealed class SourceGroupRewind(MirrorContext context, MirrorTopic topic, long[] commonEnds)
{
    private readonly List<(string Id, bool IsShare, Dictionary<TopicPartition, CommittedOffset> Offsets)> _changes = [];

    /// <param name="commonEnds">By partition, the offset up to which the source keeps its records.</param>
    /// <param name="truncated">The partitions that lose records.</param>
    public static async Task<SourceGroupRewind> PlanAsync(
        MirrorContext context,
        MirrorTopic topic,
        long[] commonEnds,
        ICollection<int> truncated,
        CancellationToken cancellation)
    {
        var rewind = new SourceGroupRewind(context, topic, commonEnds);
        var transfer = new OffsetTransfer(context, [topic]);
        var listed = await context.Source.Admin.ListGroupsAsync(cancellation: cancellation);
        foreach (var (chunk, areShare) in OffsetTransfer.ChunkGroupsByKind(listed))
        {
            var source = await transfer.ReadSourceAsync(chunk.Select(group => group.Id), areShare, cancellation);
            var readers = source.Where(group => group.Value.Count > 0).Select(group => group.Key);
            foreach (var group in await transfer.ReadLocalGroupsAsync(readers, areShare, cancellation))
            {
                rewind.PlanGroup(group, source[group.Id], truncated);
            }
        }

        transfer.ThrowIfFailed();
        return rewind;
    }

    /// <exception cref="MirrorRejectedException">A group has members at the source, or may not be changed.</exception>
    public async Task ApplyAsync(CancellationToken cancellation)
    {
        foreach (var (id, isShare, offsets) in _changes)
        {
            var error = await OffsetReturn.CommitAsync(context.Source.Admin, id, isShare, offsets, cancellation);
            if (error is not null)
            {
                throw new MirrorRejectedException(
                    $"The group '{id}' must go back at the source, so it must have no members there. {error.Message}");
            }
        }
    }

    private void PlanGroup(
        LocalGroup group, Dictionary<TopicPartition, CommittedOffset> sourceOffsets, ICollection<int> truncated)
    {
        var isCopied = context.Settings.TakesGroup(group.Id)
            || group.Id.StartsWith(GroupOutputs.SqlPrefix, StringComparison.Ordinal);
        var offsets = new Dictionary<TopicPartition, CommittedOffset>();
        foreach (var (partition, source) in sourceOffsets)
        {
            var commonEnd = commonEnds[partition.Partition];
            var safe = new CommittedOffset(Math.Min(source.Offset, commonEnd));

            // The position here is one whose results this cluster has.
            var local = group.Offsets.GetValueOrDefault(partition);
            if (topic.IsForced && isCopied && local?.Offset < safe.Offset)
            {
                safe = new CommittedOffset(local.Offset, local.Metadata);
            }

            // Setting a share group's start also drops its acknowledgements of later offsets.
            var mayHaveAcknowledged = group.IsShare && truncated.Contains(partition.Partition);
            if (safe.Offset < source.Offset || mayHaveAcknowledged)
            {
                offsets[partition] = safe;
            }
        }

        if (offsets.Count > 0)
        {
            _changes.Add((group.Id, group.IsShare, offsets));
        }
    }
}
