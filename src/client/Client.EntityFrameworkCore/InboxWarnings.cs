using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.Logging;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Warns of risks that a record shows, once for each group and topic. A hosted consumer has <see cref="InboxCheck"/>
/// instead, which needs no record.
/// </summary>
internal static partial class InboxWarnings
{
    // Static, because a context usually lives for one record.
    private static readonly ConcurrentDictionary<(string Group, string Topic), bool> UncommittedReads = [];
    private static readonly ConcurrentDictionary<(string Group, string Topic), bool> OldReads = [];

    public static void CheckRecord<TKey, TValue>(DbContext context, ConsumedRecord<TKey, TValue> record, string group)
    {
        if (record.MayBeAborted && UncommittedReads.TryAdd((group, record.Topic), true))
        {
            ReadsUncommitted(CreateLogger(context), group, record.Topic);
        }

        if (FindExceededRetention(context, record.Timestamp) is { } retention
            && OldReads.TryAdd((group, record.Topic), true))
        {
            ReadsOldRecords(CreateLogger(context), group, record.Topic, retention);
        }
    }

    /// <returns>Null if the inbox still remembers all records of that time.</returns>
    private static TimeSpan? FindExceededRetention(DbContext context, DateTimeOffset timestamp)
    {
        var hasTimestamp = timestamp > DateTimeOffset.UnixEpoch;
        if (!hasTimestamp || context.FindInboxRetention() is not { } retention)
        {
            return null;
        }

        var ageMs = context.NowMs() - timestamp.ToUnixTimeMilliseconds();
        return ageMs > retention.TotalMilliseconds ? retention : null;
    }

    private static ILogger CreateLogger(DbContext context) =>
        context.GetService<ILoggerFactory>().CreateLogger(typeof(Inbox));

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The inbox of the group {Group} gets records of the topic {Topic} that are older than its Retention "
            + "of {Retention}. A replay or a reset of offsets may handle them again. Raise InboxOptions.Retention "
            + "above the topic's retention")]
    private static partial void ReadsOldRecords(ILogger logger, string group, string topic, TimeSpan retention);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The inbox of the group {Group} may handle aborted records, because the topic {Topic} has "
            + "transactions. Set ReadCommitted = true in the consumer's options")]
    private static partial void ReadsUncommitted(ILogger logger, string group, string topic);
}
