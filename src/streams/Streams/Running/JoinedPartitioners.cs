using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Refuses a join whose topics may keep the same key in different partitions.</summary>
/// <remarks>Milena and Java write an ordinary topic by murmur2, so it does not fit a crc32 topic.</remarks>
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

        if (topicByPartitioning.Remove(KeyPartitioning.Crc32, out var crc32Topic) && topicByPartitioning.Count > 0)
        {
            var otherTopic = topicByPartitioning.Values.First();
            throw new StreamsException(
                $"Topics that are joined need the same partitioner, but {crc32Topic} has crc32 and {otherTopic} does "
                    + $"not. Repartition {crc32Topic}, or copy it to another topic, before the join. Do the same with "
                    + $"{otherTopic} if librdkafka's default partitioner writes it.");
        }
    }
}
