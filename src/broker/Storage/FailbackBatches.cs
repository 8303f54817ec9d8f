using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// The last batches that a failback has replayed to this leader. Their producers may have got no response from the
/// other cluster, and then send them again here.
/// </summary>
/// <remarks>
/// A resent batch must pass two checks. The log must hold its very bytes, apart from the producer: any writer can claim
/// a CRC, and CRCs collide. It must also have the original CRC, which covers the producer's id, epoch and sequence: a
/// producer may send equal records twice. The log does not store that CRC, so another leader does not know it.
/// </remarks>
internal sealed class FailbackBatches(LogSegments segments, ProducerStates producers, LogReader reader)
{
    /// <summary>Enough for 100 producers with five batches in flight each. It takes 12 KiB.</summary>
    private const int MaxBatches = 500;

    private readonly Queue<(Fingerprint Original, long BaseOffset)> _batches = [];

    /// <summary>The sequence that follows each batch that was recognized as resent.</summary>
    private readonly HashSet<ProducerSequence> _sequencesAfterResends = [];
    private long _lastOffset;
    private int _truncations;

    /// <summary>Remembers an appended batch if it is a replay.</summary>
    public void TrackAppend(in RecordBatchHeader stored, uint originalCrc)
    {
        if (originalCrc == FailbackReplay.NoCrc || !FailbackReplay.HasReplayProducer(stored) || stored.IsTransactional)
        {
            return;
        }

        ForgetIfTruncated();
        if (_batches.Count == MaxBatches)
        {
            _batches.Dequeue();
        }

        _batches.Enqueue((new Fingerprint(originalCrc, stored.BatchLength, stored.BaseTimestamp), stored.BaseOffset));
        _lastOffset = stored.LastOffset;
    }

    /// <summary>Whether a batch can be appended without <see cref="FindReplayOffset"/>. Reads no file.</summary>
    public bool IsSurelyNew(in RecordBatchHeader header) => FindOffsetByFingerprint(header) is null;

    /// <returns>The base offset of this very batch's replay; null if none is known.</returns>
    /// <exception cref="LogIOException">The log cannot be read.</exception>
    public long? FindReplayOffset(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (FindOffsetByFingerprint(header) is not { } offset)
        {
            return null;
        }

        if (!IsStoredAt(offset, header, batch))
        {
            return null;
        }

        _sequencesAfterResends.Add(ProducerSequence.After(header));
        return offset;
    }

    /// <summary>
    /// Whether a batch is its producer's first after a resent one. The log does not know the resent batch's sequence.
    /// </summary>
    public bool FollowsResend(in RecordBatchHeader header)
    {
        ForgetIfTruncated();
        var sequence = new ProducerSequence(header.ProducerId, header.ProducerEpoch, header.BaseSequence);
        return _sequencesAfterResends.Contains(sequence) && !HasWrittenSince(header.ProducerId);
    }

    private bool IsStoredAt(long offset, in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        using var slice = reader.Read(offset, offset + 1, maxBytes: 0, atLeastOneBatch: true, out _);
        var stored = slice?.ToArray() ?? [];
        if (RecordBatchHeader.TryRead(stored, out var replay) != ErrorCode.None || replay.BaseOffset != offset)
        {
            return false;
        }

        RecordBatchHeader.SetProducer(stored, header.ProducerId, header.ProducerEpoch, header.BaseSequence);
        return stored.AsSpan(RecordBatchHeader.AttributesAt).SequenceEqual(batch[RecordBatchHeader.AttributesAt..]);
    }

    private long? FindOffsetByFingerprint(in RecordBatchHeader header)
    {
        if (_batches.Count == 0 || FailbackReplay.HasReplayProducer(header))
        {
            return null;
        }

        // The response to a resend can be lost too.
        if (HasWrittenSince(header.ProducerId) && !_sequencesAfterResends.Contains(ProducerSequence.After(header)))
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
            _sequencesAfterResends.Clear();
            _truncations = truncations;
        }
    }

    private readonly record struct Fingerprint(uint Crc, int Length, long BaseTimestamp);

    private readonly record struct ProducerSequence(long ProducerId, short Epoch, int Sequence)
    {
        public static ProducerSequence After(in RecordBatchHeader header) =>
            new(header.ProducerId, header.ProducerEpoch, RecordBatchHeader.AddSequence(header.LastSequence, 1));
    }
}
