using Milena.Connect.Api;
using Milena.Model;
using Map = System.Collections.Generic.IReadOnlyDictionary<string, object?>;

namespace Milena.Connect.Runtime;

/// <summary>Stores the <see cref="SinkLog"/> of each partition of one sink connector.</summary>
/// <remarks>
/// The entries have the form of source offsets, under one name for all sinks. So all workers tolerate them,
/// and they outlive the connector and a reset of its offsets, as the sink's tables and objects do. Only the owner of a
/// partition writes its entry.
/// </remarks>
internal sealed class SinkLogStore(ISourceOffsets offsets, string connector)
{
    private const string Name = "milena.sink.logs";
    private const string ConnectorKey = "connector";
    private const string TopicKey = "kafka_topic";
    private const string PartitionKey = "kafka_partition";
    private const string LogKey = "log";
    private const string OwnForkKey = "own_fork";
    private const string LastForkKey = "last_fork";

    /// <exception cref="FormatException">The map does not name a partition.</exception>
    public static SinkPartition ParsePartition(Map map)
    {
        if (map.GetValueOrDefault(TopicKey) is string topic
            && map.GetValueOrDefault(PartitionKey) is long partition and >= 0 and <= int.MaxValue)
        {
            return new SinkPartition(topic, (int)partition);
        }

        throw new FormatException($"A sink's partition needs '{TopicKey}' and '{PartitionKey}'.");
    }

    /// <exception cref="FormatException">The map does not describe a log.</exception>
    public static SinkLog ParseLog(Map? map)
    {
        if (map?.GetValueOrDefault(LogKey) is string text
            && Uuid.TryParse(text, out var logId)
            && map.GetValueOrDefault(OwnForkKey) is long ownForkId and (0 or >= TopicForks.MinId)
            && map.GetValueOrDefault(LastForkKey) is long lastForkId and < long.MaxValue / SinkLog.ShiftPerId
            && ownForkId <= lastForkId)
        {
            return new SinkLog(logId, ownForkId, lastForkId);
        }

        throw new FormatException($"A sink's log needs valid '{LogKey}', '{OwnForkKey}' and '{LastForkKey}'.");
    }

    public static Dictionary<string, object?> FormatPartition(SinkPartition partition) =>
        new() { [TopicKey] = partition.Topic, [PartitionKey] = partition.Partition };

    public static Dictionary<string, object?> FormatLog(SinkLog log) =>
        new() { [LogKey] = Uuid.ToText(log.LogId), [OwnForkKey] = log.OwnForkId, [LastForkKey] = log.LastForkId };

    public async Task<Dictionary<SinkPartition, SinkLog>> ReadLogsAsync(CancellationToken cancellation)
    {
        var entries = await offsets.ListAsync(Name, cancellation);
        return entries.Where(IsOwnEntry)
            .ToDictionary(entry => ParsePartition(entry.Partition), entry => ParseLog(entry.Offset));
    }

    /// <summary>Reads the logs of the topics that only other connectors have read, including deleted ones.</summary>
    public async Task<ILookup<string, SinkLog>> ReadLogsOfOtherSinksAsync(CancellationToken cancellation)
    {
        var entries = await offsets.ListAsync(Name, cancellation);
        var ownTopics = entries.Where(IsOwnEntry).Select(GetTopic).ToHashSet();
        return entries.Where(entry => !ownTopics.Contains(GetTopic(entry)))
            .ToLookup(GetTopic, entry => ParseLog(entry.Offset));
    }

    public Task WriteLogsAsync(IReadOnlyDictionary<SinkPartition, SinkLog> logs, CancellationToken cancellation)
    {
        if (logs.Count == 0)
        {
            return Task.CompletedTask;
        }

        return offsets.WriteAsync(Name, [.. logs.Select(log => CreateEntry(log.Key, log.Value))], cancellation);
    }

    private static string GetTopic(SourceOffset entry) => ParsePartition(entry.Partition).Topic;

    private bool IsOwnEntry(SourceOffset entry) => Equals(entry.Partition.GetValueOrDefault(ConnectorKey), connector);

    private KeyValuePair<Map, Map?> CreateEntry(SinkPartition partition, SinkLog log)
    {
        var key = FormatPartition(partition);
        key[ConnectorKey] = connector;
        return new(key, FormatLog(log));
    }
}
