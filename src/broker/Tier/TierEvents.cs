using Microsoft.Extensions.Logging;
using Milena.Model;

namespace Milena.Tier;

/// <summary>The log messages of tiered storage.</summary>
internal static partial class TierEvents
{
    [LoggerMessage(
        1, LogLevel.Warning, "{Name} cannot be read from the tiered storage; tried again whenever it is asked for")]
    public static partial void NotRead(ILogger logger, string name, Exception error);

    [LoggerMessage(2, LogLevel.Debug, "{Partition}: offsets {Start} to {End} are copied to the tiered storage")]
    public static partial void Copied(ILogger logger, TopicPartition partition, long start, long end);

    [LoggerMessage(3, LogLevel.Information, "{Partition}: offsets {Start} to {End} are deleted in the tiered storage")]
    public static partial void Expired(ILogger logger, TopicPartition partition, long start, long end);

    [LoggerMessage(4, LogLevel.Warning, "The tiered storage cannot be used: {Reason}. "
        + "Segments stay on this node's disks until they are copied, and consumers of records that are only there wait; tried again every second")]
    public static partial void StoreFails(ILogger logger, string reason);

    [LoggerMessage(5, LogLevel.Information, "The tiered storage can be used again")]
    public static partial void StoreWorks(ILogger logger);
}
