using System.Text;
using Header = System.Collections.Generic.KeyValuePair<string, byte[]?>;

namespace Milena.Model;

/// <summary>The rule for Milena's headers when a record moves to another topic. All other headers are kept.</summary>
/// <remarks>
/// A retry or dead-letter topic only stores a record, so its headers still describe it in its first topic. A delivery
/// or a resend writes a new record, which must not claim the earlier write. Mirrors and backups copy logs, and change
/// nothing.
/// </remarks>
internal static class ForwardedHeaders
{
    /// <summary>
    /// <c>TOPIC/ID</c>, which all copies of an outbox's record share. It counts only in the topic that it names,
    /// because stream processors copy a record's headers to all its results.
    /// </summary>
    public const string OutboxId = "outbox.id";

    public const string RetryPrefix = "retry.";
    public const string DeadLetterPrefix = "dead-letter.";

    private static readonly string[] RetryNames =
    [
        RetryPrefix + "topic", RetryPrefix + "partition", RetryPrefix + "offset", RetryPrefix + "group",
        RetryPrefix + "error", RetryPrefix + "timestamp", RetryPrefix + "tombstone",
    ];

    /// <summary>The headers that enter and leave a retry topic. Those of a retry describe only one stay.</summary>
    public static List<Header> SelectForRetry(IEnumerable<Header> headers) =>
        [.. headers.Where(header => !RetryNames.Contains(header.Key))];

    /// <summary>A dead letter keeps all headers. Its context follows them, so the last of a name counts.</summary>
    public static List<Header> AppendContext(IEnumerable<Header> headers, IEnumerable<Header> context) =>
        [.. headers, .. context];

    /// <summary>
    /// The headers of a dead letter that returns to its topic. It keeps its outbox id, so that inboxes that have
    /// handled it skip it.
    /// </summary>
    public static List<Header> SelectForResend(IEnumerable<Header> headers) =>
        [.. headers.Where(header => !IdentifiesWrite(header.Key))];

    /// <summary>The headers with which a schedule enters its target.</summary>
    public static List<Header> SelectForDelivery(IEnumerable<Header> headers, string scheduleTopic, string target)
    {
        List<Header> delivered = [];
        foreach (var header in headers.Where(header => !IdentifiesWrite(header.Key) && !ControlsDelivery(header.Key)))
        {
            if (FindOutboxId(header, scheduleTopic) is { } id)
            {
                delivered.Add(new(OutboxId, Encoding.UTF8.GetBytes(target + id[scheduleTopic.Length..])));
                continue;
            }

            // A record of the target that was scheduled to come again is no copy.
            if (FindOutboxId(header, target) is null)
            {
                delivered.Add(header);
            }
        }

        return delivered;
    }

    public static byte[] CreateOutboxId(string topic) => Encoding.UTF8.GetBytes($"{topic}/{Guid.NewGuid():N}");

    /// <returns>Null unless an outbox has sent the record to this topic, or to a schedule topic of it.</returns>
    public static string? FindOutboxId(IEnumerable<Header> headers, string topic) =>
        FindOutboxId(headers.LastOrDefault(header => header.Key == OutboxId), topic);

    private static string? FindOutboxId(Header header, string topic)
    {
        if (header is not { Key: OutboxId, Value: { } bytes })
        {
            return null;
        }

        var id = Encoding.UTF8.GetString(bytes);
        return id.StartsWith($"{topic}/", StringComparison.Ordinal) ? id : null;
    }

    private static bool IdentifiesWrite(string name) => name is KeyIndexes.AppendIdHeader or Schedules.SentHeader;

    private static bool ControlsDelivery(string name) =>
        name is Schedules.AtHeader or Schedules.AfterHeader or Schedules.KeyHeader or Schedules.OwnerHeader;
}
