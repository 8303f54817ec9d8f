namespace Milena.Model;

/// <summary>What a mirror copies value by value. The numbers in this file are stored in the metadata.</summary>
internal enum CopyKind : sbyte
{
    Acl = 0,
    Quota = 1,
    User = 2,
    GroupSetting = 3,
    HiddenTopicSetting = 4,
}

/// <summary>What happens to a copied value that the source deletes.</summary>
internal enum CopyRetention : sbyte
{
    /// <summary>It is deleted too, until the last cutover.</summary>
    Default = 0,

    /// <summary>It arrived after the last cutover, as a temporary grant does, and is deleted too.</summary>
    Late = 1,

    /// <summary>
    /// The source has deleted it after the last cutover. It stays until the source has the key again.
    /// </summary>
    Kept = 2,
}

/// <param name="Digest">Of the strings that identify the value.</param>
internal readonly record struct CopyKey(CopyKind Kind, string Digest);

/// <summary>What a mirror has last copied under a <see cref="CopyKey"/>. An empty digest means no value.</summary>
/// <param name="PendingDigest">Of the value that a change under way writes; null if there is no such change.</param>
internal sealed record CopiedValue(string Digest, string? PendingDigest, CopyRetention Retention);

/// <summary>The state of a connector that a mirror has created.</summary>
internal enum CopiedConnectorState : sbyte
{
    /// <summary>The original runs.</summary>
    Copied = 0,

    /// <summary>The original is stopped, paused or deleted.</summary>
    Idle = 1,

    /// <summary>A sink, from its failback until it is a copy again.</summary>
    Returning = 2,
}

/// <summary>Whether a mirror has told its source that this site has taken a topic over.</summary>
internal enum Supersession : sbyte
{
    None = 0,
    Due = 1,
    Done = 2,
}
