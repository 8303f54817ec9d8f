using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Sql.Server.Running;
using Milena.Streams;

namespace Milena.Sql.Server.Recovery;

/// <summary>Notices recreated topics for one query of a file, which commits their ids with its offsets.</summary>
internal sealed partial class FileQueryTopics(SqlOptions options, ILogger logger)
{
    private const string EntryPrefix = "logs=";

    private readonly ConcurrentDictionary<string, Guid> _logIds = new();

    /// <summary>The entry of an offset's metadata with the latest checked ids; null if there are none.</summary>
    public string? FormatCommitEntry() => _logIds.IsEmpty
        ? null
        : EntryPrefix + string.Join(',', _logIds.Select(log => FormatKey(log.Key) + Uuid.ToText(log.Value)));

    /// <returns>Null if all watched topics continue those that the earlier calls saw.</returns>
    public SqlException? FindRecreationError(StateCheck check)
    {
        foreach (var log in ListWatchedLogs(check))
        {
            if (_logIds.TryGetValue(log.Name, out var knownId) && !log.History.Continues(knownId))
            {
                return CreateStopError(check, log);
            }
        }

        // A mirrored topic may get its log id late, and only that id survives a restore.
        foreach (var log in ListLogs(check))
        {
            _logIds[log.Name] = log.History.LogId;
        }

        return null;
    }

    /// <summary>Looks for topics that were created again while the query did not run.</summary>
    /// <remarks>Offsets of release 0.4.0 name no ids, so there a recreated topic looks like an unused one.</remarks>
    /// <exception cref="SqlException">The ids in the offsets prove it.</exception>
    public async Task CheckUnusedTopicsAsync(StateCheck check, CancellationToken cancellation)
    {
        if (!check.HasOffsets)
        {
            return;
        }

        var areCopies = await AreTopicsCopiesAsync(check, cancellation);
        foreach (var log in ListWatchedLogs(check))
        {
            var hasOtherId = HasOtherId(check, log);
            if (hasOtherId && !areCopies)
            {
                throw CreateStopError(check, log);
            }

            var isSameLog = !hasOtherId && ListCommittedIds(check, log.Name).Any();
            if (!isSameLog && !await check.HasUsedAsync(log, cancellation))
            {
                MayBeRecreated(logger, check.Query.Id, log.Name, FileQueryRecovery.DescribeReset(check.Query, options));
            }
        }
    }

    /// <summary>
    /// A copy with new offsets keeps their metadata, but no topic's log id. It differs from recreated topics in that its
    /// inputs still have offsets.
    /// </summary>
    private static async Task<bool> AreTopicsCopiesAsync(StateCheck check, CancellationToken cancellation)
    {
        if (!ListLogs(check).All(log => HasOtherId(check, log)))
        {
            return false;
        }

        foreach (var input in check.Inputs)
        {
            if (await check.HasUsedAsync(input, cancellation))
            {
                return true;
            }
        }

        return false;
    }

    private static bool HasOtherId(StateCheck check, MarkedLog log) =>
        !ListCommittedIds(check, log.Name).All(log.History.Continues);

    /// <summary>A hash stands for the topic's name, because the metadata of an offset is small.</summary>
    private static string FormatKey(string topic) =>
        $"{unchecked((ulong)Murmur3.Hash(Encoding.UTF8.GetBytes(topic))):x}:";

    private static IEnumerable<Guid> ListCommittedIds(StateCheck check, string topic)
    {
        var key = FormatKey(topic);
        var items = check.Offsets.SelectMany(offset => offset.Metadata.Split(' '))
            .Where(entry => entry.StartsWith(EntryPrefix, StringComparison.Ordinal))
            .SelectMany(entry => entry[EntryPrefix.Length..].Split(','));
        foreach (var item in items)
        {
            if (item.StartsWith(key, StringComparison.Ordinal) && Uuid.TryParse(item.AsSpan(key.Length), out var id))
            {
                yield return id;
            }
        }
    }

    private static IEnumerable<MarkedLog> ListLogs(StateCheck check) =>
        check.Query.IsCumulative ? check.Inputs.Append(check.Sink).OfType<MarkedLog>() : [];

    private static IEnumerable<MarkedLog> ListWatchedLogs(StateCheck check) =>
        ListLogs(check).Where(log => log.Name == check.Query.Sink.Topic || check.ReflectsContentsOf(log));

    private SqlException CreateStopError(StateCheck check, MarkedLog log) =>
        FileQueryRecovery.CreateStopError(check.Query, new($"the topic {log.Name} was created again"), options);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} has run before, but has no offsets or results in the topic {Topic}. If that "
            + "topic was created again, the results are wrong: stop the servers, {Reset}, and start them again.")]
    private static partial void MayBeRecreated(ILogger log, string query, string topic, string reset);
}
