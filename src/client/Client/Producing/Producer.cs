using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Model;

namespace Milena.Client;

/// <summary>Collects records into batches and sends them. Thread-safe.</summary>
public sealed partial class Producer : IAsyncDisposable
{
    private const int MaxIdempotentInFlight = 5;

    private readonly ClusterLink _cluster;
    private readonly ProducerOptions _options;
    private readonly ConcurrentDictionary<string, TopicAccumulator> _accumulators = new();
    private readonly MemoryBudget _memory;
    private readonly Sender _sender;
    private readonly TransactionalId? _transactions;
    private readonly ScheduleTargets _scheduleTargets;
    private volatile bool _isDisposed;

    /// <summary>Most records have the previous record's topic, so its name is compared before it is hashed.</summary>
    private volatile TopicAccumulator? _lastAccumulator;

    internal Producer(ClusterLink cluster, ProducerOptions options)
    {
        _cluster = cluster;
        _options = options;
        _scheduleTargets = new ScheduleTargets(cluster);
        if (_options.Idempotent && _options.Acks != -1)
        {
            throw new ArgumentException(
                $"An idempotent producer needs acks -1, not {_options.Acks}: set {nameof(ProducerOptions.Idempotent)} to false for other acks.");
        }

        if (_options.Idempotent && _options.MaxInFlight > MaxIdempotentInFlight)
        {
            throw new ArgumentException(
                $"Brokers recognise the last {MaxIdempotentInFlight} batches of an idempotent producer when they are sent again: "
                    + $"{nameof(ProducerOptions.MaxInFlight)} may be no more than that, and is {_options.MaxInFlight}.");
        }

        if (_options is { TransactionalId: { } id })
        {
            if (!_options.Idempotent || id.Length == 0)
            {
                throw new ArgumentException(
                    $"A {nameof(ProducerOptions.TransactionalId)} is not empty, and needs {nameof(ProducerOptions.Idempotent)}.");
            }

            _transactions = new TransactionalId(cluster, id, _options.TransactionTimeout);
        }

        _memory = new MemoryBudget(_options.BufferBytes, cluster.Options.Memory?.Open("The producer"));
        _sender = new Sender(cluster, options, _memory, _transactions);
    }

    /// <summary>
    /// Begins a transaction. Read-committed consumers see either all records that are sent in it, or none.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The producer has no <see cref="ProducerOptions.TransactionalId"/>, or its last transaction is still open.
    /// </exception>
    /// <exception cref="ClientException">
    /// The cluster has no transactions, does not respond, or another producer has taken over the transactional id.
    /// </exception>
    public Task<Transaction> BeginTransactionAsync(CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_transactions is null)
        {
            throw new InvalidOperationException(
                $"This producer has no transactions: give it a {nameof(ProducerOptions.TransactionalId)} in its options.");
        }

