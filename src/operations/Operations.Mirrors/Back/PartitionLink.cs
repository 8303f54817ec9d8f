using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>A complete record batch, as stored in a log.</summary>
/// <param name="IsAborted">
/// Whether the batch belongs to an aborted transaction. Set only by read-committed fetches.
/// </param>
internal readonly record struct StoredBatch(
    RecordBatchHeader Header, ReadOnlyMemory<byte> Bytes, bool IsAborted = false)
{
    /// <summary>Commit or abort if the batch is a transaction marker; otherwise null.</summary>
    public ControlRecordType? Outcome =>
        Header.IsControl && EndTransactionMarker.TryRead(Bytes.Span, out var marker) ? marker.Type : null;
}

/// <summary>A complete record batch to write.</summary>
/// <param name="OriginalCrc">See <see cref="FailbackReplay"/>.</param>
internal readonly record struct OutgoingBatch(byte[] Bytes, uint OriginalCrc = FailbackReplay.NoCrc);

/// <summary>
/// Reads and writes whole batches at the leader of one partition. It never retries; after a leader change, the caller
/// must create a new link.
/// </summary>
/// <param name="connectionSet">
/// The connections to use. Links that work at the same time need different sets, because a fetch may wait.
/// </param>
internal sealed class PartitionLink(MilenaClient client, TopicDescription topic, int partition, int connectionSet)
{
    private const int FetchBytes = 1 << 20;

    /// <summary>The last Produce version that does not require a new epoch for each transaction (KIP-890).</summary>
    private const short LastProduceWithoutEpochs = 11;

    private static readonly TimeSpan StoredRecordsWait = TimeSpan.FromSeconds(30);

    // Cached, because asking for an API that the broker lacks costs an exception.
    private bool? _isMilena;
    private bool? _isRelease05;

    public ClusterLink Cluster => client.Cluster;

    public TopicPartition Name { get; } = new(topic.Name, partition);

    public int ConnectionSet => connectionSet;

    /// <summary>
    /// Whether the topic rejects ordinary producers. If so, batches are sent with their offsets by RestoreRecords.
    /// </summary>
    public bool IsConditionalOnly { get; init; }

    /// <summary>Whether the topic uses tiered storage, which other brokers allow only without compaction.</summary>
    public bool IsTiered { get; init; }

    /// <summary>The only leader epoch in which fetches succeed; -1 for any.</summary>
    public int LeaderEpoch { get; init; } = -1;

    private int Leader =>
        topic.Partitions[partition].Leader
        ?? throw new ClientException(ErrorCode.LeaderNotAvailable, $"{Name} has no leader.");

    /// <summary>The next batches, from the one that covers an offset. Empty at and beyond the high watermark.</summary>
    /// <param name="wait">How long the broker may wait for a batch to arrive.</param>
    public Task<List<StoredBatch>> FetchAsync(long offset, TimeSpan wait, CancellationToken cancellation) =>
        FetchAsync(offset, wait, readCommitted: false, data => ParseBatches(data, offset), cancellation);

    /// <summary>
    /// As <see cref="FetchAsync(long, TimeSpan, CancellationToken)"/> up to the last stable offset, with aborted
    /// batches marked.
    /// </summary>
    public Task<List<StoredBatch>> FetchStableAsync(long offset, CancellationToken cancellation) =>
        FetchAsync(offset, TimeSpan.Zero, readCommitted: true, data => ParseBatches(data, offset), cancellation);

    /// <summary>The batch that covers an offset; null if compaction has removed it.</summary>
    public async Task<StoredBatch?> FindBatchAtAsync(long offset, CancellationToken cancellation)
    {
        var batches = await FetchAsync(offset, TimeSpan.Zero, cancellation);
        if (batches.Count == 0 || batches[0].Header.BaseOffset > offset)
        {
            return null;
        }

        return batches[0];
    }

    /// <summary>The high watermark; null while a transaction is open.</summary>
    /// <param name="offset">Any offset in the log's range.</param>
    public Task<long?> FindSettledEndAsync(long offset, CancellationToken cancellation) => FetchAsync(
        offset,
        TimeSpan.Zero,
        readCommitted: true,
        data => data.LastStableOffset == data.HighWatermark ? (long?)data.HighWatermark : null,
        cancellation);

    /// <summary>By producer id, the first offsets of the aborted transactions that were open at an offset.</summary>
    public Task<Dictionary<long, long>> FindAbortedTransactionsAtAsync(long offset, CancellationToken cancellation) =>
        FetchAsync(
            offset,
            TimeSpan.Zero,
            readCommitted: true,
            data => (data.AbortedTransactions ?? []).Where(aborted => aborted.FirstOffset < offset)
                .ToDictionary(aborted => aborted.ProducerId, aborted => aborted.FirstOffset),
            cancellation);

