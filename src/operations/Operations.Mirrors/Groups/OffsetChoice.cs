using Milena.Client;

namespace Milena.Operations.Mirrors.Groups;

internal enum OffsetDecision
{
    /// <summary>Nothing is to be written.</summary>
    Keep,

    /// <summary>The source's offset replaces the one here.</summary>
    Take,

    /// <summary>The local offset is kept, and only its recorded source offset is updated.</summary>
    Note,
}

/// <summary>Chooses between a group's local offset and its source offset in a partition. Performs no I/O.</summary>
/// <remarks>
/// The larger offset cannot simply win, because a reset in either cluster moves an offset backwards. Instead, each
/// local offset records the last seen source offset, which reveals in which cluster the group has moved since.
/// </remarks>
internal static class OffsetChoice
{
    /// <summary>Whether a local client has committed a position that differs from the source's.</summary>
    /// <param name="limit">The offset up to which both clusters have the same records.</param>
    public static bool HasMovedHere(MirroredOffset here, long limit) =>
        !here.IsCopied && (here.Offset != here.SourceOffset || here.Offset > limit);

    /// <inheritdoc cref="HasMovedHere" path="/param"/>
    /// <param name="next">What the mirror would store for the source's offset.</param>
    public static OffsetDecision Choose(MirroredOffset? here, CommittedOffset source, CommittedOffset next, long limit)
    {
        if (here is null)
        {
            return OffsetDecision.Take;
        }

        if (here.SourceOffset == source.Offset)
        {
            var differs = here.Offset != next.Offset || here.Metadata != next.Metadata;
            return here.IsCopied && differs ? OffsetDecision.Take : OffsetDecision.Keep;
        }

        if (!HasMovedHere(here, limit))
        {
            return OffsetDecision.Take;
        }

        if (here is { SourceOffset: >= 0, IsRead: false } && Math.Min(source.Offset, limit) >= here.Offset)
        {
            // The group has left this cluster again, and has got at least as far on the source.
            return OffsetDecision.Take;
        }

        return OffsetDecision.Note;
    }

    /// <summary>The offset to commit on the source during failback; null for none.</summary>
    /// <param name="source">Null where the group has no offset there.</param>
    /// <param name="limit">The offset up to which the source is known to have this cluster's records.</param>
    public static long? ChooseFailbackOffset(MirroredOffset here, long? source, long limit)
    {
        var offset = Math.Min(here.Offset, limit);
        if (!HasMovedHere(here, long.MaxValue) || offset == source)
        {
            return null;
        }

        var isSourceBehind = source is null || source < offset;
        var isSourceUnchanged = source == here.SourceOffset && source <= limit;
        return isSourceBehind || isSourceUnchanged ? offset : null;
    }
}
