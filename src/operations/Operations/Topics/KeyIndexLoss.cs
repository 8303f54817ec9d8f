using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Topics;

/// <summary>
/// Detects a config change that removes a topic's key index permanently: with several partitions, it cannot be turned
/// on again.
/// </summary>
public static class KeyIndexLoss
{
    /// <returns>A warning if the changes remove the key index permanently; otherwise null.</returns>
    public static async Task<string?> FindAsync(
        AdminClient admin,
        ConfigResource resource,
        IEnumerable<ConfigChange> changes,
        CancellationToken cancellation = default)
    {
        if (resource.Type != ConfigResourceType.Topic || !changes.Any(DisablesKeyIndex))
        {
            return null;
        }

        var settings = await admin.DescribeConfigsAsync(resource, cancellation).ConfigureAwait(false);
        if (settings.GetValueOrDefault(KeyIndexes.Setting)?.Value != "true")
        {
            return null;
        }

        // Skip the warning only if the topic is known to have one partition. The user may lack permission to see that.
        var topics = await admin.DescribeTopicsAsync([resource.Name], cancellation: cancellation).ConfigureAwait(false);
        if (topics.Values.GetValueOrDefault(resource.Name)?.Partitions.Count == 1)
        {
            return null;
        }

        return $"This ends reads and conditional appends by key in '{resource.Name}'. A topic with several partitions cannot get its key index back.";
    }

    private static bool DisablesKeyIndex(ConfigChange change)
    {
        var isReset = change.Value is null;
        var isSetToFalse = bool.TryParse(change.Value, out var isOn) && !isOn;
        return change.Name == KeyIndexes.Setting && (isReset || isSetToFalse);
    }
}
