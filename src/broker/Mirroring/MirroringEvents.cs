using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Mirroring;

/// <summary>The log messages of this project.</summary>
internal static partial class MirroringEvents
{
    [LoggerMessage(1, LogLevel.Error, "Following the sources of mirrors failed, and starts again")]
    public static partial void LoopFailed(ILogger logger, Exception error);

    [LoggerMessage(
        2,
        LogLevel.Error,
        "{Partition} no longer follows the source of the mirror {Mirror}, from offset {Offset} on. {Reason}")]
    public static partial void Stopped(
        ILogger logger, TopicPartition partition, string mirror, long offset, string reason);

    [LoggerMessage(
        3,
        LogLevel.Warning,
        "The mirror {Mirror} is blocked at {Partition} and perhaps others, and keeps trying. {Reason}")]
    public static partial void HeldUp(ILogger logger, string mirror, TopicPartition partition, string reason);

    [LoggerMessage(4, LogLevel.Information,
        "{Partition}: the source of the mirror {Mirror} has compacted records around offset {Offset}; comparing the keys of both logs")]
    public static partial void ChecksKeys(ILogger logger, TopicPartition partition, string mirror, long offset);

    [LoggerMessage(
        5,
        LogLevel.Warning,
        "{Partition} skips the offsets {First} to {Last}, which the source of the mirror {Mirror} has deleted")]
    public static partial void Skipped(ILogger logger, TopicPartition partition, string mirror, long first, long last);
}
