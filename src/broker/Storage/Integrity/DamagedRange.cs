namespace Milena.Storage;

/// <summary>A range of offsets whose records are missing from a log or unreadable.</summary>
/// <param name="To">Exclusive.</param>
/// <param name="Reason">What was found, and in which file.</param>
public sealed record DamagedRange(long From, long To, string Reason)
{
    /// <summary>Where the damaged bytes begin in their segment.</summary>
    internal int Position { get; init; }

    /// <summary>Where the next intact batch begins; the segment's size if there is none.</summary>
    internal int ResumePosition { get; init; }
}
