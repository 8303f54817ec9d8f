using Milena.Client;
using Milena.Model;

namespace Milena.SchemaRegistry.Storage;

/// <summary>Finds the topic that holds the registry, or creates it.</summary>
internal static class SchemasTopic
{
    private const int MaxReplicas = 3;

    /// <returns>The topic's id, which is empty in clusters that have no such ids; null where there is no topic.</returns>
    public static async Task<Guid?> FindAsync(MilenaClient client, string topic, CancellationToken cancellation)
    {
        try
        {
            return (await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation)).Id;
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    /// <param name="isReplaced">
    /// Whether the topic replaces a deleted one. A client may then have auto-created it with the default cleanup policy, so the policy is
    /// corrected instead of refused.
    /// </param>
    /// <exception cref="ClientException">No registry can use the topic as it is.</exception>
    public static async Task RequireUsableAsync(MilenaClient client, string topic, bool isReplaced, CancellationToken cancellation)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation);
        if (found.Partitions.Count != 1)
        {
            throw new ClientException(
                ErrorCode.InvalidPartitions,
                $"The topic {topic} has {found.Partitions.Count} partitions, and a registry needs the order of a single one.");
        }

        var configs = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        if (configs.GetValueOrDefault("cleanup.policy")?.Value is not { } policy || policy == "compact")
        {
            return;
        }

        if (isReplaced)
        {
            await client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", "compact", cancellation);
        }
        else
        {
            // Retention would delete schemas, and their ids would be reused.
            throw new ClientException(
                ErrorCode.InvalidConfig, $"The topic {topic} has the cleanup.policy '{policy}', which loses schemas. Set it to 'compact'.");
        }
    }

    /// <summary>Creates the topic, unless another registry has done so meanwhile.</summary>
    /// <exception cref="ClientException">The cluster refuses.</exception>
    public static async Task CreateAsync(MilenaClient client, string topic, CancellationToken cancellation)
    {
        try
        {
            var brokers = await client.Admin.DescribeClusterAsync(cancellation: cancellation);
            var configs = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
            await client.Admin.CreateTopicAsync(topic, partitions: 1, Math.Min(MaxReplicas, brokers.Brokers.Count), configs, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another registry has created it.
        }
    }

    /// <summary>The largest record that the topic takes; null where the cluster does not say.</summary>
    public static async Task<int?> FindMaxBytesAsync(MilenaClient client, string topic, CancellationToken cancellation) =>
        (await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation))
            .GetValueOrDefault("max.message.bytes")?.Value is { } value
            && int.TryParse(value, out var bytes)
            ? bytes
            : null;
}
