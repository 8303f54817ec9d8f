using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Records that went no further: too late for their window, or without the key that a step needs.</summary>
internal sealed partial class DroppedRecords(ILogger logger)
{
    private readonly ConcurrentDictionary<string, long> _counts = new();

    /// <summary>By reason.</summary>
    public IReadOnlyDictionary<string, long> Counts => _counts;

    /// <summary>The first of each kind is told as a warning: one topic without keys would fill the log.</summary>
    public void Note(string reason, (TopicPartition Partition, long Offset)? source)
    {
        if (_counts.AddOrUpdate(reason, 1, static (_, count) => count + 1) == 1)
        {
            First(logger, source?.Partition, source?.Offset, reason);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "A record of {Partition} at offset {Offset} is dropped: {Reason}. Further ones are only counted")]
    private static partial void First(ILogger logger, TopicPartition? partition, long? offset, string reason);
}
