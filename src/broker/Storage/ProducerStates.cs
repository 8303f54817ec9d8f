using Milena.Model;

namespace Milena.Storage;

/// <summary>The source of a batch, which decides the checks that it must pass.</summary>
public enum AppendOrigin
{
    Client,

    /// <summary>Markers and coordinators' own records: epochs are checked, sequences are not.</summary>
    Coordinator,

    /// <summary>Checked by the leader already.</summary>
    Replication,
}

/// <summary>The state of one producer in a partition; -1 in fields without a value.</summary>
/// <param name="TransactionFirstOffset">The first offset of the producer's open transaction.</param>
public readonly record struct ProducerDescription(
    long ProducerId,
    short Epoch,
    int LastSequence,
    long LastTimestamp,
    int CoordinatorEpoch,
    long TransactionFirstOffset);

/// <summary>A transaction that a marker ended.</summary>
internal readonly record struct CompletedTransaction(long ProducerId, long FirstOffset, long LastOffset, bool Aborted);

/// <summary>
/// All producers of one partition: sequences, duplicates, open transactions (KIP-98). No I/O. There is one writer;
/// other threads may call only the read methods that take the lock.
/// </summary>
/// <remarks>
/// As in Kafka 4, an unknown producer may start with any sequence: UNKNOWN_PRODUCER_ID is never returned.
/// </remarks>
internal sealed class ProducerStates
{
    /// <summary>
    /// How long a producer is kept after its last append, whatever its timestamps. Expiration uses record timestamps,
    /// which may be old, as in a replay, but an active producer must still be fenced and deduplicated. Kafka keeps such
    /// a producer until its next expiration check, which is at most this far away.
    /// </summary>
    private static readonly TimeSpan MinIdleToExpire = TimeSpan.FromMinutes(10);

    private readonly Dictionary<long, ProducerState> _producers = [];
    private readonly Lock _lock = new();

    // Transactions by first offset. The value is the marker's offset, or long.MaxValue while the transaction is open.
    private readonly SortedDictionary<long, long> _ongoingTransactions = [];
    private readonly SortedDictionary<long, long> _unreplicatedTransactions = [];

    public int Count => _producers.Count;
    public IReadOnlyDictionary<long, ProducerState> Producers => _producers;

    /// <summary>This state includes all batches below this offset.</summary>
    public long EndOffset { get; set; }

    /// <inheritdoc cref="LogSettings.OwnFromEpoch"/>
    public int OwnFromEpoch { get; set; }

    /// <summary>
    /// First offset of the earliest transaction that is open, or whose marker is not yet below the high watermark.
    /// </summary>
    public long? FirstUnstableOffset
    {
        get
        {
            var ongoing = _ongoingTransactions.Count > 0 ? _ongoingTransactions.First().Key : long.MaxValue;
            var unreplicated = _unreplicatedTransactions.Count > 0
                ? _unreplicatedTransactions.First().Key
                : long.MaxValue;
            var first = Math.Min(ongoing, unreplicated);
            return first < long.MaxValue ? first : null;
        }
    }

    /// <param name="entry">As for <see cref="Log.Append"/>.</param>
    /// <param name="duplicate">
    /// The batch as it was first appended, when the response is <see cref="ErrorCode.DuplicateSequenceNumber"/>.
    /// </param>
    public ErrorCode ValidateBatch(
        in RecordBatchHeader header, AppendOrigin origin, in EndTransactionMarker? marker, long entry,
        out ProducerBatch duplicate, out string? message)
    {
        duplicate = default;
        message = null;
        if (origin == AppendOrigin.Replication || !_producers.TryGetValue(header.ProducerId, out var producer))
        {
            return ErrorCode.None;
        }

        if (origin == AppendOrigin.Client && producer.TryFindDuplicate(header, out duplicate))
        {
            return ErrorCode.DuplicateSequenceNumber;
        }

        if (header.ProducerEpoch < producer.Epoch)
        {
            message = $"Producer {header.ProducerId} sent epoch {header.ProducerEpoch}, which epoch {producer.Epoch} has replaced.";
            return ErrorCode.InvalidProducerEpoch;
        }

        if (marker is { } endMarker)
        {
            return ValidateMarker(producer, header, endMarker, entry, out message);
        }

        return ValidateDataBatch(producer, header, origin, entry, out message);
    }

    private static ErrorCode ValidateMarker(
        ProducerState producer,
        in RecordBatchHeader header,
        in EndTransactionMarker marker,
        long entry,
        out string? message)
    {
        if (entry == Log.EarlierEpoch && producer.InTransaction && header.ProducerEpoch == producer.Epoch)
        {
            message =
                $"The marker of producer {header.ProducerId} with epoch {header.ProducerEpoch} comes after its transaction, and another is open.";
            return ErrorCode.InvalidProducerEpoch;
        }

        if (marker.CoordinatorEpoch < producer.CoordinatorEpoch)
        {
            message = $"Coordinator epoch {marker.CoordinatorEpoch} for producer {header.ProducerId} is older than {producer.CoordinatorEpoch}.";
            return ErrorCode.TransactionCoordinatorFenced;
        }

        message = null;
        return ErrorCode.None;
    }

