using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Commits on the source how far groups have read here. It is the only write to the source's groups, and only for failback.</summary>
internal static class OffsetReturn
{
    /// <param name="topics">Topics that are failing back.</param>
    /// <param name="positions">Null when the topics are handed back, after which no round would commit offsets that are held back.</param>
    /// <returns>The groups whose offsets the source did not take, and those that are held back.</returns>
    public static async Task<IReadOnlyList<MirrorNote>> RunAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, ReturnPositions? positions, CancellationToken cancellation)
    {
        if (topics.Count == 0 || !context.Settings.HasGroups)
        {
            positions?.Retain([]);
            return [];
        }

        var transfer = new OffsetTransfer(context, topics);
        var source = context.Source.Admin;
        var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
        var portions = (await OffsetCopier.ListAsync(context, context.Own, cancellation).ConfigureAwait(false)).ToList();
        positions?.Retain(portions.SelectMany(portion => portion.Groups).Select(group => group.Id));
        var pending = new List<MirrorNote>();
        foreach (var (some, areShare) in portions)
        {
            var here = (await transfer.ReadHereAsync(some.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false))
                .FindAll(group => MovedOf(group).Any());
            var held = positions is null ? [] : await positions.HoldAsync(context, here, cancellation).ConfigureAwait(false);
            pending.AddRange(held.Keys.Select(group => new MirrorNote(OffsetTransfer.SubjectOf(group), positions!.Describe(group))));
            var there = await transfer.ReadSourceAsync(here.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false);
            var ends = await source.ListOffsetsAsync(
                here.SelectMany(MovedOf).Distinct().ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation)
                .ConfigureAwait(false);
            foreach (var group in here.Where(group => !transfer.Errors.ContainsKey(group.Id)))
            {
                var offsets = new Dictionary<TopicPartition, CommittedOffset>();
                var released = held.GetValueOrDefault(group.Id);
                foreach (var partition in MovedOf(group).Where(partition => released?.ContainsKey(partition) != false))
                {
                    var safe = group.Offsets[partition];
                    if (released?[partition] is { } earlier && earlier.Offset < safe.Offset)
                    {
                        safe = safe with { Offset = earlier.Offset, Metadata = earlier.Metadata };
                    }

                    long? committed = there.TryGetValue(group.Id, out var all) && all.TryGetValue(partition, out var committedOffset)
                        ? committedOffset.Offset
                        : null;
                    if (ends.Errors.TryGetValue(partition, out var unknown))
                    {
                        transfer.Errors[group.Id] = unknown;
                    }
                    else if (OffsetChoice.ToReturn(safe, committed, LimitOf(partition)) is { } offset)
                    {
                        offsets[partition] = new CommittedOffset(offset, safe.Metadata);
                    }
                }

                var written = await (areShare
                    ? source.AlterShareOffsetsAsync(group.Id, offsets.ToDictionary(offset => offset.Key, offset => offset.Value.Offset), cancellation)
                    : source.AlterGroupOffsetsAsync(group.Id, offsets, cancellation)).ConfigureAwait(false);
                if (written.Errors.Values.FirstOrDefault() is { } rejection)
                {
                    transfer.Errors[group.Id] = rejection;
                }
            }

            // A consumer would find an offset beyond the source's end out of range, and start elsewhere.
            long LimitOf(TopicPartition partition) => Math.Min(ends[partition].Offset!.Value, transfer.LimitOf(partition) ?? 0);
        }

        return
        [
            .. transfer.Errors.Select(error => new MirrorNote(
                OffsetTransfer.SubjectOf(error.Key), $"The source does not have its offsets. {error.Value.Message}", IsWarning: true)),
            .. pending,
        ];

        IEnumerable<TopicPartition> MovedOf(LocalGroup group) =>
            group.Offsets.Where(offset => ids.ContainsKey(offset.Key.Topic) && OffsetChoice.HasMovedHere(offset.Value, long.MaxValue))
                .Select(offset => offset.Key);
    }
}
