using System.Collections.Concurrent;
using Milena.Metrics;

namespace Milena.Replication;

/// <summary>
/// What clients have written to the partitions of a topic that this broker leads, and read from them, since it started.
/// </summary>
public sealed class TopicTraffic
{
    public Count RecordsIn { get; } = new();
    public Count BytesIn { get; } = new();
    public Count BytesOut { get; } = new();

    /// <summary>Attempts to write to a partition.</summary>
    public Count Produces { get; } = new();
    public Count FailedProduces { get; } = new();

    /// <summary>Attempts to read from a partition.</summary>
    public Count Fetches { get; } = new();
    public Count FailedFetches { get; } = new();

    /// <summary>The bytes that followers have fetched from this broker.</summary>
    public Count BytesToFollowers { get; } = new();

    /// <summary>The bytes that this broker has fetched as a follower.</summary>
    public Count BytesFromLeaders { get; } = new();
}

/// <summary>The traffic per topic and in total. Deleting a topic does not reduce the total.</summary>
public sealed class BrokerTraffic
{
    private readonly ConcurrentDictionary<string, TopicTraffic> _topics = new(StringComparer.Ordinal);

    public TopicTraffic All { get; } = new();

    public IEnumerable<KeyValuePair<string, TopicTraffic>> Topics => _topics;

    /// <summary>Counts one attempt to write to a partition.</summary>
    /// <param name="isDone">Whether the write succeeded.</param>
    /// <param name="bytes">The size of the batch as it was received.</param>
    /// <param name="topic">Null for an unknown topic.</param>
    public void Produced(string? topic, bool isDone, int records, int bytes)
    {
        CountProduce(All);
        if (topic is not null)
        {
            CountProduce(GetOrCreateTraffic(topic));
        }

        void CountProduce(TopicTraffic traffic)
        {
            traffic.Produces.Add(1);
            if (isDone)
            {
                traffic.RecordsIn.Add(records);
                traffic.BytesIn.Add(bytes);
            }
            else
            {
                traffic.FailedProduces.Add(1);
            }
        }
    }

    /// <summary>Counts one attempt to read from a partition.</summary>
    /// <param name="isDone">Whether the read succeeded.</param>
    public void Fetched(string? topic, bool isDone, long bytes)
    {
        CountFetch(All);
        if (topic is not null)
        {
            CountFetch(GetOrCreateTraffic(topic));
        }

        void CountFetch(TopicTraffic traffic)
        {
            traffic.Fetches.Add(1);
            if (isDone)
            {
                traffic.BytesOut.Add(bytes);
            }
            else
            {
                traffic.FailedFetches.Add(1);
            }
        }
    }

    public void SentToFollower(string topic, long bytes)
    {
        All.BytesToFollowers.Add(bytes);
        GetOrCreateTraffic(topic).BytesToFollowers.Add(bytes);
    }

    public void CountReplicated(string topic, long bytes)
    {
        All.BytesFromLeaders.Add(bytes);
        GetOrCreateTraffic(topic).BytesFromLeaders.Add(bytes);
    }

    /// <summary>Forgets topics that are deleted, so that the table does not grow for ever.</summary>
    public void RemoveDeletedTopics(Func<string, bool> exists)
    {
        foreach (var name in _topics.Keys.Where(name => !exists(name)))
        {
            _topics.TryRemove(name, out _);
        }
    }

    private TopicTraffic GetOrCreateTraffic(string topic) => _topics.GetOrAdd(topic, static _ => new TopicTraffic());
}
