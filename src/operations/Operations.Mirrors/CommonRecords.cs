using System.Globalization;
using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Says how far an offset means the same record in both clusters. No offset may be copied beyond that, in either direction.</summary>
public static class CommonRecords
{
    /// <summary>The mark of a topic whose way back was found open. Its value names the switch, so it says nothing about a later one.</summary>
    private const string Flows = "back.open";

    /// <summary>By partition, the offset from which the source's records may differ from ours; null while they are the same.</summary>
    /// <remarks>Asking for the way back changes nothing yet: the source may have records of its own, and the way is then closed.</remarks>
    public static IReadOnlyList<long>? CommonEnds(this MirrorTopic topic) =>
        topic.State < MirrorState.Switched || topic.FlowsBack() ? null : topic.SwitchOffsets;

    /// <summary>Whether the way back was asked for, and found open.</summary>
    internal static bool FlowsBack(this MirrorTopic topic) =>
        topic.State is MirrorState.Returning or MirrorState.HandingBack && topic.Marks.GetValueOrDefault(Flows) == SwitchOf(topic);

    /// <summary>Notes that the source has no records of its own since the switch.</summary>
    internal static Task MarkFlowAsync(this MirrorContext context, MirrorTopic topic, CancellationToken cancellation) => topic.FlowsBack()
        ? Task.CompletedTask
        : context.MarkAsync(topic, new Dictionary<string, string?> { [Flows] = SwitchOf(topic) }, cancellation);

    private static string SwitchOf(MirrorTopic topic) => topic.SwitchedAt.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
}
