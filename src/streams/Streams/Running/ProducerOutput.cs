using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>Sends the output and changelog records of one thread's tasks through its producer.</summary>
/// <param name="isTransactional">Whether the producer has a transaction, which may fail.</param>
/// <param name="produced">Counts the records that are sent, without those for changelogs.</param>
/// <param name="traffic">Counts the records that are sent to its sink topic; null to disable counting.</param>
internal sealed class ProducerOutput(
    MilenaClient client, Producer producer, bool isTransactional, Throughput produced, TopicTraffic? traffic)
    : IOutput
{
    /// <summary>
    /// The limit on service threads. It is low, because each pending record holds memory outside the producer's buffer.
    /// </summary>
    private const int MaxPendingSendsInService = 8;

    /// <summary>The limit elsewhere. It is higher, because reaching it blocks a thread pool thread.</summary>
    private const int MaxPendingSends = 256;

    private static readonly ISerde<byte[]> BytesSerde = Serdes.For<byte[]>();
    private static readonly ISerde<ReadOnlyMemory<byte>> MemorySerde = Serdes.For<ReadOnlyMemory<byte>>();

    private readonly ConcurrentDictionary<string, PartitionCount> _partitionCounts = new();

    /// <summary>
    /// Partition counts that were fetched again, because a partitioner chose a partition beyond the count that
    /// <see cref="PartitionsOf"/> has cached.
    /// </summary>
    private readonly Dictionary<string, int> _refreshedPartitionCounts = [];
    private readonly List<Task> _pendingSends = [];
    private long _sentToSink;

    /// <summary>Most records have the previous record's topic, so its name is compared before it is hashed.</summary>
    private PartitionCount? _lastCount;

    /// <summary>
    /// Whether a send in <see cref="_pendingSends"/> is known to have failed. The next commit will then fail too, so
    /// later records are dropped.
    /// </summary>
    private bool _hasFailed;

    /// <summary>Whether anything was written since <see cref="Clear"/>.</summary>
    public bool HasWritten { get; private set; }

    /// <summary>Whether records wait for space in the producer. While true, callers should not write more.</summary>
    public bool IsFull => _pendingSends.Count > 0;

    /// <summary>Returns the cached partition count. The first call for a topic blocks to query the cluster.</summary>
    public int PartitionsOf(string topic)
    {
        var known = _lastCount;
        if (known is null || known.Topic != topic)
        {
            known = _partitionCounts.GetOrAdd(
                topic, static (name, output) => new PartitionCount(name, output.CountPartitions(name)), this);
            _lastCount = known;
        }

        return known.Count;
    }

    public void Send<TKey, TValue>(
        string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values)
    {
        if (_hasFailed)
        {
            return;
        }

        var headers = record.Headers.Count == 0 ? null : record.Headers;
        var timestamp = RecordTimestamps.DropIfBefore1970(record.Timestamp);
        try
        {
            if (partition is { } chosen && chosen >= PartitionsOf(topic))
            {
                ThrowIfPartitionMissing(topic, chosen);
            }

            var send = (record.HasKey, record.HasValue) switch
            {
                (true, true) =>
                    producer.PostAsync(topic, record.Key, record.Value, keys, values, headers, partition, timestamp),
                (true, false) =>
                    producer.PostAsync(topic, record.Key, null, keys, BytesSerde, headers, partition, timestamp),
                (false, true) =>
                    producer.PostAsync(topic, null, record.Value, BytesSerde, values, headers, partition, timestamp),
                _ => producer.PostAsync(topic, null, null, BytesSerde, BytesSerde, headers, partition, timestamp),
            };
            TrackSend(send);
            produced.Add();
            if (traffic is not null && topic == traffic.Sink)
            {
                _sentToSink++;
            }
        }
        catch (ClientException e) when (IsTransactionError(e))
        {
            _pendingSends.Add(Task.FromException(e));
            _hasFailed = true;
        }
    }

    public void Log(
        string topic, int partition, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long timestampMs,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (_hasFailed)
        {
            return;
        }

        var timestamp = RecordTimestamps.DropIfBefore1970(DateTimeOffset.FromUnixTimeMilliseconds(timestampMs));
        var optionalHeaders = headers.Count == 0 ? null : headers;
        try
        {
            if (value is { } bytes)
            {
                TrackSend(
                    producer.PostAsync(
                        topic, key, bytes, MemorySerde, MemorySerde, optionalHeaders, partition, timestamp));
            }
            else
            {
                TrackSend(
                    producer.PostAsync(
                        topic, key, null, MemorySerde, BytesSerde, optionalHeaders, partition, timestamp));
            }
        }
        catch (ClientException e) when (IsTransactionError(e))
        {
            _pendingSends.Add(Task.FromException(e));
            _hasFailed = true;
        }
    }

    /// <summary>Adds the records since the last call to the traffic, which all threads share.</summary>
    public void CountTraffic()
    {
        if (_sentToSink > 0)
        {
            traffic!.Written.AddBatch(_sentToSink);
            _sentToSink = 0;
        }
    }

    /// <summary>Waits until there is space.</summary>
    public async Task WaitForCapacityAsync()
    {
        await Task.WhenAll(_pendingSends);
        _pendingSends.Clear();
    }

    /// <summary>Call it when all output so far was committed or aborted.</summary>
    public void Clear()
    {
        _pendingSends.Clear();
        _hasFailed = false;
        HasWritten = false;
    }

    /// <summary>
    /// Whether the error belongs to the transaction and not to the record. It is then thrown later, when the thread
    /// waits for space.
    /// </summary>
    private bool IsTransactionError(ClientException error) =>
        isTransactional && error.Code != ErrorCode.MessageTooLarge;

    private int CountPartitions(string topic) =>
        client.Admin.DescribeTopicAsync(topic).GetAwaiter().GetResult().Partitions.Count;

    /// <summary>
    /// Fails immediately if the partition does not exist. The producer would wait for it and fail later, when the
    /// error handler can no longer skip the record.
    /// </summary>
    private void ThrowIfPartitionMissing(string topic, int partition)
    {
        if (partition >= _refreshedPartitionCounts.GetValueOrDefault(topic))
        {
            _refreshedPartitionCounts[topic] = CountPartitions(topic);
        }

        if (partition >= _refreshedPartitionCounts[topic])
        {
            throw new ClientException(
                ErrorCode.UnknownTopicOrPartition,
                $"The topic '{topic}' has {_refreshedPartitionCounts[topic]} partitions, and none with the number {partition}.");
        }
    }

    private void TrackSend(ValueTask send)
    {
        HasWritten = true;
        if (send.IsCompletedSuccessfully)
        {
            send.GetAwaiter().GetResult();
        }
        else
        {
            _pendingSends.Add(send.AsTask());
            var maxPendingSends = ServiceThreads.IsCurrent ? MaxPendingSendsInService : MaxPendingSends;
            if (_pendingSends.Count >= maxPendingSends)
            {
                BlockForCapacity();
            }
        }
    }

    /// <summary>
    /// Blocks until the pending sends complete, because the results of one input record could otherwise exhaust the
    /// memory. A send error is thrown later, by <see cref="WaitForCapacityAsync"/>.
    /// </summary>
    /// <remarks>
    /// Blocking also helps throughput: once one record waits, all later records queue behind it, so the rest of a flush
    /// would take the producer's slow path.
    /// </remarks>
    private void BlockForCapacity()
    {
        var allSends = Task.WhenAll(_pendingSends);
        allSends.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        _hasFailed = !allSends.IsCompletedSuccessfully;
        if (!_hasFailed)
        {
            _pendingSends.Clear();
        }
    }

    private sealed record PartitionCount(string Topic, int Count);
}