        return _transactions.BeginAsync(this, cancellation);
    }

    /// <summary>
    /// Sends one record. The records of a partition are written in the order of the calls, whether or not a call waits
    /// for those before it.
    /// </summary>
    /// <param name="headers">Not to be changed until the record is acknowledged.</param>
    /// <param name="partition">
    /// Null: chosen by <see cref="ProducerOptions.Partitioner"/>. A partition that the topic does not have yet is
    /// waited for, up to <see cref="ProducerOptions.UnknownPartitionTimeout"/>.
    /// </param>
    /// <param name="timestamp">The record's timestamp, from 1970 on; null for the current time.</param>
    /// <param name="cancellation">Cancels the wait. A record that is already in a batch is still sent.</param>
    /// <returns>Completes when the record is acknowledged.</returns>
    /// <exception cref="ClientException">
    /// The cluster refused the record, or did not respond within <see cref="ProducerOptions.DeliveryTimeout"/>.
    /// </exception>
    public ValueTask<RecordPosition> SendAsync(
        string topic,
        byte[]? key,
        byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        SendAsync(topic,
            new OutgoingRecord(
                key, key is not null, value, value is not null, headers, partition, ResolveTimestampMs(timestamp),
                isPosted: false),
            cancellation);

    /// <summary>
    /// Sends one record without waiting for its acknowledgement. Use it to send many records in a row, and call
    /// <see cref="FlushAsync"/> to learn whether any failed.
    /// </summary>
    /// <returns>
    /// Completes when the buffer has space for the record. Awaiting it slows the caller down to the speed of the
    /// cluster.
    /// </returns>
    /// <inheritdoc cref="SendAsync(string, byte[], byte[], IReadOnlyList{KeyValuePair{string, byte[]}}, int?,
    /// DateTimeOffset?, CancellationToken)"
    ///     path="/param"/>
    public ValueTask PostAsync(
        string topic,
        byte[]? key,
        byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default) =>
        PostAsync(topic,
            new OutgoingRecord(
                key, key is not null, value, value is not null, headers, partition, ResolveTimestampMs(timestamp),
                isPosted: true),
            cancellation);

    /// <summary>
    /// Returns the partition count of a topic. A missing topic is waited for, and created if the brokers auto-create
    /// topics.
    /// </summary>
    /// <exception cref="ClientException">
    /// There is no such topic, or no broker, within <see cref="ClientOptions.CallTimeout"/>.
    /// </exception>
    public async Task<int> CountPartitionsAsync(string topic, CancellationToken cancellation = default) =>
        (await _cluster.GetTopicAsync(topic, cancellation).ConfigureAwait(false)).Partitions.Length;

    /// <summary>
    /// Sends all buffered records immediately. Completes when every record sent before this call is acknowledged or
    /// has failed.
    /// </summary>
    /// <exception cref="ClientException">
    /// A record of
    /// <see cref="PostAsync(string, byte[], byte[], IReadOnlyList{KeyValuePair{string, byte[]}}, int?, DateTimeOffset?, CancellationToken)"/>
    /// has failed since the last flush.
    /// </exception>
    public async Task FlushAsync(CancellationToken cancellation = default)
    {
        await WaitForPendingRecordsAsync(cancellation).ConfigureAwait(false);
        if (_sender.Completer.TakePostFailure() is { } failure)
        {
            throw new ClientException(failure.Code, failure.Message, failure);
        }
    }

    /// <summary>One attempt of a <see cref="RecordForwarder"/>.</summary>
    internal ValueTask<RecordPosition> ForwardAsync(
        ForwardedRecord record,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        bool isTraced,
        CancellationToken cancellation)
    {
        var outgoing = new OutgoingRecord(
            record.Key, record.Key is not null, record.Value, record.Value is not null, headers, record.Partition,
            ResolveTimestampMs(record.Timestamp), isPosted: false);
        return isTraced
            ? SendAsync(record.Topic, outgoing, cancellation)
            : SendUntraced(record.Topic, outgoing, cancellation);
    }

    /// <inheritdoc cref="BatchCompleter.HasFailedToPost"/>
    internal bool HasFailedToPost(string topic) => _sender.Completer.HasFailedToPost(topic);

    /// <inheritdoc cref="BatchCompleter.TakeAcknowledgedEndOffset"/>
    internal long TakeAcknowledgedEndOffset(TopicPartition partition) =>
        _sender.Completer.TakeAcknowledgedEndOffset(partition);

    /// <summary>
    /// Like <see cref="FlushAsync"/>, but does not throw for failed records. The caller detects failures through its
    /// transaction or with <see cref="HasFailedToPost"/>.
    /// </summary>
    internal async Task FlushIgnoringFailuresAsync(CancellationToken cancellation)
    {
        await WaitForPendingRecordsAsync(cancellation).ConfigureAwait(false);
        _ = _sender.Completer.TakePostFailure();
    }

    /// <summary>Fails all records of a transaction that are not written yet.</summary>
    internal async Task DropAllAsync(CancellationToken cancellation)
    {
        // Drop the buffered records first: other records may be waiting for their memory, which would stay in use for
        // minutes if the cluster does not respond.
        _sender.Completer.FailWaiting(Queues, BatchCompleter.CreateTransactionEndedError());
        foreach (var accumulator in _accumulators.Values)
        {
            await accumulator.WhenAppendedAsync(cancellation).ConfigureAwait(false);
        }

        _sender.Completer.FailWaiting(Queues, BatchCompleter.CreateTransactionEndedError());
        await FlushIgnoringFailuresAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Makes all partitions restart their sequences with the epoch of the next transaction.</summary>
    internal void EndSequences()
    {
        foreach (var queue in Queues)
        {
            queue.EndSequences();
        }
    }

    /// <summary>
    /// Aborts an open transaction, flushes, and closes the producer. Failures of posted records are logged.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            try
            {
                if (_transactions?.OpenTransaction is { } transaction)
                {
                    await transaction.DisposeAsync().ConfigureAwait(false);
                }

                await FlushAsync().ConfigureAwait(false);
            }
            catch (ClientException e)
            {
                _sender.Completer.LogLost(e);
            }

            await _sender.DisposeAsync().ConfigureAwait(false);
            _transactions?.Dispose();
        }
    }

    /// <summary>Sends one record, and serializes its key and value without allocating an array for each.</summary>
    /// <param name="keys">Writes the key.</param>
    /// <param name="values">Writes the value.</param>
    /// <inheritdoc cref="SendAsync(string, byte[], byte[], IReadOnlyList{KeyValuePair{string, byte[]}}, int?, DateTimeOffset?, CancellationToken)"/>
    public ValueTask<RecordPosition> SendAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default)
    {
        if (PrepareSerdes(topic, key, value, keys, values, headers, cancellation) is { } preparing)
        {
            var activity = StartSendActivity(topic, ref headers);
            var record = SerializeWhenPreparedAsync(
                preparing, topic, key, value, keys, values, headers, partition, ResolveTimestampMs(timestamp),
                isPosted: false);
            return TrackSendActivity(
                activity,
                new ValueTask<RecordPosition>(AppendAndWaitAsync(GetAccumulatorForSend(topic), record, cancellation)));
        }

        using var bytes = SerializedRecord.Serialize(topic, key, value, keys, values, ref headers);
        return SendAsync(
            topic, bytes.AsOutgoing(headers, partition, ResolveTimestampMs(timestamp), isPosted: false), cancellation);
    }

    /// <param name="keys">Writes the key.</param>
    /// <param name="values">Writes the value.</param>
    /// <inheritdoc cref="PostAsync(string, byte[], byte[], IReadOnlyList{KeyValuePair{string, byte[]}}, int?, DateTimeOffset?, CancellationToken)"/>
    public ValueTask PostAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        int? partition = null,
        DateTimeOffset? timestamp = null,
        CancellationToken cancellation = default)
    {
        if (PrepareSerdes(topic, key, value, keys, values, headers, cancellation) is { } preparing)
        {
            if (ClientTelemetry.IsTracing)
            {
                headers = ClientTelemetry.WithTrace(headers);
            }

            var record = SerializeWhenPreparedAsync(
                preparing, topic, key, value, keys, values, headers, partition, ResolveTimestampMs(timestamp),
                isPosted: true);
            return new ValueTask(GetAccumulatorForSend(topic).AppendAsync(record, cancellation));
        }

        using var bytes = SerializedRecord.Serialize(topic, key, value, keys, values, ref headers);
        return PostAsync(
            topic, bytes.AsOutgoing(headers, partition, ResolveTimestampMs(timestamp), isPosted: true), cancellation);
    }

    /// <returns>Null if the record can be serialized immediately, which is the common case.</returns>
    private static Task? PrepareSerdes<TKey, TValue>(
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
        CancellationToken cancellation)
    {
        Task? keyPreparation = null;
        if (keys is IRecordSerde<TKey>)
        {
            keyPreparation = Preparation.StartForWrite(
                key, keys, new RecordPart(topic, isKey: true, headers), cancellation);
        }

        Task? valuePreparation = null;
        if (values is IRecordSerde<TValue>)
        {
            valuePreparation = Preparation.StartForWrite(
                value, values, new RecordPart(topic, isKey: false, headers), cancellation);
        }

        return Preparation.Combine(keyPreparation, valuePreparation);
    }

    private async Task<OwnedRecord> SerializeWhenPreparedAsync<TKey, TValue>(
        Task preparing,
        string topic,
        TKey? key,
        TValue? value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers,
        int? partition,
        long timestampMs,
        bool isPosted)
    {
        await preparing.ConfigureAwait(false);
        return SerializeRecord(headers);

        OwnedRecord SerializeRecord(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
        {
            using var bytes = SerializedRecord.Serialize(topic, key, value, keys, values, ref headers);
            var record = bytes.AsOutgoing(headers, partition, timestampMs, isPosted);
            ThrowIfTooLarge(record);
            return record.ToOwned();
        }
    }

    private ValueTask<RecordPosition> SendAsync(string topic, in OutgoingRecord record, CancellationToken cancellation)
    {
        if (ClientTelemetry.IsTracing)
        {
            return SendTraced(topic, record, cancellation);
        }

        return SendUntraced(topic, record, cancellation);
    }

    private ValueTask<RecordPosition> SendTraced(string topic, in OutgoingRecord record, CancellationToken cancellation)
    {
        var headers = record.Headers;
        var activity = StartSendActivity(topic, ref headers);
        ValueTask<RecordPosition> sending;
        try
        {
            sending = SendUntraced(topic, record.WithHeaders(headers), cancellation);
        }
        catch
        {
            activity?.Dispose();
            throw;
        }

        return TrackSendActivity(activity, sending);
    }

    /// <summary>Starts an activity if tracing is on, and adds the trace context to the record's headers.</summary>
    private static Activity? StartSendActivity(string topic, ref IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        if (!ClientTelemetry.IsTracing)
        {
            return null;
        }

        var activity = ClientTelemetry.StartSending(topic);
        headers = ClientTelemetry.WithTrace(headers);
        return activity;
    }

    private static ValueTask<RecordPosition> TrackSendActivity(Activity? activity, ValueTask<RecordPosition> sending)
    {
        if (activity is null)
        {
            return sending;
        }

        // Restore the caller's activity, so that its following code does not run inside the send activity.
        Activity.Current = activity.Parent;
        return EndActivityWhenSentAsync(activity, sending);
    }

    private static async ValueTask<RecordPosition> EndActivityWhenSentAsync(
        Activity activity, ValueTask<RecordPosition> sending)
    {
        try
        {
            var position = await sending.ConfigureAwait(false);
            activity.SetTag("messaging.destination.partition.id", position.Partition)
                .SetTag("messaging.kafka.offset", position.Offset);
            return position;
        }
        catch (ClientException e)
        {
            activity.SetStatus(ActivityStatusCode.Error, e.Message).SetTag("error.type", e.Code.ToString());
            throw;
        }
        finally
        {
            activity.Dispose();
        }
    }

    private ValueTask<RecordPosition> SendUntraced(
        string topic, in OutgoingRecord record, CancellationToken cancellation)
    {
        var accumulator = GetAccumulatorForSend(topic, record);
        if (!accumulator.TryAppend(record, out var appended))
        {
            return new ValueTask<RecordPosition>(
                AppendAndWaitAsync(accumulator, Task.FromResult(record.ToOwned()), cancellation));
        }

        var written = new ValueTask<RecordPosition>(appended.Batch, appended.Index);
        if (!cancellation.CanBeCanceled)
        {
            return written;
        }

        return new ValueTask<RecordPosition>(written.AsTask().WaitAsync(cancellation));
    }

    private ValueTask PostAsync(string topic, in OutgoingRecord record, CancellationToken cancellation)
    {
        var accumulator = GetAccumulatorForSend(topic, record);
        var traced = ClientTelemetry.IsTracing ? record.WithHeaders(ClientTelemetry.WithTrace(record.Headers)) : record;
        if (accumulator.TryAppend(traced, out _))
        {
            return ValueTask.CompletedTask;
        }

        return new ValueTask(accumulator.AppendAsync(traced.ToOwned(), cancellation));
    }

    private static async Task<RecordPosition> AppendAndWaitAsync(
        TopicAccumulator accumulator, Task<OwnedRecord> record, CancellationToken cancellation)
    {
        var appended = await accumulator.AppendAsync(record, cancellation).ConfigureAwait(false);
        return await new ValueTask<RecordPosition>(appended.Batch, appended.Index)
            .AsTask()
            .WaitAsync(cancellation)
            .ConfigureAwait(false);
    }

    private TopicAccumulator GetAccumulatorForSend(string topic, in OutgoingRecord record)
    {
        ThrowIfTooLarge(record);
        return GetAccumulatorForSend(topic);
    }

    private TopicAccumulator GetAccumulatorForSend(string topic)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _transactions?.EnlistWrite();
        if (_lastAccumulator is { } last && last.Topic == topic)
        {
            return last;
        }

        var accumulator = _accumulators.GetOrAdd(topic,
            static (topic, producer) =>
                new TopicAccumulator(topic, producer._cluster, producer._options, producer._memory, producer._sender),
            this);
        _lastAccumulator = accumulator;
        return accumulator;
    }

    private IEnumerable<PartitionQueue> Queues => _accumulators.Values.SelectMany(accumulator => accumulator.Queues);

    /// <summary>Completes when each record before this call is acknowledged or has failed.</summary>
    private async Task WaitForPendingRecordsAsync(CancellationToken cancellation)
    {
        _sender.BeginFlush();
        try
        {
            foreach (var accumulator in _accumulators.Values)
            {
                await accumulator.WhenAppendedAsync(cancellation).ConfigureAwait(false);
            }

            foreach (var batch in Queues.SelectMany(queue => queue.GetIncompleteBatches()).ToList())
            {
                await batch.Written.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            _sender.EndFlush();
        }
    }

    private void ThrowIfTooLarge(in OutgoingRecord record)
    {
        if (record.Bytes + RecordBatchHeader.Size > _options.MaxRequestBytes)
        {
            throw new ClientException(ErrorCode.MessageTooLarge,
                $"The record has {record.Bytes} bytes, "
                    + $"and a request may have {_options.MaxRequestBytes} ({nameof(ProducerOptions.MaxRequestBytes)}).");
        }
    }

    private long ResolveTimestampMs(DateTimeOffset? timestamp) =>
        RecordTimestamps.ToMilliseconds(timestamp ?? _cluster.Options.Time.GetUtcNow());
}
