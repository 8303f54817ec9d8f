using Milena.Client;

namespace Milena.Connect.Runtime;

internal static class HubTopics
{
    /// <summary>Creates a topic of one partition, or corrects its settings if a client has auto-created it.</summary>
    public static async Task PrepareAsync(
        AdminClient admin, string topic, IReadOnlyDictionary<string, string> configs, CancellationToken cancellation)
    {
        if (await StateTopics.FindAsync(admin, topic, cancellation) is null)
        {
            await StateTopics.CreateAsync(admin, topic, partitions: 1, replicas: null, configs, cancellation);
        }

        await CorrectSettingsAsync(admin, topic, configs, cancellation);
    }

    public static async Task CorrectSettingsAsync(
        AdminClient admin, string topic, IReadOnlyDictionary<string, string> configs, CancellationToken cancellation)
    {
        var currentConfigs = await StateTopics.RetryWhileTopicUnknownAsync(
            () => admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation), cancellation);
        foreach (var (name, value) in configs.Where(
            config => currentConfigs.GetValueOrDefault(config.Key)?.Value != config.Value))
        {
            await admin.AlterConfigAsync(ConfigResource.Topic(topic), name, value, cancellation);
        }
    }
}
