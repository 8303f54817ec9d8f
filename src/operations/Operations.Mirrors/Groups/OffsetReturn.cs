using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Commits local group offsets to the source during failback. The mirror never writes to the source's groups otherwise.
/// </summary>
internal static class OffsetReturn
{
    /// <param name="topics">Topics that are failing back.</param>
    /// <param name="positions">
    /// Delays offsets until each group's output has reached the source. Null for the final run, because no later run
    /// would commit the delayed offsets.
    /// </param>
    /// <returns>The groups whose offsets the source did not take, and those that are held back.</returns>
    public static async Task<IReadOnlyList<MirrorNote>> RunAsync(
        MirrorContext context,
        IReadOnlyList<MirrorTopic> topics,
        ReturnPositions? positions,
        CancellationToken cancellation)
    {
        if (topics.Count == 0 || !context.Settings.HasGroups)
        {
            positions?.Retain([]);
            return [];
        }

        var transfer = new OffsetTransfer(context, topics);
        var source = context.Source.Admin;
        var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
        var chunks = (await OffsetCopier.ListAsync(context, context.Own, cancellation).ConfigureAwait(false))
            .ToList();
        positions?.Retain(chunks.SelectMany(chunk => chunk.Groups).Select(group => group.Id));
        var pending = new List<MirrorNote>();
        foreach (var (chunk, areShare) in chunks)
        {
            var localGroups = (await transfer.ReadLocalGroupsAsync(
                chunk.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false))
                .FindAll(group => FindMovedPartitions(group).Any());
            var heldBack = positions is null
                ? []
                : await positions.HoldAsync(context, localGroups, cancellation).ConfigureAwait(false);
            pending.AddRange(
                heldBack.Keys.Select(
                    group => new MirrorNote(OffsetTransfer.SubjectOf(group), positions!.Describe(group))));
            var sourceGroups = await transfer.ReadSourceAsync(
                localGroups.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false);
            var ends = await source.ListOffsetsAsync(
                localGroups.SelectMany(FindMovedPartitions)
                    .Distinct()
                    .ToDictionary(partition => partition, _ => OffsetSpec.Latest),
                cancellation: cancellation)
                .ConfigureAwait(false);
            foreach (var group in localGroups.Where(group => !transfer.Errors.ContainsKey(group.Id)))
            {
                var offsets = new Dictionary<TopicPartition, CommittedOffset>();
                var released = heldBack.GetValueOrDefault(group.Id);
                foreach (var partition in FindMovedPartitions(group)
                    .Where(partition => released is null || released.ContainsKey(partition)))
                {
                    var safeOffset = group.Offsets[partition];
                    if (released?[partition] is { } earlier && earlier.Offset < safeOffset.Offset)
                    {
                        safeOffset = safeOffset with { Offset = earlier.Offset, Metadata = earlier.Metadata };
                    }

                    long? committed = null;
                    if (sourceGroups.TryGetValue(group.Id, out var sourceOffsets)
                        && sourceOffsets.TryGetValue(partition, out var committedOffset))
                    {
                        committed = committedOffset.Offset;
                    }

                    if (ends.Errors.TryGetValue(partition, out var error))
                    {
                        transfer.Errors[group.Id] = error;
                    }
                    else if (OffsetChoice.ChooseFailbackOffset(safeOffset, committed, GetMaxOffset(partition))
                        is { } offset)
                    {
                        offsets[partition] = new CommittedOffset(offset, safeOffset.Metadata);
                    }
                }

                if (await CommitAsync(source, group.Id, areShare, offsets, cancellation).ConfigureAwait(false)
                    is { } rejection)
                {
                    transfer.Errors[group.Id] = rejection;
                }
            }

            // Cap offsets at the source's end offset. Beyond it, a consumer would be out of range and reset its
            // position.
            long GetMaxOffset(TopicPartition partition) =>
                Math.Min(ends[partition].Offset!.Value, transfer.FindCommonEndOffset(partition) ?? 0);
        }

        return
        [
            .. transfer.Errors.Select(error => new MirrorNote(
                OffsetTransfer.SubjectOf(error.Key),
                $"The source does not have its offsets. {error.Value.Message}",
                IsWarning: true)),
            .. pending,
        ];

        IEnumerable<TopicPartition> FindMovedPartitions(LocalGroup group) =>
            group.Offsets.Where(
                offset => ids.ContainsKey(offset.Key.Topic) && OffsetChoice.HasMovedHere(offset.Value, long.MaxValue))
                .Select(offset => offset.Key);
    }

    /// <returns>The first error; null if the source has accepted all offsets.</returns>
    public static async Task<ClientException?> CommitAsync(
        AdminClient source,
        string group,
        bool isShare,
        Dictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        if (isShare)
        {
            var starts = offsets.ToDictionary(offset => offset.Key, offset => offset.Value.Offset);
            var shareResults = await source.AlterShareOffsetsAsync(group, starts, cancellation).ConfigureAwait(false);
            return shareResults.Errors.Values.FirstOrDefault();
        }

        var results = await source.AlterGroupOffsetsAsync(group, offsets, cancellation).ConfigureAwait(false);
        return results.Errors.Values.FirstOrDefault();
    }
}
