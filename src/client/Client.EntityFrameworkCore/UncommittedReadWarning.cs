using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.Logging;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>Warns that an inbox gets records whose transactions may abort, once for each group and topic.</summary>
internal static partial class UncommittedReadWarning
{
    // Static, because a context usually lives for one record.
    private static readonly ConcurrentDictionary<(string Group, string Topic), bool> Logged = [];

    public static void LogOnce(DbContext context, string group, string topic)
    {
        if (Logged.TryAdd((group, topic), true))
        {
            ReadsUncommitted(context.GetService<ILoggerFactory>().CreateLogger(typeof(Inbox)), group, topic);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The inbox of the group {Group} may handle aborted records, because the topic {Topic} has "
            + "transactions. Set ReadCommitted = true in the consumer's options. For a share group, check that "
            + "share.isolation.level is read_committed")]
    private static partial void ReadsUncommitted(ILogger logger, string group, string topic);
}
