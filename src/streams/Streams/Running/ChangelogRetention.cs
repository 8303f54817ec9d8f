using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Disables broker retention for the changelogs of windows, sessions and joins. Brokers delete by wall-clock time, so
/// they could delete entries that a store still needs.
/// </summary>
/// <remarks><see cref="ProcessedRecords"/> deletes their records instead, by stream time.</remarks>
internal static partial class ChangelogRetention
{
    private static readonly KeyValuePair<string, string>[] UnlimitedRetention =
        [new("retention.ms", "-1"), new("retention.bytes", "-1")];

    /// <summary>The settings of a store's changelog topic. If a name occurs twice, the later value applies.</summary>
    public static IEnumerable<KeyValuePair<string, string>> GetTopicSettings(StoreDefinition store)
    {
        if (store.Retention is null)
        {
            return [new("cleanup.policy", "compact"), .. store.TopicSettings];
        }

        return
        [
            new("cleanup.policy", "compact,delete"),
            new("message.timestamp.type", "CreateTime"),
            .. UnlimitedRetention,
            .. store.TopicSettings,
        ];
    }

    /// <summary>Removes retention limits, such as Kafka Streams gives its topics. A rejection is logged.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public static async Task RemoveLimitsAsync(
        ApplicationSetup setup, IReadOnlyCollection<string> existing, CancellationToken cancellation)
    {
        var stores = setup.Topology.Stores.Values.Where(
            store => store.IsPurged && existing.Contains(setup.Names.GetChangelogTopic(store.Name)))
            .ToDictionary(store => ConfigResource.Topic(setup.Names.GetChangelogTopic(store.Name)));
        if (stores.Count == 0)
        {
            return;
        }

        var described = await setup.Client.Admin.DescribeConfigsAsync(stores.Keys, cancellation: cancellation);
        var changes = new Dictionary<ConfigResource, IReadOnlyCollection<ConfigChange>>();
        foreach (var (topic, settings) in described.Values)
        {
            // A limit that the application has set for the store stays.
            var topicChanges = UnlimitedRetention
                .Where(setting => !stores[topic].TopicSettings.ContainsKey(setting.Key))
                .Where(setting => settings.GetValueOrDefault(setting.Key)?.Value != setting.Value)
                .Select(setting => ConfigChange.Set(setting.Key, setting.Value))
                .ToList();
            if (topicChanges.Count > 0)
            {
                changes[topic] = topicChanges;
            }
        }

        var errors = described.Errors.ToList();
        if (changes.Count > 0)
        {
            var altered = await setup.Client.Admin.AlterConfigsAsync(changes, cancellation: cancellation);
            errors.AddRange(altered.Errors);
        }

        foreach (var (topic, error) in errors)
        {
            if (error.IsRetriable)
            {
                throw error;
            }

            NotLifted(setup.Logger, topic.Name, error.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Brokers may delete open windows from the topic {Topic}, unless its retention.ms is set to -1: {Reason}")]
    private static partial void NotLifted(ILogger logger, string topic, string reason);
}
