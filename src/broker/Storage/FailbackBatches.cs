using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// The last batches that a failback has replayed to this leader. Their producers may have got no response from the
/// other cluster, and then send them again here.
/// </summary>
/// <remarks>
/// Equal records prove nothing, because a producer may send the same ones twice. The original CRC does: it also covers
/// the producer's id, epoch and sequence. The log does not store it, so another leader does not know it.
/// </remarks>
internal sealed class FailbackBatches(LogSegments segments, ProducerStates producers)
{
    /// <summary>Enough for 100 producers with five batches in flight each. It takes 12 KiB.</summary>
    private const int MaxBatches = 500;

    private readonly Queue<(Fingerprint Original, long BaseOffset)> _batches = [];
    private long _lastOffset;
    private int _truncations;

    /// <summary>Remembers an appended batch if it is a replay.</summary>
    /// <param name="sent">The header before the leader has set its epoch.</param>
    public void TrackAppend(in RecordBatchHeader sent, long baseOffset)
    {
        if (FailbackReplay.FindOriginalCrc(sent) is not { } crc)
        {
            return;
        }

        ForgetIfTruncated();
        if (_batches.Count == MaxBatches)
        {
            _batches.Dequeue();
        }

        _batches.Enqueue((new Fingerprint(crc, sent.BatchLength, sent.BaseTimestamp), baseOffset));
        _lastOffset = baseOffset + sent.LastOffsetDelta;
    }

    /// <returns>The base offset of this very batch's replay; null if none is known.</returns>
    public long? FindReplayOffset(in RecordBatchHeader header)
    {
        if (_batches.Count == 0 || FailbackReplay.HasReplayProducer(header) || HasWrittenSince(header.ProducerId))
        {
            return null;
        }

        ForgetIfTruncated();
        var resent = new Fingerprint(header.Crc, header.BatchLength, header.BaseTimestamp);
        foreach (var (original, baseOffset) in _batches)
        {
            if (original == resent)
            {
                return baseOffset;
            }
        }

        return null;
    }

    /// <summary>Once a producer has written after the replay, its sequences decide.</summary>
    private bool HasWrittenSince(long producerId) =>
        producers.Producers.GetValueOrDefault(producerId)?.LastBatch?.LastOffset > _lastOffset;

    private void ForgetIfTruncated()
    {
        var truncations = segments.Truncations;
        if (truncations != _truncations)
        {
            _batches.Clear();
            _truncations = truncations;
        }
    }

    private readonly record struct Fingerprint(uint Crc, int Length, long BaseTimestamp);
}
