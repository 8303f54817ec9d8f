using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Caches the targets of schedule topics, and rejects other topics, which would deliver a record at once whatever its
/// headers say. Thread-safe.
/// </summary>
internal sealed class ScheduleTargets(ClusterLink cluster)
{
    /// <summary>A topic's target never changes, so an entry is valid until the topic id changes.</summary>
    private readonly ConcurrentDictionary<string, (Guid TopicId, Task<string> Target)> _targetsByTopic = new();

    /// <exception cref="ClientException">The topic is no schedule topic, or the cluster does not respond.</exception>
    public async Task<string> FindAsync(string topic, CancellationToken cancellation)
    {
        if (!cluster.View.Topics.ContainsKey(topic))
        {
            // Check the target first, because a metadata request would auto-create a missing topic as an ordinary one.
            await GetOrRequestTargetAsync(topic, Guid.Empty).WaitAsync(cancellation).ConfigureAwait(false);
        }

        var view = await cluster.GetTopicAsync(topic, cancellation).ConfigureAwait(false);
        return await GetOrRequestTargetAsync(topic, view.Id).WaitAsync(cancellation).ConfigureAwait(false);
    }

    private Task<string> GetOrRequestTargetAsync(string topic, Guid id)
    {
        if (_targetsByTopic.TryGetValue(topic, out var cached)
            && cached.TopicId == id
            && cached.Target is { IsFaulted: false, IsCanceled: false })
        {
            return cached.Target;
        }

        var request = DescribeTargetAsync(topic);
        _targetsByTopic[topic] = (id, request);
        return request;
    }

    private async Task<string> DescribeTargetAsync(string topic)
    {
        var resource = ConfigResource.Topic(topic);
        var configs = await new AdminClient(cluster)
            .DescribeConfigsAsync([resource], [Schedules.TargetSetting], cancellation: cluster.Closing)
            .ConfigureAwait(false);
        var target = configs[resource].GetValueOrDefault(Schedules.TargetSetting)?.Value;
        if (string.IsNullOrEmpty(target))
        {
            throw new ClientException(
                ErrorCode.InvalidTopicException,
                $"The topic '{topic}' is no schedule topic, and would not delay the record. Send it to a topic that was created with "
                    + $"{Schedules.TargetSetting}={topic}.");
        }

        return target;
    }
}
