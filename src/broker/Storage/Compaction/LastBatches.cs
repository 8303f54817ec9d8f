using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// The last batch of each active producer. Compaction keeps it, if necessary without its records, because after a crash
/// the producer's sequence and epoch can be read only from it.
/// </summary>
/// <param name="producers">By producer id.</param>
internal sealed class LastBatches(IReadOnlyDictionary<long, LastBatch> producers)
{
    public bool Contains(in RecordBatchHeader header)
    {
        if (!header.HasProducerId || !producers.TryGetValue(header.ProducerId, out var last))
        {
            return false;
        }

        if (last.LastDataOffset is { } lastDataOffset)
        {
            return lastDataOffset == header.LastOffset;
        }

        // The producer has no data batch in its epoch, so only its markers preserve that epoch.
        return header.IsControl && header.ProducerEpoch == last.Epoch;
    }
}

/// <param name="LastDataOffset">Null when the producer has written nothing but markers in its epoch.</param>
internal readonly record struct LastBatch(short Epoch, long? LastDataOffset);
