using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>A compacted topic that every worker reads in full and writes to. Thread-safe.</summary>
/// <remarks>A write completes when this worker has read it back, so that the worker's next read sees it.</remarks>
/// <param name="partitions">How many a new topic gets.</param>
/// <param name="apply">Called for every record in the order of its partition, by one thread at a time.</param>
/// <param name="changed">Called after records were applied.</param>
/// <param name="readCommitted">Whether records count only when their transaction is committed. Readers wait for those that are open.</param>
internal sealed partial class CompactedTopic(
    MilenaClient client, string topic, int partitions, Action<ConsumedRecord<string, byte[]>> apply, Action? changed, ILogger logger,
    bool readCommitted = false) : IAsyncDisposable
{
    private const int MaxReplicas = 3;

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<TopicPartition, long> _applied = [];
    private readonly Producer _producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.Zero });
    private readonly Consumer<string, byte[]> _consumer =
        client.CreateConsumer<string, byte[]>(options: new ConsumerOptions { ReadCommitted = readCommitted });

    /// <summary>
    /// Used to look up end offsets. A read-committed consumer sees only the start of the first open transaction, and other transactions may
    /// have committed after that.
    /// </summary>
    private readonly Consumer<string, byte[]> _ends = client.CreateConsumer<string, byte[]>();
    private readonly Lock _turning = new();
    private CancellationTokenSource? _turn;

    /// <summary>The batch that was read last, and how many of its records are applied. It outlives a failure of the reader.</summary>
    private (IReadOnlyList<ConsumedRecord<string, byte[]>> Records, int Done) _read = ([], 0);
    private Task _following = Task.CompletedTask;

    /// <summary>Creates the topic if it is missing, and reads all of it. Retries for as long as the cluster does not answer.</summary>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        await PersistAsync(
            async () => _consumer.Assign((await FindOrCreateAsync(cancellation)).ToDictionary(partition => partition, _ => 0L)), cancellation);
        _following = SupervisedLoop.GoesOn((error, _) => NotOpen(logger, topic, error.Message))
            .Pausing(RetryPause, RetryPause).Start(FollowAsync, _stopping.Token);
        // Do not wait for open transactions: a task that was killed in one aborts it on restart, and that restart waits for this call.
        await PersistAsync(() => CatchUpAsync(_consumer, cancellation), cancellation);
    }

    /// <summary>Completes when all that was written before the call is applied.</summary>
    /// <exception cref="ClientException">The cluster does not answer.</exception>
    public Task CatchUpAsync(CancellationToken cancellation) => CatchUpAsync(_ends, cancellation);

    /// <summary>Writes records, and completes when they are applied. A value of null deletes a key.</summary>
    /// <returns>The offset of the last record; -1 if the broker did not report it.</returns>
    /// <exception cref="ClientException">The cluster does not take them.</exception>
    public async Task<long> WriteAsync(IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation)
    {
        var sent = records.Select(
            record => _producer.SendAsync(topic, record.Key, record.Value, Serdes.For<string>(), Serdes.For<byte[]>(), cancellation: cancellation)
                .AsTask()).ToList();
        var last = -1L;
        foreach (var position in await Task.WhenAll(sent))
        {
            if (position.Offset < 0)
            {
                // The record was a duplicate, and the broker did not report its offset.
                await CatchUpAsync(cancellation);
                return -1;
            }

            await WaitForAsync(new TopicPartition(topic, position.Partition), position.Offset + 1, cancellation);
            last = position.Offset;
        }

        return last;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _following;
        await _consumer.DisposeAsync();
        await _ends.DisposeAsync();
        await _producer.DisposeAsync();
    }

    private async Task CatchUpAsync(Consumer<string, byte[]> ends, CancellationToken cancellation)
    {
        foreach (var (partition, end) in await ends.EndOffsetsAsync(_consumer.Assignment, cancellation))
        {
            await WaitForAsync(partition, end, cancellation);
        }
    }

    private async Task PersistAsync(Func<Task> work, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await work();
                return;
            }
            catch (ClientException e)
            {
                NotOpen(logger, topic, e.Message);
                await Task.Delay(RetryPause, cancellation);
            }
        }
    }

    private async Task WaitForAsync(TopicPartition partition, long offset, CancellationToken cancellation)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
        while (_applied.GetValueOrDefault(partition) < offset)
        {
            // Wake the reader so that it reports its position: compaction may have left no record just before the end.
            lock (_turning)
            {
                _turn?.Cancel();
            }

            await Task.Delay(LookEvery, either.Token);
        }
    }

    private async Task FollowAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            for (; _read.Done < _read.Records.Count; _read.Done++)
            {
                Apply(_read.Records[_read.Done]);
            }

            foreach (var partition in _consumer.Assignment)
            {
                _applied[partition] = _consumer.Position(partition) ?? 0;
            }

            if (_read.Done > 0)
            {
                changed?.Invoke();
            }

            _read = ([], 0);
            _read = (await ReadAsync(), 0);
        }
    }

    private async Task<IReadOnlyList<ConsumedRecord<string, byte[]>>> ReadAsync()
    {
        using var turn = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        lock (_turning)
        {
            _turn = turn;
        }

        try
        {
            return await _consumer.NextBatchAsync(turn.Token);
        }
        catch (OperationCanceledException) when (turn.IsCancellationRequested)
        {
            // A caller is waiting for the reader's position.
            return [];
        }
        finally
        {
            lock (_turning)
            {
                _turn = null;
            }
        }
    }

    private void Apply(ConsumedRecord<string, byte[]> record)
    {
        try
        {
            apply(record);
        }
        catch (Exception e) when (!Causes.IsLackOfMemory(e))
        {
            // Skip the record: whatever another program has written must not keep all connectors from running.
            LeftOut(logger, record.TopicPartition, record.Offset, e.Message);
        }
    }

    private async Task<IEnumerable<TopicPartition>> FindOrCreateAsync(CancellationToken cancellation)
    {
        try
        {
            return await FindAsync(cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            var brokers = await client.Admin.DescribeClusterAsync(cancellation: cancellation);
            try
            {
                await client.Admin.CreateTopicAsync(
                    topic, partitions, Math.Min(MaxReplicas, brokers.Brokers.Count),
                    new Dictionary<string, string> { ["cleanup.policy"] = "compact" }, cancellation);
                return Enumerable.Range(0, partitions).Select(partition => new TopicPartition(topic, partition));
            }
            catch (ClientException other) when (other.Code == ErrorCode.TopicAlreadyExists)
            {
                // Another worker was faster.
                return await FindAsync(cancellation);
            }
        }
    }

    private async Task<IEnumerable<TopicPartition>> FindAsync(CancellationToken cancellation)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation);
        var configs = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        return configs.GetValueOrDefault("cleanup.policy")?.Value is null or "compact"
            ? Enumerable.Range(0, found.Partitions.Count).Select(partition => new TopicPartition(topic, partition))
            : throw new ClientException(
                ErrorCode.InvalidConfig, $"The topic {topic} forgets connectors with time: set its cleanup.policy to 'compact'.");
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The connectors' topic {Topic} cannot be read, and is tried again: {Reason}")]
    private static partial void NotOpen(ILogger log, string topic, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The record at offset {Offset} of {Partition} is left out: {Reason}")]
    private static partial void LeftOut(ILogger log, TopicPartition partition, long offset, string reason);
}
