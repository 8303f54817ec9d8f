using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Notices recreated topics for one query of a file, which commits their ids with its offsets.</summary>
internal sealed partial class FileQueryTopics(SqlOptions options, ILogger logger)
{
    private readonly ConcurrentDictionary<string, LogVersion> _versions = new();

    /// <summary>The entry of an offset's metadata with the latest checked ids; null if there are none.</summary>
    public string? FormatCommitEntry() => _versions.IsEmpty ? null : CommittedLogs.Format(_versions);

    /// <returns>Null if all watched topics continue those that the earlier calls saw.</returns>
    public SqlException? FindRecreationError(StateCheck check)
    {
        foreach (var log in ListWatchedLogs(check))
        {
            if (_versions.TryGetValue(log.Name, out var known) && !log.History.Continues(known.LogId))
            {
                return CreateStopError(check, log);
            }
        }

        // A mirrored topic may get its log id late, and only that id survives a restore.
        foreach (var log in ListLogs(check))
        {
            _versions[log.Name] = log.History.Version;
        }

        return null;
    }

    /// <summary>Looks for topics that were created again while the query did not run.</summary>
    /// <remarks>If the offsets name no ids, as after a reset, a recreated topic looks like an unused one.</remarks>
    /// <exception cref="SqlException">The ids in the offsets show it, and nothing points to a restore.</exception>
    public async Task CheckUnusedTopicsAsync(StateCheck check, CancellationToken cancellation)
    {
        if (!check.HasOffsets)
        {
            return;
        }

        // Each commit is judged by itself, because an idle partition keeps the metadata from before a restore.
        var commits = check.Offsets.Select(offset => CommittedLogs.Parse(offset.Metadata)).ToList();
        foreach (var log in ListWatchedLogs(check))
        {
            var earlierCommits = commits.FindAll(commit => commit.HasOtherId(log));
            var isSameLog = earlierCommits.Count == 0 && commits.Exists(commit => commit.Names(log));
            if (isSameLog || options.AcceptedLogIds.Contains(Uuid.ToText(log.History.LogId)))
            {
                continue;
            }

            var isUsed = await check.HasUsedAsync(log, cancellation);
            var isRestored = earlierCommits.TrueForAll(
                commit => AreAllTopicsCopies(check, commit) || (isUsed && HasForkedSince(check, commit)));
            if (!isRestored)
            {
                throw isUsed ? CreateAcceptanceError(check, log) : CreateStopError(check, log);
            }

            if (!isUsed)
            {
                MayBeRecreated(logger, check.Query.Id, log.Name, FileQueryRecovery.DescribeReset(check.Query, options));
            }
        }
    }

    /// <summary>
    /// A copy with new offsets keeps their metadata, but no topic's log id. It differs from recreated topics in that
    /// its inputs still have offsets.
    /// </summary>
    private static bool AreAllTopicsCopies(StateCheck check, CommittedLogs commit) =>
        ListLogs(check).All(commit.HasOtherId) && check.Inputs.Any(check.HasOffsetsIn);

    /// <summary>A restore forks the topics that keep their offsets, and gives the others new log ids.</summary>
    private static bool HasForkedSince(StateCheck check, CommittedLogs commit) =>
        ListLogs(check).Any(log => log.History.Version.ForkId > commit.ForkId);

    private static IEnumerable<MarkedLog> ListLogs(StateCheck check) =>
        check.Query.IsCumulative ? check.Inputs.Append(check.Sink).OfType<MarkedLog>() : [];

    private static IEnumerable<MarkedLog> ListWatchedLogs(StateCheck check) =>
        ListLogs(check).Where(log => log.Name == check.Query.Sink.Topic || check.ReflectsContentsOf(log));

    private SqlException CreateStopError(StateCheck check, MarkedLog log) =>
        FileQueryRecovery.CreateStopError(check.Query, new($"the topic {log.Name} was created again"), options);

    /// <summary>A topic that was restored alone looks like one that was created again, and then written to.</summary>
    private SqlException CreateAcceptanceError(StateCheck check, MarkedLog log) =>
        new($"{CreateStopError(check, log).Message} If that topic was restored and lacks no records, add "
            + $"{Uuid.ToText(log.History.LogId)} to {KnownSettings.AcceptedTopics} instead, and restart the servers.");

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} has run before, but has no offsets or results in the topic {Topic}. If that "
            + "topic was created again, the results are wrong: stop the servers, {Reset}, and start them again.")]
    private static partial void MayBeRecreated(ILogger log, string query, string topic, string reset);
}
