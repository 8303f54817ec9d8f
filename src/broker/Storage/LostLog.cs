namespace Milena.Storage;

/// <summary>What the checkpoints show of a log whose folder is gone.</summary>
/// <param name="EndOffset">The offset up to which the log had durable or committed records.</param>
public sealed record LostLog(Guid TopicId, long EndOffset, LogRecovery Recovery);
