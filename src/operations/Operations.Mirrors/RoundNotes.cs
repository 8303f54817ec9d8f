using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Removes advice from a copier's status notes that a cutover or failback has made obsolete.</summary>
/// <remarks>
/// Only a successful copy pass (round) refreshes the notes, so they go stale when the source is down.
/// </remarks>
internal static class RoundNotes
{
    /// <param name="round">The copier's status, with the notes of its last successful round.</param>
    /// <param name="seen">The state of the topics during that round.</param>
    public static IReadOnlyList<MirrorNote> Update(
        MirrorRound round, IReadOnlyList<MirrorTopic> seen, IReadOnlyList<MirrorTopic> topics)
    {
        if (round.Kind == RoundKinds.Back)
        {
            var newlyFailingBack = seen.Where(topic => topic.State == MirrorState.Switched).Select(topic => topic.Name)
                .Intersect(topics.Where(topic => topic.State > MirrorState.Switched).Select(topic => topic.Name))
                .ToHashSet();
            return [.. round.Notes.Where(note => !newlyFailingBack.Contains(note.Subject))];
        }

        var hasFailedOver = topics.Any(topic => topic.IsForced)
            && topics.All(topic => topic.State >= MirrorState.Switched);
        var isOutdated = round.Error is not null || seen.Any(topic => topic.State < MirrorState.Switched);
        if (hasFailedOver && isOutdated && MirrorDrill.NextStepOf(round.Kind) is { } step)
        {
            var warnings = round.Notes.Where(note => note.IsWarning);
            var isStepTaken = topics.Any(topic => topic.Progress.HasFailover);
            return isStepTaken ? [.. warnings] : [.. warnings, new("failover", step)];
        }

        return round.Notes;
    }
}