    private static ErrorCode ValidateDataBatch(
        ProducerState producer, in RecordBatchHeader header, AppendOrigin origin, long entry, out string? message)
    {
        if (origin == AppendOrigin.Client && !IsInSequence(producer, header))
        {
            message =
                $"Producer {header.ProducerId} sent sequence {header.BaseSequence} at epoch {header.ProducerEpoch}, which does not follow "
                    + $"{producer.LastBatch?.LastSequence ?? RecordBatchHeader.None} at epoch {producer.Epoch}.";
            return ErrorCode.OutOfOrderSequenceNumber;
        }

        var beginsTransaction = header.IsTransactional && !producer.InTransaction;
        var hasMarkerSinceVerification = entry != Log.AnyTransaction && entry != producer.LastMarkerOffset;
        if (beginsTransaction && hasMarkerSinceVerification)
        {
            message = $"The transaction of producer {header.ProducerId} with epoch {header.ProducerEpoch} has ended in this partition.";
            return ErrorCode.InvalidTxnState;
        }

        if (producer.InTransaction && !header.IsTransactional)
        {
            message = $"Expected a transactional write from producer {header.ProducerId}.";
            return ErrorCode.InvalidTxnState;
        }

        message = null;
        return ErrorCode.None;
    }

    /// <summary>Updates the state for an appended batch.</summary>
    /// <param name="appendedAt"><inheritdoc cref="ProducerState.AppendedAt"/></param>
    public CompletedTransaction? Apply(
        in RecordBatchHeader header, in EndTransactionMarker? marker, TimeSpan? appendedAt = null)
    {
        EndOffset = header.NextOffset;
        if (!header.HasProducerId)
        {
            return null;
        }

        if (header.IsControl && marker is null)
        {
            return null;
        }

        lock (_lock)
        {
            if (IsFromAnotherCluster(header))
            {
                return TrackForeignBatch(header, marker);
            }

            return TrackBatch(header, marker, appendedAt);
        }
    }

    public bool IsFromAnotherCluster(in RecordBatchHeader header) =>
        OwnFromEpoch > 0 && header.LeaderEpoch < OwnFromEpoch;

    /// <summary>The last batch of each producer, which the cleaner must keep.</summary>
    public Dictionary<long, LastBatch> LastBatches()
    {
        lock (_lock)
        {
            return _producers.ToDictionary(
                producer => producer.Key,
                producer => new LastBatch(producer.Value.Epoch, producer.Value.LastBatch?.LastOffset));
        }
    }

    public (bool IsOpen, long Entry) TransactionOf(long producerId, short epoch)
    {
        lock (_lock)
        {
            if (!_producers.TryGetValue(producerId, out var producer))
            {
                return (IsOpen: false, Entry: RecordBatchHeader.None);
            }

            var isOpen = producer.InTransaction && producer.Epoch == epoch;
            return (isOpen, producer.LastMarkerOffset);
        }
    }

    public IReadOnlyList<ProducerDescription> Describe()
    {
        lock (_lock)
        {
            return [.. _producers.Values.Select(DescribeProducer)];
        }
    }

    private static ProducerDescription DescribeProducer(ProducerState producer) => new(
        producer.ProducerId,
        producer.Epoch,
        producer.LastBatch?.LastSequence ?? RecordBatchHeader.None,
        producer.LastTimestamp,
        producer.CoordinatorEpoch,
        producer.TransactionFirstOffset);

    private CompletedTransaction? TrackBatch(
        in RecordBatchHeader header, in EndTransactionMarker? marker, TimeSpan? appendedAt = null)
    {
        if (!_producers.TryGetValue(header.ProducerId, out var producer))
        {
            producer = new ProducerState(header.ProducerId);
            _producers.Add(header.ProducerId, producer);
        }
        producer.SetEpoch(header.ProducerEpoch);
        producer.LastTimestamp = header.MaxTimestamp;
        producer.AppendedAt = appendedAt;
        if (marker is { } endMarker)
        {
            return CompleteTransaction(producer, endMarker, header.BaseOffset);
        }

        producer.Add(
            new ProducerBatch(header.LastSequence, header.LastOffset, header.LastOffsetDelta, header.MaxTimestamp));
        if (header.IsTransactional && !producer.InTransaction)
        {
            producer.TransactionFirstOffset = header.BaseOffset;
            _ongoingTransactions[header.BaseOffset] = long.MaxValue;
        }
        return null;
    }

