using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>Knows the targets of schedule topics. Any other topic would show a record at once, whatever its headers say. Thread-safe.</summary>
internal sealed class ScheduleTargets(ClusterLink cluster)
{
    /// <summary>A topic keeps its target for life, so only a new id needs a new request.</summary>
    private readonly ConcurrentDictionary<string, (Guid TopicId, Task<string> Target)> _known = new();

    /// <exception cref="ClientException">The topic is no schedule topic, or the cluster does not respond.</exception>
    public async Task<(string Target, int Partitions)> FindAsync(string topic, CancellationToken cancellation)
    {
        if (!cluster.View.Topics.ContainsKey(topic))
        {
            // Ask first: looking for the partitions of a missing topic would create it as an ordinary one.
            await Find(topic, Guid.Empty).WaitAsync(cancellation).ConfigureAwait(false);
        }

        var view = await cluster.TopicAsync(topic, cancellation).ConfigureAwait(false);
        return (await Find(topic, view.Id).WaitAsync(cancellation).ConfigureAwait(false), view.Partitions.Length);
    }

    private Task<string> Find(string topic, Guid id) =>
        _known.TryGetValue(topic, out var known) && known.TopicId == id && known.Target is { IsFaulted: false, IsCanceled: false }
            ? known.Target
            : (_known[topic] = (id, RequestAsync(topic))).Item2;

    private async Task<string> RequestAsync(string topic)
    {
        var resource = ConfigResource.Topic(topic);
        var configs = await new AdminClient(cluster).DescribeConfigsAsync([resource], [Schedules.TargetSetting], cancellation: cluster.Closing)
            .ConfigureAwait(false);
        if (configs[resource].GetValueOrDefault(Schedules.TargetSetting)?.Value is not { Length: > 0 } target)
        {
            throw new ClientException(
                ErrorCode.InvalidTopicException,
                $"The topic '{topic}' is no schedule topic, and would not delay the record. Send it to a topic that was created with "
                    + $"{Schedules.TargetSetting}={topic}.");
        }

        return target;
    }
}
