using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Back;

namespace Milena.Operations.Mirrors.Positions;

/// <summary>Tells transaction markers from lag. An application commits the offset after its last record.</summary>
internal static class TrailingMarkers
{
    /// <summary>A longer distance to the end is taken for lag without reading it.</summary>
    private const int MaxOffsets = 32;

    /// <returns>The partitions that have only markers and aborted records between the position and the end.</returns>
    public static async Task<HashSet<TopicPartition>> FindDrainedPartitionsAsync(
        MilenaClient client,
        IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> positions,
        Dictionary<TopicPartition, LogEnds> ends,
        CancellationToken cancellation)
    {
        var drained = new HashSet<TopicPartition>();
        var nearEnd = positions.Where(position =>
            ends.TryGetValue(position.Key, out var log) && log.End - position.Value.Offset is > 0 and <= MaxOffsets);
        foreach (var topic in nearEnd.GroupBy(position => position.Key.Topic))
        {
            var described = await client.Admin.DescribeTopicsAsync([topic.Key], cancellation: cancellation);
            if (!described.Values.TryGetValue(topic.Key, out var description))
            {
                continue;
            }

            foreach (var (partition, position) in topic.Where(at => at.Key.Partition < description.Partitions.Count))
            {
                var link = new PartitionLink(client, description, partition.Partition, connectionSet: 0);
                if (await HasNoRecordsAsync(link, position.Offset, ends[partition].End, cancellation))
                {
                    drained.Add(partition);
                }
            }
        }

        return drained;
    }

    private static async Task<bool> HasNoRecordsAsync(
        PartitionLink link, long from, long end, CancellationToken cancellation)
    {
        try
        {
            var batches = await link.FetchStableAsync(from, cancellation);
            return batches.TakeWhile(batch => batch.Header.IsControl || batch.IsAborted)
                .Any(batch => batch.Header.NextOffset >= end);
        }
        catch (Exception e) when (e is ClientException || Errors.IsLostConnection(e))
        {
            // What is purged or cannot be read counts as lag, which only keeps an older rewind point.
            return false;
        }
    }
}
