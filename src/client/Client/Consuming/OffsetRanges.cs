using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Client;

/// <summary>Reads a fixed range of a partition, without a group.</summary>
internal static class OffsetRanges
{
    /// <summary>Reads the committed records that the log still has, and waits for transactions in the range.</summary>
    /// <param name="end">Exclusive, and not beyond the log's end.</param>
    public static async IAsyncEnumerable<ConsumedRecord<byte[], byte[]>> ReadCommittedAsync(
        this MilenaClient client,
        TopicPartition partition,
        long start,
        long end,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var options = new ConsumerOptions { ReadCommitted = true, OffsetReset = OffsetReset.Earliest };
        var consumer = client.CreateConsumer<byte[], byte[]>(options: options);
        await using var disposal = ((IAsyncDisposable)consumer).ConfigureAwait(false);
        var logStarts = await consumer.BeginningOffsetsAsync([partition], cancellation).ConfigureAwait(false);
        var position = Math.Max(start, logStarts[partition]);
        consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = position });
        while (position < end)
        {
            var records = await consumer.PollAsync(cancellation).ConfigureAwait(false);
            foreach (var record in records.Where(record => record.Offset < end))
            {
                yield return record;
            }

            position = consumer.Position(partition) ?? position;
        }
    }
}
