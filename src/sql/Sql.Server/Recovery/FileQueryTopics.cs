using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Notices recreated topics for one query of a file, which can remember their ids only in memory.</summary>
internal sealed partial class FileQueryTopics(SqlOptions options, ILogger logger)
{
    private readonly ConcurrentDictionary<string, Guid> _logIds = new();

    /// <returns>Null if all topics are those that the first call saw.</returns>
    public SqlException? FindRecreationError(StateCheck check)
    {
        foreach (var log in ListWatchedLogs(check))
        {
            var firstId = _logIds.GetOrAdd(log.Name, log.History.LogId);
            if (!log.History.Continues(firstId))
            {
                var mismatch = new Mismatch($"the topic {log.Name} was created again");
                return FileQueryRecovery.CreateStopError(check.Query, mismatch, options);
            }
        }

        return null;
    }

    /// <summary>A topic that was recreated before the server started looks like one that is still unused.</summary>
    public async Task WarnOfUnusedTopicsAsync(StateCheck check, CancellationToken cancellation)
    {
        if (!check.HasOffsets)
        {
            return;
        }

        foreach (var log in ListWatchedLogs(check))
        {
            if (!await check.HasUsedAsync(log, cancellation))
            {
                MayBeRecreated(logger, check.Query.Id, log.Name, FileQueryRecovery.DescribeReset(check.Query, options));
            }
        }
    }

    private static IEnumerable<MarkedLog> ListWatchedLogs(StateCheck check) => check.Query.IsCumulative
        ? check.Inputs.Where(check.ReflectsContentsOf).Append(check.Sink).OfType<MarkedLog>()
        : [];

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} has run before, but has no offsets or results in the topic {Topic}. If that "
            + "topic was created again, the results are wrong: stop the servers, {Reset}, and start them again.")]
    private static partial void MayBeRecreated(ILogger log, string query, string topic, string reset);
}
