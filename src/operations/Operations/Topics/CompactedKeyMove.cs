using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Topics;

/// <summary>
/// Detects that added partitions would move the keys of a compacted topic. Compaction works within a partition, so it
/// never removes the values that such keys leave behind.
/// </summary>
public static class CompactedKeyMove
{
    private const string Policy = "cleanup.policy";

    /// <param name="changes">The changes of the topic's settings that come with the new partitions.</param>
    /// <returns>A warning if the topic has records, and is or becomes compacted; otherwise null.</returns>
    public static async Task<string?> FindAsync(
        AdminClient admin, string topic, IEnumerable<ConfigChange> changes, CancellationToken cancellation = default)
    {
        var becomesCompacted = changes.Any(change => change.Name == Policy && Compacts(change.Value));
        if (!becomesCompacted && !await MayBeCompactedAsync(admin, topic, cancellation).ConfigureAwait(false))
        {
            return null;
        }

        var starts = await admin.ListOffsetsAsync(topic, OffsetSpec.Earliest, cancellation: cancellation)
            .ConfigureAwait(false);
        var ends = await admin.ListOffsetsAsync(topic, OffsetSpec.Latest, cancellation: cancellation)
            .ConfigureAwait(false);
        if (starts.All(start => start.Value.Offset == ends[start.Key].Offset))
        {
            return null;
        }

        return $"Keys of '{topic}' move to other partitions, and compaction never removes their old values. "
            + "A key can then have two current values, and a producer's tombstone deletes only one.";
    }

    private static async Task<bool> MayBeCompactedAsync(AdminClient admin, string topic, CancellationToken cancellation)
    {
        try
        {
            var settings =
                await admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation).ConfigureAwait(false);
            return Compacts(settings.GetValueOrDefault(Policy)?.Value);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // The user may add partitions, but not see the settings.
            return true;
        }
    }

    private static bool Compacts(string? policy) => policy?.Contains("compact", StringComparison.Ordinal) == true;
}
