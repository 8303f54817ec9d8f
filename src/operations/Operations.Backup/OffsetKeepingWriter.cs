using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using Milena.Protocol;

namespace Milena.Operations.Backup;

/// <summary>Writes records into a partition, each at the offset that it has in the backup.</summary>
/// <remarks>
/// Each batch starts at the end offset of the previous batch and spans any unused offsets, like a compacted batch. The
/// leader rejects a batch that starts elsewhere, so a concurrent writer fails the restore instead of shifting offsets.
/// Methods throw <see cref="ClientException"/>.
/// </remarks>
/// <param name="end">The current end offset of the partition in the cluster.</param>
/// <param name="maxBatchBytes">The size of a batch before compression. A larger record gets a batch of its own.</param>
internal sealed class OffsetKeepingWriter(MilenaClient client, TopicPartition partition, long end, int maxBatchBytes)
    : IDisposable
{
    /// <summary>
    /// Limits the offset span of a batch with records, because share groups keep state for each offset in it. Longer
    /// runs of unused offsets are written as empty batches.
    /// </summary>
    private const int MaxOffsetsPerBatch = 1 << 16;

    /// <summary>An upper bound for the lengths and deltas of one record or header.</summary>
    private const int OverheadBytes = 32;

    /// <summary>Equal to the producer's default delivery timeout.</summary>
    private static readonly TimeSpan RetryTimeout = new ProducerOptions().DeliveryTimeout;

    private readonly ClusterLink _cluster = client.Cluster;
    private RecordBatchBuilder? _batch;
    private long? _lastTimestampMs;

    /// <summary>The offset after the last one that was sent, or added to the batch.</summary>
    private long _nextOffset = end;

    /// <summary>
    /// The producer id and epoch, which let the leader deduplicate retries, and the offset that has sequence 0.
    /// </summary>
    private (long Id, short Epoch, long FirstOffset)? _producer;

    /// <summary>Whether a key index rejects the keys that it would not find. Set it if the source had none.</summary>
    public bool ChecksKeys { get; init; }

    /// <summary>Advances the log start offset, unless the partition already ends after that offset.</summary>
    public async Task StartAtAsync(long offset, CancellationToken cancellation)
    {
        // An interrupted restore may have skipped to the offset without moving the start.
        if (offset > 0 && offset >= _nextOffset)
        {
            await SkipToAsync(offset, RecordBatchHeader.None, cancellation).ConfigureAwait(false);
            await SendWithRetriesAsync(new RestoreRecordsRequest { LogStartOffset = offset }, cancellation)
                .ConfigureAwait(false);
            // The leader may drop the producer's state with the deleted batches, and would then expect sequence 0.
            // Continue with a new producer id.
            _producer = null;
        }
    }

    public async ValueTask AddAsync(ConsumedRecord<byte[], byte[]> record, CancellationToken cancellation)
    {
        _lastTimestampMs = record.Timestamp.ToUnixTimeMilliseconds();
        var bytes = new RawRecord(record).Bytes + (OverheadBytes * (record.Headers.Count + 1L));
        if (_batch is not null && !HasRoomFor(_batch, record.Offset, bytes))
        {
            await FlushBatchAsync(cancellation).ConfigureAwait(false);
        }

        if (record.Offset - _nextOffset >= MaxOffsetsPerBatch)
        {
            await SkipToAsync(record.Offset, cancellation).ConfigureAwait(false);
        }

        if (_batch is null)
        {
            var (id, epoch, sequence) = await GetProducerSequenceAsync(cancellation).ConfigureAwait(false);
            _batch = new RecordBatchBuilder
            {
                BaseOffset = _nextOffset,
                Codec = CompressionCodec.Zstd,
                ProducerId = id,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
            };
        }

        _batch.Skip((int)(record.Offset - _nextOffset))
            .Add(_lastTimestampMs.Value, record.Key, record.Value, record.Headers);
        _nextOffset = record.Offset + 1;
    }

    /// <summary>Sends the remaining records, and makes the partition end at an offset.</summary>
    public Task SkipToAsync(long offset, CancellationToken cancellation) =>
        SkipToAsync(
            offset, _lastTimestampMs ?? _cluster.Options.Time.GetUtcNow().ToUnixTimeMilliseconds(), cancellation);

    public void Dispose() => _batch?.Dispose();

    private bool HasRoomFor(RecordBatchBuilder batch, long offset, long bytes) =>
        batch.UncompressedBytes + bytes <= maxBatchBytes && offset - batch.BaseOffset < MaxOffsetsPerBatch;

    /// <param name="timestampMs">
    /// The timestamp for empty batches. A segment without any timestamp would delay retention after each restart.
    /// </param>
    private async Task SkipToAsync(long offset, long timestampMs, CancellationToken cancellation)
    {
        // Extend the current batch over a few unused offsets instead of writing an empty batch, because some clients
        // fail when a fetch returns only empty batches.
        if (_batch is not null && offset > _nextOffset && offset - _batch.BaseOffset <= MaxOffsetsPerBatch)
        {
            _batch.Skip((int)(offset - _nextOffset));
            _nextOffset = offset;
        }

        await FlushBatchAsync(cancellation).ConfigureAwait(false);
        while (_nextOffset < offset)
        {
            var offsets = (int)Math.Min(offset - _nextOffset, int.MaxValue);
            var (id, epoch, sequence) = await GetProducerSequenceAsync(cancellation).ConfigureAwait(false);
            var batch = new byte[RecordBatchHeader.Size];
            new RecordBatchHeader(
                _nextOffset, RecordBatchHeader.MinBatchLength, LeaderEpoch: RecordBatchHeader.None, Crc: 0,
                Attributes: 0, LastOffsetDelta: offsets - 1,
                BaseTimestamp: timestampMs, MaxTimestamp: timestampMs, id, epoch, sequence,
                RecordCount: 0).Write(batch);
            RecordBatchHeader.SetCrc(batch);
            await SendWithRetriesAsync(new RestoreRecordsRequest { Records = new(batch) }, cancellation)
                .ConfigureAwait(false);
            _nextOffset += offsets;
        }
    }

    private async Task FlushBatchAsync(CancellationToken cancellation)
    {
        if (_batch is not null)
        {
            var bytes = _batch.Build();
            _batch.Dispose();
            _batch = null;
            await SendWithRetriesAsync(new RestoreRecordsRequest { Records = new(bytes) }, cancellation)
                .ConfigureAwait(false);
        }
    }

    private async ValueTask<(long Id, short Epoch, int Sequence)> GetProducerSequenceAsync(
        CancellationToken cancellation)
    {
        if (_producer is null)
        {
            await RetryAsync(InitProducerAsync, cancellation).ConfigureAwait(false);
        }

        var (id, epoch, firstOffset) = _producer!.Value;
        // Sequences wrap around to 0 after int.MaxValue.
        var sequence = (int)((_nextOffset - firstOffset) & int.MaxValue);
        return (id, epoch, sequence);

        async Task InitProducerAsync()
        {
            var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = int.MaxValue };
            using var response = await _cluster.QueryAnyAsync<InitProducerIdResponse>(
                ApiKey.InitProducerId, request, cancellation)
                .ConfigureAwait(false);
            ThrowIfFailed(response.Message.ErrorCode, "The cluster gives no producer id.");
            _producer = (response.Message.ProducerId, response.Message.ProducerEpoch, _nextOffset);
        }
    }

    private Task SendWithRetriesAsync(RestoreRecordsRequest request, CancellationToken cancellation) =>
        RetryAsync(() => SendToLeaderAsync(request, cancellation), cancellation);

    private async Task SendToLeaderAsync(RestoreRecordsRequest request, CancellationToken cancellation)
    {
        var topic = await _cluster.GetExistingTopicAsync(partition.Topic, cancellation).ConfigureAwait(false);
        var leader = partition.Partition < topic.Partitions.Length ? topic.Partitions[partition.Partition].Leader : -1;
        if (leader < 0)
        {
            throw CreateRestoreError(ErrorCode.LeaderNotAvailable, message: null);
        }

        request.ChecksKeys = ChecksKeys;
        request.TopicId = topic.Id;
        request.PartitionIndex = partition.Partition;
        request.TimeoutMs = (int)_cluster.Options.RequestTimeout.TotalMilliseconds;
        using var response = await _cluster
            .RequestAsync<RestoreRecordsResponse>(
                leader, ConnectionUse.Calls, ApiKey.RestoreRecords, request, cancellation)
            .ConfigureAwait(false);
        ThrowIfFailed(response.Message.ErrorCode, response.Message.ErrorMessage);
    }

    private async Task RetryAsync(Func<Task> send, CancellationToken cancellation)
    {
        var options = _cluster.Options;
        var startedAt = options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                if (attempt > 1)
                {
                    await _cluster.RefreshAsync(cancellation).ConfigureAwait(false);
                }

                await send().ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is ClientException { IsRetriable: true } || Errors.IsLostConnection(e))
            {
                if (options.Time.GetElapsedTime(startedAt) >= RetryTimeout)
                {
                    throw e as ClientException
                        ?? new(
                            ErrorCode.NetworkException, $"The leader of {partition} does not respond: {e.Message}", e);
                }
            }

            await _cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
        }
    }

    private void ThrowIfFailed(ErrorCode error, string? message)
    {
        if (error != ErrorCode.None)
        {
            throw CreateRestoreError(error, message);
        }
    }

    private ClientException CreateRestoreError(ErrorCode error, string? message) =>
        new(error, $"{partition} cannot be restored: {error}. {message}".TrimEnd());
}
