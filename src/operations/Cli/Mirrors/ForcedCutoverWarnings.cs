using Milena.Client;
using Milena.Operations.Mirrors;

namespace Milena.Cli.Mirrors;

/// <summary>Finds what applications miss after a forced cutover, besides the mirrored topics' last records.</summary>
internal static class ForcedCutoverWarnings
{
    /// <param name="mirror">The description from before the cutover.</param>
    public static IEnumerable<string> Find(MirrorDescription mirror)
    {
        if (mirror.Settings.ContainsKey("schemas.url"))
        {
            yield return "The source's newest schemas may not have arrived. Restart the clients that used them: "
                + "their ids are unknown here, or in rare cases stand for other schemas.";
        }

        var notes = mirror.Rounds.SelectMany(round => round.Notes).ToList();
        if (notes.FirstOrDefault(note => note.Subject == NoteSubjects.OtherTopics) is { } unmirrored)
        {
            yield return $"The source has other topics. {unmirrored.Text} To compute such results again, reset "
                + "the offsets of their groups.";
        }

        if (notes.FirstOrDefault(note => note.Subject == NoteSubjects.NodeIds) is { } sharedIds)
        {
            yield return sharedIds.Text;
        }
    }
}
