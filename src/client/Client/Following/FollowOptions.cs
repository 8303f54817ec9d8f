using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>What a <see cref="TopicFollower{TKey}"/> reads, and what it does with records and errors.</summary>
/// <param name="Apply">
/// Called for each record in partition order, never concurrently. If the callback throws, the same record is retried
/// after a backoff, and all later records wait. To skip a record, return normally.
/// </param>
internal sealed record FollowOptions<TKey>(string Topic, Action<ConsumedRecord<TKey, byte[]>> Apply)
{
    /// <summary>
    /// Called with the next offset of each partition whenever a position has changed, before waiting callers continue.
    /// </summary>
    public Action<IReadOnlyDictionary<TopicPartition, long>>? Moved { get; init; }

    /// <summary>
    /// Called to log an error, with the delay before the retry. If null, the first error stops the follower.
    /// </summary>
    public Action<Exception, TimeSpan>? Failed { get; init; }

    /// <summary>
    /// Called when the log was truncated below records that were already applied. The follower then continues with the
    /// new records at those offsets. If null, the follower stops with a <see cref="TopicReplacedException"/>.
    /// </summary>
    public Action? Truncated { get; init; }

    /// <summary>The upper limit of the exponential backoff between retries.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether only partition 0 is read and written, because the records need a single order.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Where the follower waits; null to apply each record as it arrives.</summary>
    public FollowLimit? Limit { get; init; }

    /// <summary>A loop that logs its errors and tries again.</summary>
    public SupervisedLoop Retrying =>
        SupervisedLoop.Restarts(Failed!).WithBackoff(TimeSpan.FromMilliseconds(100), MaxBackoff);

    /// <summary>Where the records are applied.</summary>
    public TaskScheduler Scheduler { get; init; } = TaskScheduler.Default;
}

/// <summary>
/// A followed topic was deleted, and its name may belong to another topic now; or it has lost records that were
/// applied.
/// </summary>
internal sealed class TopicReplacedException(string topic, bool isTruncated = false)
    : ClientException(ErrorCode.UnknownTopicId, FormatMessage(topic, isTruncated))
{
    private static string FormatMessage(string topic, bool isTruncated) =>
        isTruncated ? $"The topic {topic} has lost records." : $"The topic {topic} was deleted.";
}
