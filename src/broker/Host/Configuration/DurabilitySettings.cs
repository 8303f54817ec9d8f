using Milena.Model;
using Milena.Replication;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Host.Configuration;

/// <summary>
/// The node's settings for what an acknowledgement promises, and for finding and repairing damaged records.
/// </summary>
public static class DurabilitySettings
{
    /// <summary>
    /// Whether records are on disk before they are acknowledged, in every topic that does not set <c>flush.messages</c>
    /// itself.
    /// </summary>
    public const string DurableAcks = "milena.durable-acks";

    public const string ScrubBytesPerSecond = "milena.scrub.bytes-per-second";
    public const string ScrubIntervalMs = "milena.scrub.interval-ms";

    /// <summary>
    /// The partitions, as <c>topic-0</c>, that go on without damaged records which no replica can give.
    /// </summary>
    public const string AcceptLoss = "milena.repair.accept-loss";

    private const string FlushMessages = "log.flush.interval.messages";

    internal static IReadOnlyList<string> Keys { get; } =
        [DurableAcks, ScrubBytesPerSecond, ScrubIntervalMs, AcceptLoss];

    internal static RepairSettings ReadRepair(Dictionary<string, string> own)
    {
        var defaults = ScrubSettings.Default;
        var bytesPerSecond = own.Number(ScrubBytesPerSecond, defaults.BytesPerSecond, 0, long.MaxValue);
        var intervalMs = own.Number(ScrubIntervalMs, (long)defaults.Interval.TotalMilliseconds, 1, int.MaxValue);
        var scrub = new ScrubSettings(bytesPerSecond, TimeSpan.FromMilliseconds(intervalMs));
        var lossAcceptedFor = SettingDefinition.SplitList(own.GetValueOrDefault(AcceptLoss) ?? "")
            .Select(ParsePartition);
        return new RepairSettings(scrub, lossAcceptedFor.ToHashSet());
    }

    /// <summary>
    /// Turns <see cref="DurableAcks"/> into the broker's default of <c>flush.messages</c>. All state of the platform
    /// lies in topics, so that default covers it too, and Kafka's tools show where a topic's value comes from.
    /// </summary>
    internal static void ApplyDurableAcks(Dictionary<string, string> own, Dictionary<string, string> kafka)
    {
        if (!own.Flag(DurableAcks, false))
        {
            return;
        }

        if (kafka.TryGetValue(FlushMessages, out var messages) && messages.Trim() != "1")
        {
            throw new StartupException(
                $"{DurableAcks} flushes every record, and {FlushMessages} is {messages}. Remove one of the two settings.");
        }

        kafka[FlushMessages] = "1";
    }

    private static TopicPartition ParsePartition(string name)
    {
        if (!TopicPartition.TryParse(name, out var partition))
        {
            throw new StartupException(
                $"'{name}' is no value for {AcceptLoss}: it takes partitions such as orders-0, with commas in between.");
        }

        return partition;
    }
}
