using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>Keeps the notes of a round from giving advice that a cutover or failback has outdated. No I/O.</summary>
/// <remarks>Only a round that succeeds renews its notes, and none does without the source.</remarks>
internal static class RoundNotes
{
    /// <param name="round">With the notes of the last round that succeeded.</param>
    /// <param name="seen">The topics as that round saw them.</param>
    public static IReadOnlyList<MirrorNote> Update(
        MirrorRound round, IReadOnlyList<MirrorTopic> seen, IReadOnlyList<MirrorTopic> topics)
    {
        if (round.Kind == RoundKinds.Back)
        {
            var begun = seen.Where(topic => topic.State == MirrorState.Switched).Select(topic => topic.Name)
                .Intersect(topics.Where(topic => topic.State > MirrorState.Switched).Select(topic => topic.Name))
                .ToHashSet();
            return [.. round.Notes.Where(note => !begun.Contains(note.Subject))];
        }

        var hasFailedOver = topics.Any(topic => topic.IsForced)
            && topics.All(topic => topic.State >= MirrorState.Switched);
        var isOutdated = round.Error is not null || seen.Any(topic => topic.State < MirrorState.Switched);
        if (hasFailedOver && isOutdated && MirrorDrill.NextStepOf(round.Kind) is { } step)
        {
            return [.. round.Notes.Where(note => note.IsWarning), new("failover", step)];
        }

        return round.Notes;
    }
}
