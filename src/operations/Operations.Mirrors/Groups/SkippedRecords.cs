using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Reports the applications that skip purged repartition records after a failover.</summary>
/// <remarks>Copied offsets do not show the gap, because they never lie before the start of a log.</remarks>
internal static class SkippedRecords
{
    /// <summary>Stores what the positions know, so that it outlasts the cutover and this supervisor.</summary>
    public static async Task StoreGroupsAsync(
        MirrorContext context, GroupPositions positions, CancellationToken cancellation)
    {
        var skipping = positions.ListSkippingGroups();
        foreach (var topic in context.FindLatestTopics().Where(topic => topic.State < MirrorState.Switched))
        {
            var stored = topic.Progress.SkippingGroup;
            var group = skipping[topic.Name].FirstOrDefault();
            if (group != stored && (group is not null || positions.HasReleasedOffsets(stored!)))
            {
                await context.UpdateProgressAsync([topic], progress => progress.SkippingGroup = group, cancellation);
            }
        }
    }

    /// <returns>A note for each application. It is a warning until the application's offsets are set here.</returns>
    public static async Task<IReadOnlyList<MirrorNote>> DescribeAsync(
        MirrorContext context, CancellationToken cancellation)
    {
        var notes = new List<MirrorNote>();
        foreach (var topic in context.Topics.Where(topic => topic is { IsForced: true, Progress.SkippingGroup: not null }))
        {
            var id = topic.Progress.SkippingGroup!;
            var groups = await LocalGroup.ReadAsync(context.Own.Admin, [id], areShare: false, errors: [], cancellation);
            var isAccepted = groups.Exists(group => !group.Offsets.Values.Any(offset => offset.IsCopied));
            var text = $"It skips records that the source deleted from {topic.Name} before their results arrived. "
                + $"Reset the application to rebuild its state, or accept the loss: milena group reset {id} --to +0";
            notes.Add(new(OffsetTransfer.SubjectOf(id), text, IsWarning: !isAccepted));
        }

        return notes;
    }
}
