using System.Globalization;
using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Says how far an offset means the same record in both clusters. No offset may be copied beyond that, in either
/// direction.
/// </summary>
public static class CommonRecords
{
    /// <summary>
    /// The mark of a topic whose failback was found open. Its value names the cutover, so it says nothing about a later
    /// one.
    /// </summary>
    private const string FailbackOpenMark = "back.open";

    /// <summary>
    /// By partition, the offset from which the source's records may differ from ours; null while the topic follows.
    /// </summary>
    /// <remarks>Records that have flowed back count as far as the stored checkpoints of failback go.</remarks>
    public static IReadOnlyList<long>? CommonEnds(this MirrorTopic topic)
    {
        if (topic.State < MirrorState.Switched)
        {
            return null;
        }

        var checkpoints = topic.HasFlowedBack() ? Back.TopicReturn.CheckpointsOf(topic) : [];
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

    /// <summary>Whether failback was found open at some time since the last cutover.</summary>
    internal static bool HasFlowedBack(this MirrorTopic topic) =>
        topic.State >= MirrorState.Switched
        && topic.Marks.GetValueOrDefault(FailbackOpenMark) == FormatCutoverTime(topic);

    /// <summary>Whether failback is asked for, and was found open.</summary>
    internal static bool FlowsBack(this MirrorTopic topic) =>
        topic.State != MirrorState.Switched && topic.HasFlowedBack();

    /// <summary>Notes that the source has no records of its own since the cutover.</summary>
    internal static Task MarkFlowAsync(this MirrorContext context, MirrorTopic topic, CancellationToken cancellation)
    {
        if (topic.FlowsBack())
        {
            return Task.CompletedTask;
        }

        return context.MarkAsync(
            topic, new Dictionary<string, string?> { [FailbackOpenMark] = FormatCutoverTime(topic) }, cancellation);
    }

    private static List<long> GetMaxOffsets(IReadOnlyList<long> first, IReadOnlyList<long> second) =>
    [
        .. Enumerable.Range(0, Math.Max(first.Count, second.Count))
            .Select(index => Math.Max(first.ElementAtOrDefault(index), second.ElementAtOrDefault(index))),
    ];

    private static string FormatCutoverTime(MirrorTopic topic) =>
        topic.SwitchedAt.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
}
