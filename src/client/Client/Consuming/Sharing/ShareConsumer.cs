using Milena.Model;
using Milena.Platform;

namespace Milena.Client;

/// <summary>
/// Reads topics as a member of a share group (KIP-932). Each record goes to one member, regardless of its partition,
/// and is delivered again until it is accepted.
/// </summary>
/// <remarks>
/// Only one caller may read records at a time; all other methods are thread-safe. Reading the next records implicitly
/// accepts the previous ones, unless they were passed to <see cref="Acknowledge"/> or
/// <see cref="ShareConsumerOptions.AcceptsByItself"/> is off. The consumer renews a record's acquisition lock for up
/// to <see cref="ShareConsumerOptions.MaxProcessingTime"/>, and never returns a record whose lock has expired.
/// </remarks>
public sealed class ShareConsumer<TKey, TValue> : IAsyncEnumerable<ConsumedRecord<TKey, TValue>>, IAsyncDisposable
{
    private readonly ShareReader _reader;
    private readonly ShareConsumerOptions _options;
    private readonly FetchedRecordReader<TKey, TValue> _decoder;
    private readonly RecordFunc<ConsumedRecord<TKey, TValue>?> _decodeRecord;
    private readonly RecordsInHand _inHand = new();
    private readonly List<RecordLock> _locksOfLastRead = [];
    private AcquiredRecords? _currentFetch;
    private Task? _serdePreparation;

    /// <summary>What the next call has to throw.</summary>
    private UnreadableRecordException? _deferredError;

    internal ShareConsumer(
        ClusterLink cluster, string group, ShareConsumerOptions options, ISerde<TKey> keys, ISerde<TValue> values)
    {
        _reader = new ShareReader(cluster, group, options);
        _options = options;
        _decoder = new FetchedRecordReader<TKey, TValue>(keys, values);
        _decodeRecord = DecodeIfAcquired;
    }

    /// <summary>The partitions that this consumer reads now. Others may read them too.</summary>
    public IReadOnlyCollection<TopicPartition> Assignment => _reader.Assignment;

    /// <summary>Replaces the subscription with these topics.</summary>
    public void Subscribe(IReadOnlyCollection<string> topics) => _reader.Subscribe(topics);

    /// <summary>The next record.</summary>
    /// <exception cref="UnreadableRecordException">
    /// A record is damaged, or its key or value is not what the serde expects. It goes back to the group, and reading
    /// can continue.
    /// </exception>
    /// <exception cref="ClientException">
    /// The group refuses this consumer. Or a broker cannot serve one partition; the next call then continues with the
    /// others.
    /// </exception>
    public async ValueTask<ConsumedRecord<TKey, TValue>> NextAsync(CancellationToken cancellation = default)
    {
        var count = 0;
        _reader.Pace.BeginRead(isBatch: false);
        try
        {
            var record = await ReadRecordAsync(cancellation).ConfigureAwait(false);
            count = 1;
            return record;
        }
        finally
        {
            _reader.Pace.EndRead(count);
        }
    }

    /// <summary>
    /// All records that are ready, up to <see cref="ShareConsumerOptions.MaxBatchRecords"/>; waits for the first.
    /// </summary>
    /// <inheritdoc cref="NextAsync" path="/exception"/>
    public async ValueTask<IReadOnlyList<ConsumedRecord<TKey, TValue>>> NextBatchAsync(
        CancellationToken cancellation = default)
    {
        var batch = new List<ConsumedRecord<TKey, TValue>>(capacity: 1);
        _reader.Pace.BeginRead(isBatch: true);
        try
        {
            batch.Add(await ReadRecordAsync(cancellation).ConfigureAwait(false));
            AddReadyRecords(batch);
            return batch;
        }
        finally
        {
            _reader.Pace.EndRead(batch.Count);
        }
    }

