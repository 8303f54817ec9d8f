namespace Milena.Operations.Mirrors;

/// <summary>The subjects by which commands find notes in a mirror's status.</summary>
internal static class NoteSubjects
{
    /// <summary>The source's topics that are not mirrored, although groups may write their results there.</summary>
    public const string OtherTopics = "other topics";

    /// <summary>The groups that need a restart when they move, because the clusters share a node id.</summary>
    public const string NodeIds = "node ids";
}
