using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Copies the offsets of SQL queries, which are groups whose outputs are known. Not thread-safe.</summary>
internal sealed class QueryOffsets
{
    private readonly GroupPositions _positions = new();

    /// <param name="group">
    /// The query's group in this cluster. The query is paused, so the source alone decides on its offsets.
    /// </param>
    /// <param name="offsets">The query's offsets at the source.</param>
    /// <param name="output">The topic that it writes to.</param>
    /// <returns>
    /// Whether the local offsets are final and their records are mirrored, and a status message if the offsets still
    /// wait for the query's output.
    /// </returns>
    public async Task<(bool IsSet, string? Pending)> CopyAsync(
        MirrorContext context,
        string group,
        IReadOnlyDictionary<TopicPartition, long> offsets,
        string output,
        CancellationToken cancellation)
    {
        var transfer = OffsetTransfer.OfAllTopics(context, []);
        var shared = offsets.Where(offset => transfer.FindCommonEndOffset(offset.Key) is not null)
            .ToDictionary(offset => offset.Key, offset => new CommittedOffset(offset.Value));
        var source = new Dictionary<string, Dictionary<TopicPartition, CommittedOffset>> { [group] = shared };
        var localGroup = await ReadLocalGroupAsync();
        if (localGroup.Stored.HasMembers)
        {
            return (IsSet: false, Pending: null);
        }

        var heldBack =
            await _positions.HoldAsync(context, [localGroup], source, [output], onlyLost: false, cancellation);
        var groupsToRetry = await transfer.WriteAsync([localGroup], source, heldBack, cancellation);
        groupsToRetry.AddRange(
            await OffsetCut.ApplyAsync(context, transfer, [await ReadLocalGroupAsync()], cancellation));
        transfer.ThrowIfFailed();

        var pending = _positions.Describe(group);
        var following = context.Topics.Where(topic => topic.CommonEnds() is null)
            .Select(topic => topic.Name)
            .ToHashSet();
        var inputs = offsets.Where(offset => following.Contains(offset.Key.Topic)).ToDictionary();
        var ends = await PartitionOffsets.FindAsync(context.Own, inputs.Keys, OffsetSpec.Latest, cancellation);
        var hasInputs = inputs.All(input => ends.TryGetValue(input.Key, out var end) && end >= input.Value);
        var waitsForResults = pending is { IsLost: false };
        var isSet = groupsToRetry.Count == 0 && hasInputs && !waitsForResults;
        return (isSet, pending?.Text);

        async Task<LocalGroup> ReadLocalGroupAsync()
        {
            var found = await transfer.ReadLocalGroupsAsync([group], areShare: false, cancellation);
            transfer.ThrowIfFailed();
            return found[0] with
            {
                Offsets = found[0].Offsets.ToDictionary(
                    offset => offset.Key, offset => offset.Value with { IsCopied = true }),
            };
        }
    }

    /// <summary>Applies the offset corrections that are possible without contacting the source.</summary>
    /// <param name="sealedTopics">The topics of a forced cutover, with their final ends; empty outside of one.</param>
    public async Task CutAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> sealedTopics, CancellationToken cancellation) =>
        (await OffsetCut.RunAsync(context, sealedTopics, _positions, cancellation)).ThrowIfFailed();
}
