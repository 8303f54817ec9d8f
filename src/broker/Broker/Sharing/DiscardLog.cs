using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Broker.Sharing;

/// <summary>
/// Logs records that use up their deliveries in a share group without a dead-letter topic: once in an interval for each
/// group and topic. Thread-safe.
/// </summary>
internal sealed partial class DiscardLog(ILogger logger, TimeProvider time)
{
    private const int MaxLines = 100;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly HashSet<(string Group, string Topic)> _logged = [];
    private long _intervalStart = time.GetTimestamp();

    /// <summary>Ignores rejected records, because the application knows of them.</summary>
    public void ReportRecords(string group, TopicPartition partition, DeadLetter records)
    {
        if (!records.IsRejected && TryTakeLine(group, partition.Topic))
        {
            Discarded(logger, group, records.First, records.Last, partition, records.Deliveries);
        }
    }

    private bool TryTakeLine(string group, string topic)
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_intervalStart) >= Interval)
            {
                _intervalStart = time.GetTimestamp();
                _logged.Clear();
            }

            return _logged.Count < MaxLines && _logged.Add((group, topic));
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Share group {Group} discards the offsets {First} to {Last} of {Partition} after {Deliveries} "
            + "deliveries. Give the group a dead-letter topic to keep such records. Others in this minute are not logged")]
    private static partial void Discarded(
        ILogger logger, string group, long first, long last, TopicPartition partition, short deliveries);
}
