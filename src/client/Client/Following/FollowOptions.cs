using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>What a <see cref="TopicFollower{TKey}"/> reads, and what it does with records and errors.</summary>
/// <param name="Apply">
/// Gets each record in the order of its partition, on one thread at a time. If it throws, it gets the same record again
/// after a pause, and all later records wait. To skip a record, it returns.
/// </param>
internal sealed record FollowOptions<TKey>(string Topic, Action<ConsumedRecord<TKey, byte[]>> Apply)
{
    /// <summary>
    /// Gets the next offset of each partition whenever one has moved, before waiting callers continue.
    /// </summary>
    public Action<IReadOnlyDictionary<TopicPartition, long>>? Moved { get; init; }

    /// <summary>
    /// Logs an error, and the pause before the next try. If it is null, the first error ends the follower.
    /// </summary>
    public Action<Exception, TimeSpan>? Failed { get; init; }

    /// <summary>
    /// Called when the cluster has lost records that were applied; the follower then continues with those that took
    /// their offsets. If it is null, the follower ends as for a replaced topic.
    /// </summary>
    public Action? Truncated { get; init; }

    /// <summary>The pauses between tries double up to this one.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether only partition 0 is read and written, because the records need a single order.</summary>
    public bool IsOrdered { get; init; }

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
