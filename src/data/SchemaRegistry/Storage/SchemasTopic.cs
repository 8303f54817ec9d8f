using Milena.Client;
using Milena.Model;

namespace Milena.SchemaRegistry.Storage;

/// <summary>Finds the topic that holds the registry, or creates it.</summary>
internal static class SchemasTopic
{
    /// <returns>
    /// The topic's id, which is empty in clusters that have no such ids; null where there is no topic.
    /// </returns>
    public static async Task<Guid?> FindIdAsync(MilenaClient client, string topic, CancellationToken cancellation) =>
        (await StateTopics.FindAsync(client.Admin, topic, cancellation))?.Id;

    /// <param name="isReplaced">Whether the topic replaces a deleted one.</param>
    /// <exception cref="ClientException">No registry can use the topic as it is.</exception>
    public static async Task RequireUsableAsync(
        MilenaClient client, string topic, bool isReplaced, CancellationToken cancellation)
    {
        var description = await StateTopics.RetryWhileTopicUnknownAsync(
            () => client.Admin.DescribeTopicAsync(topic, cancellation: cancellation), cancellation);
        if (description.Partitions.Count != 1)
        {
            throw new ClientException(
                ErrorCode.InvalidPartitions,
                $"The topic {topic} has {description.Partitions.Count} partitions, and a registry needs the order of a single one.");
        }

        // Retention would delete schemas, and their ids would be reused.
        await StateTopics.RequireCompactedAsync(client.Admin, topic, isReplaced, cancellation);
    }

    /// <summary>Reads the forks that a change must take into account.</summary>
    /// <exception cref="ClientException">A restore of the topic is unfinished.</exception>
    public static async Task<TopicForks> ReadForksForWriteAsync(
        MilenaClient client, string topic, CancellationToken cancellation)
    {
        // A restore adds its fork before it ends, so the history is read last.
        var standby = await client.Admin.DescribeStandbyAsync([topic], brokerId: null, cancellation);
        if (standby.TryGetValue(topic, out var site) && site.Role == SiteRole.Restoring)
        {
            throw new ClientException(ErrorCode.PolicyViolation, site.Explain(topic)!);
        }

        var history = await StateTopics.RetryWhileTopicUnknownAsync(
            async () => (await client.Admin.DescribeLogHistoriesAsync([topic], cancellation))[topic], cancellation);
        return history.Forks;
    }

    /// <summary>Creates the topic, unless another registry has done so meanwhile.</summary>
    /// <exception cref="ClientException">The cluster refuses.</exception>
    public static Task CreateAsync(MilenaClient client, RegistryOptions options, CancellationToken cancellation) =>
        StateTopics.CreateAsync(
            client.Admin, options.Topic, partitions: 1, replicas: null, options.TopicSettings, cancellation);

    /// <summary>The largest record that the topic takes; null where the cluster does not say.</summary>
    public static async Task<int?> FindMaxBytesAsync(MilenaClient client, string topic, CancellationToken cancellation)
    {
        var configs = await StateTopics.RetryWhileTopicUnknownAsync(
            () => client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation), cancellation);
        var value = configs.GetValueOrDefault("max.message.bytes")?.Value;
        return int.TryParse(value, out var bytes) ? bytes : null;
    }
}
