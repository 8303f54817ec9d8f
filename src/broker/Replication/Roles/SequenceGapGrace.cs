using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The grace period after a leader has taken over or rejected a batch, in which a gap in a producer's sequence is no
/// error yet.
/// </summary>
/// <remarks>
/// The batch after the gap may have been in flight behind a rejected one. It gets NOT_LEADER_OR_FOLLOWER, and
/// librdkafka sends both again in order. On OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would take a new producer epoch
/// and resend all batches in flight, and the log could no longer recognise duplicates.
/// </remarks>
internal sealed class SequenceGapGrace(ReplicaHost host)
{
    /// <summary>How long after a rejected batch the producer's following batches may still arrive.</summary>
    private const long DurationMs = 5000;

    private long _endMs = long.MinValue;

    private bool IsActive => host.NowMs < _endMs;

    public void Start() => _endMs = host.NowMs + DurationMs;

    /// <summary>
    /// Whether the log's error is a sequence gap within the grace period, or at a leader that may have been replaced.
    /// Its successor may have the missing batches.
    /// </summary>
    public bool Covers(ErrorCode error) =>
        error == ErrorCode.OutOfOrderSequenceNumber && (IsActive || !host.Contact.IsRecent);

    /// <summary>
    /// Whether the batch is within the grace period and has a gap that the log cannot see. The log accepts any first
    /// sequence from an unknown producer, so it would store the second batch before the first.
    /// </summary>
    public bool CoversUnknownProducer(ReadOnlySpan<byte> batch, Log log) =>
        IsActive
        && RecordBatchHeader.TryRead(batch, out var header) == ErrorCode.None
        && header is { HasProducerId: true, BaseSequence: > 0 }
        && !log.KnowsProducer(header.ProducerId);
}
