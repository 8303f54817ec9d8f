using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Finds the offsets up to which topics must be read to get every record that writers have committed.
/// </summary>
internal static class TopicEnds
{
    /// <param name="isAwaited">
    /// Whether a watermark waits for a topic's writers. Such a topic ends at its high watermark, because a
    /// transaction's markers may arrive after its offsets are committed. Other topics end at the last stable offset, so
    /// that open transactions of unrelated producers cause no delay.
    /// </param>
    /// <returns>The end offsets of the topics that exist.</returns>
    public static async Task<Dictionary<TopicPartition, long>> FindAsync(
        ApplicationSetup setup, IEnumerable<string> names, Func<string, bool> isAwaited, CancellationToken cancellation)
    {
        var admin = setup.Client.Admin;
        var topics = await admin.DescribeTopicsAsync([.. names], cancellation: cancellation);
        if (topics.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition)
            is { } rejected)
        {
            throw rejected;
        }

        var ends = new Dictionary<TopicPartition, long>();
        var partitions =
            topics.Values.SelectMany(
                topic =>
                    topic.Value.Partitions.Select(partition => new TopicPartition(topic.Key, partition.Partition)));
        var byIsolation = partitions.GroupBy(
            partition => setup.SourceConsumerOptions.ReadCommitted && !isAwaited(partition.Topic));
        foreach (var group in byIsolation)
        {
            var latest = group.ToDictionary(partition => partition, _ => OffsetSpec.Latest);
            var offsets = await admin.ListOffsetsAsync(latest, readCommitted: group.Key, cancellation);
            foreach (var partition in group)
            {
                ends[partition] = offsets[partition].Offset ?? 0;
            }
        }

        return ends;
    }
}
