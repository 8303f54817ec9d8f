using Milena.Model;

namespace Milena.Storage;

/// <summary>Finds out from the batches after a bad one whether any of them was acknowledged.</summary>
/// <remarks>If acknowledgements wait for the disk, the bad batch was then synced, and is no unfinished write.</remarks>
internal static class AcknowledgedBatches
{
    /// <summary>The protocol's limit for an idempotent producer, in each partition.</summary>
    private const int MaxBatchesInFlight = 5;

    /// <summary>Reads until it has found a proof, or has reached further damage.</summary>
    public static bool ExistAfter(Segment segment, DamagedRange damage)
    {
        var bounds = new SegmentBounds(segment, segment.Size, long.MaxValue, MayEndEarly: true);
        using var reader = new BatchReader(bounds, epochs: null);
        if (!reader.TryResume(damage.To, damage.ResumePosition, needsBatch: true))
        {
            return false;
        }

        var batchCounts = new Dictionary<(long ProducerId, short Epoch), int>();
        var transactionalProducers = new HashSet<long>();
        while (reader.MoveNext())
        {
            var header = reader.Header;
            if (IsCommitMarker(reader) && transactionalProducers.Contains(header.ProducerId))
            {
                return true;
            }

            if (header.IsControl || !header.HasProducerId || header.BaseSequence < 0)
            {
                continue;
            }

            if (header.IsTransactional)
            {
                transactionalProducers.Add(header.ProducerId);
            }

            var producer = (header.ProducerId, header.ProducerEpoch);
            batchCounts[producer] = batchCounts.GetValueOrDefault(producer) + 1;
            if (batchCounts[producer] > MaxBatchesInFlight)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A producer commits only when all its batches are acknowledged. It can abort at any time.</summary>
    private static bool IsCommitMarker(BatchReader reader) =>
        reader.Header.IsControl
        && EndTransactionMarker.TryRead(reader.Batch, out var marker)
        && marker.Type == ControlRecordType.Commit;
}
