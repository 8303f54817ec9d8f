namespace Milena.Operations.Mirrors;

/// <summary>The subjects by which commands find notes in a mirror's status.</summary>
internal static class NoteSubjects
{
    /// <summary>The source's topics that are not mirrored, although groups may write their results there.</summary>
    public const string OtherTopics = "other topics";
}
