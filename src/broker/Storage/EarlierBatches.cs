using System.Runtime.CompilerServices;

namespace Milena.Storage;

/// <summary>
/// Reads from the log what a producer snapshot omits: each producer's batches before its last one, which it may still
/// send again.
/// </summary>
/// <remarks>
/// A client has up to five batches in flight. If a broker shuts down cleanly after writing them but before responding,
/// the producer sends them all again to the reopened log. A snapshot holds only the last batch, as in Kafka. The first
/// batch would then be rejected as out of order, which is a fatal error for librdkafka's idempotent producer.
/// </remarks>
internal static class EarlierBatches
{
    /// <summary>
    /// How much of the end of the log is searched. Only headers are read, but they may not be in the page cache.
    /// </summary>
    private const int TailBytes = 1 << 20;

    /// <summary>
    /// Clients stop retrying within this time. It is measured by batch timestamps, so for a producer that writes old
    /// timestamps only the last batch is remembered.
    /// </summary>
    private const long RetryWindowMs = 15 * 60 * 1000;

    /// <param name="producers">The state restored from the snapshot, before later batches are applied.</param>
    /// <param name="offset">The offset of the snapshot.</param>
    [SkipLocalsInit]
    public static void RestoreFromLog(
        ProducerStates producers, IReadOnlyList<Segment> segments, long offset, long nowMs)
    {
        var batchesByProducer = producers.Producers.Values
            .Where(producer => producer.LastBatch is not null && nowMs - producer.LastTimestamp < RetryWindowMs)
            .ToDictionary(producer => producer.ProducerId, _ => new Queue<ProducerBatch>());
        if (batchesByProducer.Count == 0)
        {
            return;
        }

        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        foreach (var (segment, position) in FindTailSegments(segments, offset, TailBytes))
        {
            var scanner = new BatchScanner(segment.File, position, segment.Size, buffer);
            while (scanner.MoveNext() && scanner.Header.BaseOffset < offset)
            {
                ref readonly var header = ref scanner.Header;
                if (header.IsControl
                    || producers.IsFromAnotherCluster(header)
                    || !batchesByProducer.TryGetValue(header.ProducerId, out var batches))
                {
                    continue;
                }

                var producer = producers.Producers[header.ProducerId];
                if (header.ProducerEpoch != producer.Epoch || header.LastOffset >= producer.LastBatch!.Value.LastOffset)
                {
                    continue;
                }

                if (batches.Count == ProducerState.RememberedBatches - 1)
                {
                    batches.Dequeue();
                }

                batches.Enqueue(
                    new ProducerBatch(
                        header.LastSequence, header.LastOffset, header.LastOffsetDelta, header.MaxTimestamp));
            }
        }
        foreach (var (producerId, batches) in batchesByProducer)
        {
            producers.Producers[producerId].PrependBatches(batches);
        }
    }

    /// <summary>
    /// The segments that hold the last bytes below the offset, in log order, each with the position at which to start
    /// reading.
    /// </summary>
    public static List<(Segment Segment, int Position)> FindTailSegments(
        IReadOnlyList<Segment> segments, long offset, int tailBytes)
    {
        var tail = new List<(Segment, int)>();
        var remainingBytes = tailBytes;
        for (var i = segments.Count - 1; i >= 0 && remainingBytes > 0; i--)
        {
            var segment = segments[i];
            if (segment.BaseOffset >= offset)
            {
                continue;
            }

            var endsBelowOffset = i < segments.Count - 1 && segments[i + 1].BaseOffset <= offset;
            var end = endsBelowOffset ? segment.Size : segment.Offsets.Floor(offset).Position;
            var position = segment.Offsets.FloorPosition(end - remainingBytes);
            tail.Insert(0, (segment, position));
            remainingBytes -= end - position;
        }
        return tail;
    }
}
