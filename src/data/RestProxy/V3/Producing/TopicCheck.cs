using BitFaster.Caching.Lru;
using Milena.Model;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// Caches which topics exist, so that a request for a missing topic does not wait until its client gives up.
/// Thread-safe.
/// </summary>
internal sealed class TopicCheck
{
    private const int MaxKnownTopics = 10_000;

    private readonly ConcurrentLru<string, bool> _knownTopics = new(MaxKnownTopics);

    /// <exception cref="ClientException">The cluster responds with an error other than "unknown topic".</exception>
    public async ValueTask<bool> ExistsAsync(
        AdminClient admin, Producer producer, string topic, CancellationToken cancellation)
    {
        if (_knownTopics.TryGet(topic, out _) && TopicCreation.IsKnown(producer, topic))
        {
            return true;
        }

        var descriptions = await admin.DescribeTopicsAsync([topic], cancellation: cancellation);
        if (descriptions.Errors.TryGetValue(topic, out var error))
        {
            if (error.Code != ErrorCode.UnknownTopicOrPartition)
            {
                throw error;
            }

            return false;
        }

        _knownTopics.AddOrUpdate(topic, true);
        return true;
    }
}
