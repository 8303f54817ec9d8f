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

    /// <summary>The entry of an offset's metadata with the ids of the checked topics; null if there are none.</summary>
    public string? CommitEntry => _logIds.IsEmpty
        ? null
        : EntryPrefix + string.Join(',', _logIds.Select(log => FormatKey(log.Key) + Uuid.ToText(log.Value)));

    /// <returns>Null if all topics are those that the first call saw, and that the offsets name.</returns>
    public SqlException? FindRecreationError(StateCheck check)
    {
        foreach (var log in ListWatchedLogs(check))
        {
            var firstId = _logIds.GetOrAdd(log.Name, log.History.LogId);
            if (!ListCommittedIds(check, log.Name).Append(firstId).All(log.History.Continues))
            {
                var mismatch = new Mismatch($"the topic {log.Name} was created again");
                return FileQueryRecovery.CreateStopError(check.Query, mismatch, options);
            }
        }

        return null;
    }

    /// <summary>Offsets of release 0.4.0 name no ids, so a recreated topic looks like an unused one.</summary>
    public async Task WarnOfUnusedTopicsAsync(StateCheck check, CancellationToken cancellation)
    {
        if (!check.HasOffsets)
        {
            return;
        }

        foreach (var log in ListWatchedLogs(check))
        {
            if (!ListCommittedIds(check, log.Name).Any() && !await check.HasUsedAsync(log, cancellation))
            {
                MayBeRecreated(logger, check.Query.Id, log.Name, FileQueryRecovery.DescribeReset(check.Query, options));
            }
        }
    }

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

    private static IEnumerable<MarkedLog> ListWatchedLogs(StateCheck check) => check.Query.IsCumulative
        ? check.Inputs.Where(check.ReflectsContentsOf).Append(check.Sink).OfType<MarkedLog>()
        : [];

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The query {Query} has run before, but has no offsets or results in the topic {Topic}. If that "
            + "topic was created again, the results are wrong: stop the servers, {Reset}, and start them again.")]
    private static partial void MayBeRecreated(ILogger log, string query, string topic, string reset);
}
