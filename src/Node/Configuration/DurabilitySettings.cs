namespace Milena.Node.Configuration;

/// <summary>The node's settings for what an acknowledgement promises.</summary>
public static class DurabilitySettings
{
    /// <summary>Whether records are on disk before they are acknowledged, in every topic that does not set <c>flush.messages</c> itself.</summary>
    public const string DurableAcks = "milena.durable-acks";

    private const string FlushMessages = "log.flush.interval.messages";

    internal static IReadOnlyList<string> Keys { get; } = [DurableAcks];

    /// <summary>
    /// Turns <see cref="DurableAcks"/> into the broker's default of <c>flush.messages</c>. All state of the platform lies in topics, so that default
    /// covers it too, and Kafka's tools show where a topic's value comes from.
    /// </summary>
    internal static void ApplyDurableAcks(Dictionary<string, string> own, Dictionary<string, string> kafka)
    {
        if (!NodeConfiguration.Flag(own, DurableAcks, false))
        {
            return;
        }

        if (kafka.TryGetValue(FlushMessages, out var messages) && messages.Trim() != "1")
        {
            throw new StartupException($"{DurableAcks} flushes every record, and {FlushMessages} is {messages}. Remove one of the two settings.");
        }

        kafka[FlushMessages] = "1";
    }
}
