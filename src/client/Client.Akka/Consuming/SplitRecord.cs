namespace Milena.Client.Akka;

/// <summary>A record of which an earlier stream has made two messages for a transactional sink.</summary>
internal sealed class SplitRecord(long offset, TimeSpan maxWait)
{
    /// <summary>The metadata of the commit that moves a group back to such a record.</summary>
    public const string CommitMetadata = "the record had two messages";

    public long Offset => offset;

    /// <summary>How long the sink waits for a second message while no later record arrives.</summary>
    public TimeSpan MaxWait => maxWait;

    /// <summary>Whether the sink has stopped waiting. Only the sink uses it.</summary>
    public bool IsReleased { get; set; }
}
