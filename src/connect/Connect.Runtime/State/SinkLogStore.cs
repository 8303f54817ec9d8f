using Milena.Connect.Api;
using Milena.Model;
using Map = System.Collections.Generic.IReadOnlyDictionary<string, object?>;

namespace Milena.Connect.Runtime;

/// <summary>Stores the <see cref="SinkLog"/> of each partition of one sink connector.</summary>
/// <remarks>
/// The entries have the form of source offsets, under a name of their own. So workers of all versions tolerate them,
/// and they outlive the connector and a reset of its offsets, as the sink's tables and objects do. Only the owner of a
/// partition writes its entry.
/// </remarks>
internal sealed class SinkLogStore(ISourceOffsets offsets, string connector)
{
    private const string TopicKey = "kafka_topic";
    private const string PartitionKey = "kafka_partition";
    private const string LogKey = "log";
    private const string OwnForkKey = "own_fork";
    private const string LastForkKey = "last_fork";

    private readonly string _name = $"milena.sink.logs:{connector}";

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

    public Task<IReadOnlyList<SourceOffset>> ListEntriesAsync(CancellationToken cancellation) =>
        offsets.ListAsync(_name, cancellation);

    public async Task<Dictionary<SinkPartition, SinkLog>> ReadLogsAsync(CancellationToken cancellation)
    {
        var entries = await ListEntriesAsync(cancellation);
        return entries.ToDictionary(entry => ParsePartition(entry.Partition), entry => ParseLog(entry.Offset));
    }

    public Task WriteLogsAsync(IReadOnlyDictionary<SinkPartition, SinkLog> logs, CancellationToken cancellation)
    {
        if (logs.Count == 0)
        {
            return Task.CompletedTask;
        }

        return offsets.WriteAsync(_name, [.. logs.Select(log => CreateEntry(log.Key, log.Value))], cancellation);
    }

    private static KeyValuePair<Map, Map?> CreateEntry(SinkPartition partition, SinkLog log) => new(
        new Dictionary<string, object?> { [TopicKey] = partition.Topic, [PartitionKey] = partition.Partition },
        new Dictionary<string, object?>
        {
            [LogKey] = Uuid.ToText(log.LogId),
            [OwnForkKey] = log.OwnForkId,
            [LastForkKey] = log.LastForkId,
        });
}
