using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Determines up to which offsets both clusters hold the same records. Consumer offsets beyond that limit must not be
/// copied in either direction.
/// </summary>
public static class CommonRecords
{
    /// <summary>
    /// By partition, the offset from which the source's records may differ from ours; null while the topic follows.
    /// </summary>
    /// <remarks>Records replayed by failback count as common up to the last stored checkpoint.</remarks>
    public static IReadOnlyList<long>? CommonEnds(this MirrorTopic topic)
    {
        if (topic.State < MirrorState.Switched)
        {
            return null;
        }

        var checkpoints = topic.HasFlowedBack() ? topic.Progress.FailbackCheckpoints : [];
        return GetMaxOffsets(topic.SwitchOffsets, checkpoints);
    }

    /// <summary>
    /// As <see cref="CommonEnds(MirrorTopic)"/>, with what failback has verified on this node since its last
    /// checkpoint.
    /// </summary>
    public static IReadOnlyList<long>? CommonEnds(this MirrorContext context, MirrorTopic topic)
    {
        if (topic.State >= MirrorState.Switched
            && context.VerifiedEnds.TryGetValue(topic.Id, out var verified)
            && verified.SwitchedAt == topic.SwitchedAt)
        {
            return GetMaxOffsets(topic.CommonEnds()!, verified.Ends);
        }

        return topic.CommonEnds();
    }

    /// <summary>
    /// Whether the source's next records will not arrive: the topic is switched, or a forced cutover has begun.
    /// </summary>
    internal static bool HasLeftSource(this MirrorTopic topic) =>
        topic.State >= MirrorState.Switched || topic.IsBeingForced();

    /// <summary>Whether a forced cutover is sealing the topic.</summary>
    internal static bool IsBeingForced(this MirrorTopic topic) =>
        topic is { State: MirrorState.Sealing, IsForced: true };

    /// <summary>Whether the topic has passed the failback checks at any time since the last cutover.</summary>
    internal static bool HasFlowedBack(this MirrorTopic topic) =>
        topic.State >= MirrorState.Switched
        && topic.Progress.FailbackSwitchedAtMs == topic.SwitchedAt.ToUnixTimeMilliseconds();

    /// <summary>Whether failback is requested and the topic has passed the failback checks.</summary>
    internal static bool IsFailingBack(this MirrorTopic topic) =>
        topic.State != MirrorState.Switched && topic.HasFlowedBack();

    /// <summary>Notes that the source has no records of its own since the cutover.</summary>
    internal static Task StoreFailbackStartAsync(
        this MirrorContext context, MirrorTopic topic, CancellationToken cancellation)
    {
        if (topic.IsFailingBack())
        {
            return Task.CompletedTask;
        }

        var switchedAtMs = topic.SwitchedAt.ToUnixTimeMilliseconds();
        return context.UpdateProgressAsync(
            [topic], progress => progress.FailbackSwitchedAtMs = switchedAtMs, cancellation);
    }

    private static List<long> GetMaxOffsets(IReadOnlyList<long> first, IReadOnlyList<long> second) =>
    [
        .. Enumerable.Range(0, Math.Max(first.Count, second.Count))
            .Select(index => Math.Max(first.ElementAtOrDefault(index), second.ElementAtOrDefault(index))),
    ];
}