    /// <summary>
    /// Every record, until <paramref name="cancellationToken"/> is cancelled, which ends the loop with an
    /// <see cref="OperationCanceledException"/>.
    /// </summary>
    public async IAsyncEnumerator<ConsumedRecord<TKey, TValue>> GetAsyncEnumerator(
        CancellationToken cancellationToken = default)
    {
        while (true)
        {
            yield return await NextAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Acknowledges a record. The acknowledgement is sent in the background; <see cref="CommitAsync"/> waits for it.
    /// </summary>
    /// <remarks>If a record arrives again while its handler runs, the first handler to acknowledge decides.</remarks>
    /// <exception cref="InvalidOperationException">The record was already acknowledged.</exception>
    public void Acknowledge(ConsumedRecord<TKey, TValue> record, Acknowledgement how = Acknowledgement.Accept)
    {
        if (!_inHand.TryAcknowledge(record.TopicPartition, record.Offset, (ShareAckType)how))
        {
            throw CreateAlreadyAcknowledgedError(record);
        }
    }

    /// <summary>
    /// Renews a record's acquisition lock for the group's <c>share.record.lock.duration.ms</c>, counted from now.
    /// Only a job that outlasts <see cref="ShareConsumerOptions.MaxProcessingTime"/> needs this.
    /// </summary>
    /// <exception cref="InvalidOperationException">The record was already acknowledged.</exception>
    /// <exception cref="ClientException">
    /// The record has gone to another consumer, or the group allows no renewal.
    /// </exception>
    public async Task RenewAsync(ConsumedRecord<TKey, TValue> record, CancellationToken cancellation = default)
    {
        if (_inHand.Find(record.TopicPartition, record.Offset) is not { } held)
        {
            if (_inHand.MayHaveSeveralHandlers(record.TopicPartition, record.Offset))
            {
                ThrowIfRejected(ErrorCode.InvalidRecordState);
            }

            throw CreateAlreadyAcknowledgedError(record);
        }

        ThrowIfRejected(await held.Owner.RenewAsync(held).WaitAsync(cancellation).ConfigureAwait(false));
    }

    /// <summary>
    /// Completes when the brokers have received all acknowledgements so far. First accepts the returned records, unless
    /// <see cref="ShareConsumerOptions.AcceptsByItself"/> is off.
    /// </summary>
    /// <exception cref="CommitFailedException">
    /// An acknowledgement was lost or refused, and no earlier commit has reported it. Its record may be delivered
    /// again.
    /// </exception>
    public async Task CommitAsync(CancellationToken cancellation = default)
    {
        AcceptDeliveredRecords();
        ThrowIfRejected(await _reader.FlushAsync(cancellation).ConfigureAwait(false));
    }

    /// <summary>Sends the remaining acknowledgements, and releases all other records to the group.</summary>
    /// <remarks>
    /// The records returned last do not count as accepted, because their processing may have failed. To accept them,
    /// read again or commit.
    /// </remarks>
    public ValueTask DisposeAsync() => _reader.DisposeAsync();

    private static InvalidOperationException CreateAlreadyAcknowledgedError(ConsumedRecord<TKey, TValue> record) =>
        new($"The record at offset {record.Offset} of {record.TopicPartition} was already acknowledged. "
            + "Reading again or committing accepts a record, unless ShareConsumerOptions.AcceptsByItself is off.");

    private static void ThrowIfRejected(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            throw new CommitFailedException(
                error,
                $"Some records have gone back to the share group, because this consumer took too long or its connection was lost: {error}.");
        }
    }

    private async ValueTask<ConsumedRecord<TKey, TValue>> ReadRecordAsync(CancellationToken cancellation)
    {
        AcceptDeliveredRecords();
        _locksOfLastRead.ForEach(held => held.Owner.ShortenRenewals(held));
        _locksOfLastRead.Clear();
        await _reader.PrepareFirstRecordsAsync(cancellation).ConfigureAwait(false);
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            if (TryReadNextRecord(out var record))
            {
                return record;
            }

            if (_serdePreparation is { } preparation)
            {
                await preparation.WaitAsync(cancellation).ConfigureAwait(false);
            }
            else
            {
                await _reader.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    private void AddReadyRecords(List<ConsumedRecord<TKey, TValue>> batch)
    {
        try
        {
            while (batch.TryEnsureCapacity(_options.MaxBatchRecords) && TryReadNextRecord(out var record))
            {
                batch.Add(record);
            }
        }
        catch (UnreadableRecordException e)
        {
            // Return the records read so far, and throw in the next call. Throwing now would lose them, because the
            // next call accepts them.
            _deferredError = e;
        }
        catch (Exception e) when (Causes.IsOutOfMemory(e))
        {
            // The batch ends here, and the next call tries the same record again.
        }
    }

    private void AcceptDeliveredRecords()
    {
        if (_options.AcceptsByItself)
        {
            _inHand.AcceptAll();
        }
    }

    private bool TryReadNextRecord(out ConsumedRecord<TKey, TValue> record)
    {
        _serdePreparation = null;
        if (_deferredError is { } unreadable)
        {
            _deferredError = null;
            throw unreadable;
        }

        while (GetOrTakeFetch() is { } current)
        {
            try
            {
                if (current.IsExhausted || !current.Records.TryRead(_decodeRecord, out var read))
                {
                    _currentFetch = null;
                    current.FinishReading();
                }
                else if (_serdePreparation is not null)
                {
                    current.Records.StepBack();
                    break;
                }
                else if (read is not null && TryHandOut(current.TakeCurrent()))
                {
                    record = read;
                    return true;
                }
            }
            catch (UnreadableRecordException e)
            {
                if (e.Code == ErrorCode.CorruptMessage)
                {
                    // The batch may have been damaged in transit. The remaining records return to the group when their
                    // locks expire.
                    _currentFetch = null;
                    current.Drop();
                }
                else
                {
                    var held = current.TakeCurrent();
                    held.Owner.Acknowledge(held, ShareAckType.Release);
                }

                throw;
            }
        }

        record = null!;
        return false;
    }

    private bool TryHandOut(RecordLock held)
    {
        if (!held.Owner.TryHandOut(held))
        {
            return false;
        }

        _inHand.Add(held);
        if (_options is { AcceptsByItself: false, HasMaxProcessingTime: false })
        {
            _locksOfLastRead.Add(held);
        }

        return true;
    }

    private AcquiredRecords? GetOrTakeFetch()
    {
        _currentFetch ??= _reader.Take();
        return _currentFetch;
    }

    /// <returns>Null for a record that is another consumer's, or whose serde is not prepared yet.</returns>
    private ConsumedRecord<TKey, TValue>? DecodeIfAcquired(
        in RecordBatchHeader header, in RecordView record, long offset)
    {
        if (!_currentFetch!.TryAdvanceToAcquired(offset))
        {
            return null;
        }

        var held = _currentFetch.Current;
        var decoded = _decoder.Read(held.Partition.Partition, header, record, offset, out _serdePreparation);
        if (decoded is null)
        {
            return null;
        }

        return decoded with { DeliveryCount = held.DeliveryCount };
    }
}
