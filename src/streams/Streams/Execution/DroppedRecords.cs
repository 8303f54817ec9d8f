using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Counts dropped records, such as those that are too late for their window or lack a key that a step needs.
/// </summary>
/// <param name="tell">As <see cref="StreamsOptions.OnDropped"/>.</param>
internal sealed partial class DroppedRecords(
    ILogger logger, Action<string, (TopicPartition Partition, long Offset)?>? tell = null)
{
    public const string Unreadable = "it cannot be read";

    /// <summary>A result within a foreign-key join that a later result replaces. No input is lost by it.</summary>
    public const string Superseded = "the entry has changed since it asked for its partner";

    public const string NegativeTimestamp = "its time is before 1970";

    /// <summary>An entry of an inner foreign-key join that refers to nothing, and so has no result.</summary>
    public const string NoForeignKey = "it has no foreign key";

    public const string NoKeyOrValue = "a join needs keys and values";

    public const string NoTableKey = "a table needs keys";

    public const string WindowClosed = "its window is closed";

    public const string PartnersExpired = "it is late for its join, and has found no partner among those that are left";

    public const string AfterGrace = "it is later than the grace period allows";

    public const string AfterIdleTimeout = "its partition was idle, and the other partitions have closed its window";

    public const string BehindFutureTime = "a time far in the future has closed its window";

    public const string TooFarAhead = "its time is too far ahead of the clock";

    private readonly ConcurrentDictionary<string, long> _counts = new();

    /// <summary>The number of dropped records for each reason.</summary>
    public IReadOnlyDictionary<string, long> Counts => _counts;

    /// <summary>
    /// Counts a dropped record. Only the first one per reason is logged, because a topic without keys would otherwise
    /// fill the log. Nothing is logged if there is a callback, which does its own logging.
    /// </summary>
    public void CountDrop(string reason, (TopicPartition Partition, long Offset)? source)
    {
        var dropCount = _counts.AddOrUpdate(reason, 1, static (_, count) => count + 1);
        if (dropCount == 1 && tell is null)
        {
            First(logger, source?.Partition, source?.Offset, reason);
        }

        tell?.Invoke(reason, source);
    }

    /// <summary>Reports a loss only to the callback, because Kafka Streams does not count it.</summary>
    public void ReportLoss(string reason, (TopicPartition Partition, long Offset)? source) =>
        tell?.Invoke(reason, source);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A record of {Partition} at offset {Offset} is dropped: {Reason}. Further ones are only counted")]
    private static partial void First(ILogger logger, TopicPartition? partition, long? offset, string reason);
}
