using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Refuses a join whose topics are known to keep the same key in different partitions.</summary>
internal static class JoinedPartitioners
{
    /// <param name="topics">The joined topics, which have several partitions.</param>
    /// <param name="repartitionTopics">The application's own topics, which may not exist yet.</param>
    /// <exception cref="StreamsException">The join would miss matches.</exception>
    public static async Task RequireSameAsync(
        MilenaClient client,
        IEnumerable<string> topics,
        IReadOnlySet<string> repartitionTopics,
        CancellationToken cancellation)
    {
        var topicByPartitioning = new Dictionary<KeyPartitioning, string>();
        foreach (var topic in topics)
        {
            var partitioning = repartitionTopics.Contains(topic)
                ? KeyPartitioning.Murmur2
                : (await client.Keys.GetTopicAsync(topic, cancellation)).KeyPartitioning;
            topicByPartitioning[partitioning] = topic;
        }

        if (topicByPartitioning.TryGetValue(KeyPartitioning.Crc32, out var crc32Topic)
            && topicByPartitioning.TryGetValue(KeyPartitioning.Murmur2, out var murmur2Topic))
        {
            throw new StreamsException(
                $"Topics that are joined need the same partitioner, but {crc32Topic} has crc32 and {murmur2Topic} "
                    + $"murmur2. Repartition {crc32Topic}, or copy it to another topic, before the join.");
        }
    }
}
