using System.Collections.ObjectModel;
using Milena.Model;

namespace Milena.Client;

/// <summary>Finds, creates and checks the topics in which services keep their state.</summary>
internal static class StateTopics
{
    public const string ServiceTopic = "milena.service.topic";

    private const int MaxReplicas = 3;
    private const string Policy = "cleanup.policy";
    private const string Compact = "compact";

    public static IReadOnlyDictionary<string, string> Compacted { get; } = new Dictionary<string, string>
    {
        [Policy] = Compact,
    };

    /// <returns>Null if there is no such topic.</returns>
    public static async Task<TopicDescription?> FindAsync(
        AdminClient admin, string topic, CancellationToken cancellation)
    {
        try
        {
            return await admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    /// <summary>Creates a topic, unless another node has done so meanwhile.</summary>
    /// <param name="replicas">Null for three, or as many as there are brokers until more join.</param>
    public static async Task CreateAsync(
        AdminClient admin,
        string topic,
        int partitions,
        int? replicas,
        IReadOnlyDictionary<string, string>? configs,
        CancellationToken cancellation)
    {
        if (replicas is null)
        {
            var cluster = await admin.DescribeClusterAsync(cancellation: cancellation).ConfigureAwait(false);
            replicas = Math.Min(MaxReplicas, cluster.Brokers.Count);
            if (replicas < MaxReplicas)
            {
                var growing = new Dictionary<string, string>(configs ?? ReadOnlyDictionary<string, string>.Empty)
                {
                    [ServiceTopic] = "true",
                };
                try
                {
                    await CreateAsync(admin, topic, partitions, replicas, growing, cancellation).ConfigureAwait(false);
                    return;
                }
                catch (ClientException e) when (e.Code == ErrorCode.InvalidConfig)
                {
                    // Kafka does not know the setting. If another setting is at fault, the next request fails too.
                }
            }
        }

        try
        {
            await admin.CreateTopicAsync(topic, partitions, replicas, configs, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node was faster.
        }
    }

    /// <param name="isReplacement">
    /// Whether the topic replaces a deleted one. A client may then have auto-created it with the default cleanup
    /// policy, so the policy is corrected instead of being reported as an error.
    /// </param>
    /// <exception cref="ClientException">Retention would delete the topic's records.</exception>
    public static async Task RequireCompactedAsync(
        AdminClient admin, string topic, bool isReplacement, CancellationToken cancellation)
    {
        var configs = await RetryWhileTopicUnknownAsync(
            () => admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation), cancellation)
            .ConfigureAwait(false);
        var policy = configs.GetValueOrDefault(Policy)?.Value;
        if (policy is null or Compact)
        {
            return;
        }

        if (!isReplacement)
        {
            throw new ClientException(
                ErrorCode.InvalidConfig,
                $"The topic {topic} has the {Policy} '{policy}', which loses records with time. Set it to '{Compact}'.");
        }

        await admin.AlterConfigAsync(ConfigResource.Topic(topic), Policy, Compact, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Retries a request that fails with an unknown topic, because brokers learn of a new topic at different times.
    /// </summary>
    /// <exception cref="ClientException">The topic is still unknown after some seconds.</exception>
    public static async Task<T> RetryWhileTopicUnknownAsync<T>(Func<Task<T>> ask, CancellationToken cancellation)
    {
        const int maxTries = 30;
        for (var tries = 1; ; tries++)
        {
            try
            {
                return await ask().ConfigureAwait(false);
            }
            catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition && tries < maxTries)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation).ConfigureAwait(false);
            }
        }
    }

    public static ClientException CreateNotPropagatedError(string topic) =>
        new(ErrorCode.UnknownTopicOrPartition, $"Not all brokers know the topic {topic} yet.");
}