    /// <summary>
    /// Keeps another cluster's producer only while its transaction is open. A producer of this cluster may get the same
    /// id later, and must not be checked against the other's sequences, epoch or coordinator epoch.
    /// </summary>
    private CompletedTransaction? TrackForeignBatch(in RecordBatchHeader header, in EndTransactionMarker? marker)
    {
        CompletedTransaction? completed = null;
        if (header.IsTransactional || marker is not null)
        {
            completed = TrackBatch(header, marker);
        }

        if (_producers.TryGetValue(header.ProducerId, out var producer) && !producer.InTransaction)
        {
            _producers.Remove(header.ProducerId);
        }

        return completed;
    }

    /// <summary>
    /// The last stable offset after <paramref name="completed"/> ended: no other transaction was open below it.
    /// </summary>
    public long LastStableOffset(in CompletedTransaction completed)
    {
        var offsetAfterMarker = completed.LastOffset + 1;
        if (_ongoingTransactions.Count == 0)
        {
            return offsetAfterMarker;
        }

        return Math.Min(_ongoingTransactions.First().Key, offsetAfterMarker);
    }

    /// <summary>
    /// Forgets transactions that ended below <paramref name="highWatermark"/>: they no longer limit the last stable
    /// offset.
    /// </summary>
    public void OnHighWatermark(long highWatermark) => RemoveTransactionsEndedBelow(highWatermark);

    /// <summary>
    /// Forgets transactions that ended below the log start offset, because their records are deleted.
    /// </summary>
    public void OnLogStart(long logStartOffset) => RemoveTransactionsEndedBelow(logStartOffset);

    /// <summary>Forgets producers that were silent for the expiration time and have no open transaction.</summary>
    /// <param name="monotonicNow">
    /// By the clock of <see cref="ProducerState.AppendedAt"/>; not needed while a log is loaded.
    /// </param>
    public void Expire(long nowMs, long expirationMs, TimeSpan? monotonicNow = null)
    {
        var minIdle = TimeSpan.FromMilliseconds(Math.Min(expirationMs, MinIdleToExpire.TotalMilliseconds));
        List<long>? expired = null;
        foreach (var producer in _producers.Values)
        {
            var hasAppendedRecently = monotonicNow is { } now
                && producer.AppendedAt is { } appendedAt
                && now - appendedAt < minIdle;
            if (hasAppendedRecently || producer.InTransaction)
            {
                continue;
            }

            if (nowMs - producer.LastTimestamp >= expirationMs)
            {
                expired ??= [];
                expired.Add(producer.ProducerId);
            }
        }
        if (expired is null)
        {
            return;
        }

        lock (_lock)
        {
            foreach (var producerId in expired)
            {
                _producers.Remove(producerId);
            }
        }
    }

    public void Clear(long endOffset)
    {
        lock (_lock)
        {
            _producers.Clear();
        }

        _ongoingTransactions.Clear();
        _unreplicatedTransactions.Clear();
        EndOffset = endOffset;
    }

    public void Restore(IEnumerable<ProducerState> producers, long endOffset)
    {
        Clear(endOffset);
        lock (_lock)
        {
            foreach (var producer in producers)
            {
                _producers[producer.ProducerId] = producer;
                if (producer.InTransaction)
                {
                    _ongoingTransactions[producer.TransactionFirstOffset] = long.MaxValue;
                }
            }
        }
    }

    private void RemoveTransactionsEndedBelow(long offset)
    {
        while (_unreplicatedTransactions.Count > 0)
        {
            var (firstOffset, markerOffset) = _unreplicatedTransactions.First();
            if (markerOffset >= offset)
            {
                return;
            }

            _unreplicatedTransactions.Remove(firstOffset);
        }
    }

    private static bool IsInSequence(ProducerState producer, in RecordBatchHeader header)
    {
        if (header.ProducerEpoch != producer.Epoch)
        {
            return header.BaseSequence == 0 || producer.Epoch == RecordBatchHeader.None;
        }

        var lastSequence = producer.LastBatch?.LastSequence ?? RecordBatchHeader.None;
        var wrapsAround = header.BaseSequence == 0 && lastSequence == int.MaxValue;
        return header.BaseSequence == lastSequence + 1L || wrapsAround;
    }

    private CompletedTransaction? CompleteTransaction(
        ProducerState producer, in EndTransactionMarker marker, long offset)
    {
        producer.CoordinatorEpoch = marker.CoordinatorEpoch;
        producer.LastMarkerOffset = offset;
        if (!producer.InTransaction)
        {
            return null;
        }

        var firstOffset = producer.TransactionFirstOffset;
        producer.TransactionFirstOffset = RecordBatchHeader.None;
        _ongoingTransactions.Remove(firstOffset);
        _unreplicatedTransactions[firstOffset] = offset;
        return new CompletedTransaction(
            producer.ProducerId, firstOffset, offset, marker.Type == ControlRecordType.Abort);
    }
}
