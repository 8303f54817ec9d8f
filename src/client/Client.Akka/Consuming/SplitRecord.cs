namespace Milena.Client.Akka;

/// <summary>A record of which an earlier stream has made two messages for a transactional sink.</summary>
/// <param name="MaxWait">How long the sink waits for a second message while no later record arrives.</param>
internal sealed record SplitRecord(long Offset, TimeSpan MaxWait)
{
    /// <summary>The metadata of the commit that moves a group back to such a record.</summary>
    public const string CommitMetadata = "the record had two messages";
}