    /// <summary>The batches that hold the offsets of a range, which must end at or below the high watermark.</summary>
    public async IAsyncEnumerable<StoredBatch> ReadRangeAsync(
        long from, long end, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var next = from; next < end;)
        {
            var batches = await FetchAsync(next, TimeSpan.Zero, cancellation);
            if (batches.Count == 0)
            {
                throw new ClientException(ErrorCode.OffsetNotAvailable, $"{Name} cannot be read at offset {next}.");
            }

            foreach (var batch in batches.TakeWhile(batch => batch.Header.BaseOffset < end))
            {
                yield return batch;
            }

            next = batches[^1].Header.NextOffset;
        }
    }

    public async Task<long> ReadStartOffsetAsync(CancellationToken cancellation)
    {
        var specs = new Dictionary<TopicPartition, OffsetSpec> { [Name] = OffsetSpec.Earliest };
        var starts = await client.Admin.ListOffsetsAsync(specs, readCommitted: false, cancellation);
        return starts[Name].Offset
            ?? throw new ClientException(ErrorCode.OffsetNotAvailable, $"The offsets of {Name} are not known.");
    }

    public async Task<bool> KnowsProducerAsync(long producerId, CancellationToken cancellation)
    {
        var producers = await client.Admin.DescribeProducersAsync([Name], cancellation);
        return producers[Name].Any(producer => producer.ProducerId == producerId);
    }

    /// <summary>Sends batches in order, without waiting for the responses in between.</summary>
    /// <returns>
    /// For each batch, the base offset that it got. A task fails with a <see cref="ClientException"/> if its batch is
    /// refused.
    /// </returns>
    public async Task<List<Task<long>>> ProduceAsync(
        IEnumerable<OutgoingBatch> batches, string? transactionalId, bool hasEpochs, CancellationToken cancellation)
    {
        var connection = await Cluster.ConnectAsync(Leader, ConnectionUse.Calls, cancellation, connectionSet);
        var maxVersion = transactionalId is null || hasEpochs ? short.MaxValue : LastProduceWithoutEpochs;
        return [.. batches.Select(SendBatchAsync)];

        Task<long> SendBatchAsync(OutgoingBatch batch)
        {
            RecordBatchHeader.SetLeaderEpoch(batch.Bytes, RecordBatchHeader.None);
            _isRelease05 ??= Release05Peers.IsBroker(key => Serves(connection, key));
            if (_isRelease05.Value)
            {
                Release05Replay.WriteOriginalCrc(batch.Bytes, batch.OriginalCrc);
            }

            return IsConditionalOnly ? RestoreBatchAsync(connection, batch, cancellation) : ProduceBatchAsync(batch);
        }

        async Task<long> ProduceBatchAsync(OutgoingBatch batch)
        {
            RecordBatchHeader.SetBaseOffset(batch.Bytes, 0);
            var data = new ProduceRequest.PartitionProduceData
            {
                Index = partition,
                Records = new(batch.Bytes),
                OriginalCrc = batch.OriginalCrc,
            };
            var request = new ProduceRequest
            {
                TransactionalId = transactionalId,
                Acks = -1,
                TimeoutMs = (int)Cluster.Options.RequestTimeout.TotalMilliseconds,
                TopicData =
                    [
                        new()
                        {
                            Name = topic.Name,
                            TopicId = topic.Id,
                            PartitionData = [data],
                        },
                    ],
            };
            var response = await OlderVersions.RequestAsync<ProduceResponse>(
                connection, ApiKey.Produce, maxVersion, request, Cluster.Options.RequestTimeout, cancellation);
            var result = response.Responses.Single().PartitionResponses.Single();
            if (result.ErrorCode != ErrorCode.None)
            {
                throw new ClientException(
                    result.ErrorCode,
                    $"The source rejects a batch: {result.ErrorCode}. {result.ErrorMessage}".TrimEnd());
            }

            return result.BaseOffset;
        }
    }

    /// <summary>Moves the log's end with batches that have no records.</summary>
    /// <param name="from">The log end offset. The request fails if the log ends elsewhere.</param>
    /// <exception cref="MirrorRejectedException">The cluster cannot skip offsets.</exception>
    public async Task SkipOffsetsAsync(long from, long end, CancellationToken cancellation)
    {
        const int MaxOffsetsPerBatch = 1 << 30;
        var connection = await Cluster.ConnectAsync(Leader, ConnectionUse.Calls, cancellation, connectionSet);

        // Other brokers lack the request RestoreRecords.
        if (from < end && !IsMilena(connection))
        {
            throw new MirrorRejectedException(
                $"{Name}: the records from offset {from} to {end - 1} were deleted here before they flowed back. "
                + "Only a source that runs Milena 0.5.0 or later can skip them.");
        }

        for (var offset = from; offset < end; offset += MaxOffsetsPerBatch)
        {
            var count = (int)Math.Min(end - offset, MaxOffsetsPerBatch);
            var batch = new OutgoingBatch(EmptyBatch.Create(offset, count, RecordBatchHeader.None));
            await RestoreBatchAsync(connection, batch, cancellation);
        }
    }

    private static bool Serves(IBrokerConnection connection, ApiKey key)
    {
        try
        {
            return connection.VersionOf(key) >= 0;
        }
        catch (NotSupportedException)
        {
            // This is how a connection says that its broker lacks an API.
            return false;
        }
    }

    private bool IsMilena(IBrokerConnection connection) => _isMilena ??= Serves(connection, ApiKey.PauseCommits);

    private async Task<long> RestoreBatchAsync(
        IBrokerConnection connection, OutgoingBatch batch, CancellationToken cancellation)
    {
        var timeout = Cluster.Options.RequestTimeout;
        var request = new RestoreRecordsRequest
        {
            TimeoutMs = (int)timeout.TotalMilliseconds,
            TopicId = topic.Id,
            PartitionIndex = partition,
            Records = new(batch.Bytes),
            OriginalCrc = batch.OriginalCrc,
        };
        using var response =
            await connection.AskAsync<RestoreRecordsResponse>(ApiKey.RestoreRecords, request, timeout, cancellation);
        var error = response.Message.ErrorCode;
        var reason = response.Message.ErrorMessage;
        if (error == ErrorCode.TopicAuthorizationFailed)
        {
            var cause = IsConditionalOnly ? $"has {KeyIndexes.ConditionalOnlySetting}=true" : "must skip offsets";
            reason = $"Its topic {cause}, so the mirror's user needs AlterConfigs on it, besides Write.";
        }

        if (error != ErrorCode.None || RecordBatchHeader.TryRead(batch.Bytes, out var header) != ErrorCode.None)
        {
            throw new ClientException(error, $"The source rejects a batch: {error}. {reason}".TrimEnd());
        }

        return header.BaseOffset;
    }

    private async Task<T> FetchAsync<T>(
        long offset,
        TimeSpan wait,
        bool readCommitted,
        Func<FetchResponse.PartitionData, T> read,
        CancellationToken cancellation)
    {
        var request = new FetchRequest
        {
            IsolationLevel = readCommitted ? (sbyte)1 : (sbyte)0,
            MaxWaitMs = (int)wait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = FetchBytes,
            Topics =
            [
                new()
                {
                    Topic = topic.Name,
                    TopicId = topic.Id,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            CurrentLeaderEpoch = LeaderEpoch,
                            FetchOffset = offset,
                            PartitionMaxBytes = FetchBytes,
                        },
                    ],
                },
            ],
        };
        using var response = await Cluster.RequestAsync<FetchResponse>(
            Leader, ConnectionUse.Calls, ApiKey.Fetch, request, cancellation, Cluster.Options.RequestTimeout + wait,
            connectionSet);
        var data = response.Message.Responses.SelectMany(topicResponse => topicResponse.Partitions).FirstOrDefault();
        var error = data?.ErrorCode ?? response.Message.ErrorCode;
        if (data is null || error != ErrorCode.None)
        {
            throw new ClientException(error, $"{Name} cannot be read at offset {offset}: {error}.");
        }

        var readableEnd = readCommitted ? data.LastStableOffset : data.HighWatermark;
        if (data.Records.Length > 0 || offset >= readableEnd)
        {
            return read(data);
        }

        // A broker returns nothing while it loads tiered records or throttles the client. That must not pass for
        // records that are gone.
        if (wait == TimeSpan.Zero)
        {
            return await FetchAsync(offset, StoredRecordsWait, readCommitted, read, cancellation);
        }

        // Only other brokers may have compacted away all batches up to the end.
        var connection = await Cluster.ConnectAsync(Leader, ConnectionUse.Calls, cancellation, connectionSet);
        if (IsTiered || IsMilena(connection))
        {
            throw new ClientException(ErrorCode.OffsetNotAvailable, $"{Name} has not sent its records at {offset}.");
        }

        return read(data);
    }

    private List<StoredBatch> ParseBatches(FetchResponse.PartitionData data, long from)
    {
        ReadOnlyMemory<byte> bytes = data.Records.Memory.ToArray();
        var abortedAhead = new Queue<FetchResponse.AbortedTransaction>(
            (data.AbortedTransactions ?? []).OrderBy(aborted => aborted.FirstOffset));
        HashSet<long> abortingProducers = [];
        List<StoredBatch> batches = [];
        while (bytes.Length >= RecordBatchHeader.Size)
        {
            var isReadable = RecordBatchHeader.TryRead(bytes.Span, out var header) == ErrorCode.None;
            if (isReadable && header.SizeInBytes > bytes.Length)
            {
                // A response may end in the middle of a batch.
                break;
            }

            // Verify the CRC now. The replay computes a new one, which would hide any corruption.
            if (!isReadable || RecordBatchHeader.ComputeCrc(bytes.Span[..header.SizeInBytes]) != header.Crc)
            {
                throw new InvalidDataException($"{Name} has a damaged batch at or after offset {from}.");
            }

            while (abortedAhead.TryPeek(out var aborted) && aborted.FirstOffset <= header.LastOffset)
            {
                abortingProducers.Add(abortedAhead.Dequeue().ProducerId);
            }

            if (header.IsControl)
            {
                abortingProducers.Remove(header.ProducerId);
            }

            if (header.NextOffset > from)
            {
                var isAborted = header.IsTransactional && abortingProducers.Contains(header.ProducerId);
                batches.Add(new StoredBatch(header, bytes[..header.SizeInBytes], isAborted));
            }

            bytes = bytes[header.SizeInBytes..];
        }

        return batches;
    }
}
