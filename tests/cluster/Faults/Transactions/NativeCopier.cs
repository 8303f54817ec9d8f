using Confluent.Kafka;

namespace Milena.Faults.Transactions;

/// <summary>
/// Copies the load with librdkafka, which speaks the first version of the protocol: it adds partitions itself, and goes
/// on with the same epoch.
/// </summary>
internal sealed class NativeCopier(CopyTopics topics, int number, Random random, TransactionLedger ledger) : ICopier
{
    private const int MaxRecords = 200;
    private const int Hundred = 100;
    private const int PercentAborted = 15;
    private const int SessionTimeoutMs = 10_000;
    private const int SocketTimeoutMs = 6_000;
    private const int TransactionTimeoutMs = 20_000;

    /// <summary>The time that the group waits for a member that has stopped polling.</summary>
    private const int MaxPollIntervalMs = 20_000;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// librdkafka may wait for ever in this call when the group's coordinator goes away (its issues 5456 and 5511).
    /// </summary>
    private static readonly TimeSpan SendOffsetsHangTimeout = TimeSpan.FromSeconds(60);

    private readonly List<ConsumeResult<Ignore, byte[]>> _records = [];
    private bool _isHanging;

    public int Restarts { get; private set; }

    public Task RunAsync(CancellationToken stopping) =>
        Task.Factory.StartNew(
            () => Run(stopping), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Run(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                Copy(stopping);
            }
            catch (KafkaException)
            {
                // The next producer aborts any open transaction when it initializes.
                Restarts++;
            }
        }
    }

    private void Copy(CancellationToken stopping)
    {
        _records.Clear();
        using var consumer = NewConsumer();
        var producer = NewProducer();
        try
        {
            producer.InitTransactions(CallTimeout);
            consumer.Subscribe(topics.Source);
            while (!stopping.IsCancellationRequested)
            {
                Read(consumer, 1 + random.Next(MaxRecords));
                if (_records.Count > 0)
                {
                    CopyRecords(producer, consumer);
                    _records.Clear();
                }
            }
        }
        finally
        {
            if (!_isHanging)
            {
                producer.Dispose();
            }

            // A hung producer can't be disposed, so it's left until the process exits.
            _isHanging = false;
        }
    }

    private IProducer<Null, byte[]> NewProducer() =>
        new ProducerBuilder<Null, byte[]>(new ProducerConfig
        {
            BootstrapServers = topics.Bootstrap,
            ClientId = $"native-copier-{number}",
            TransactionalId = $"native-copier-{number}",
            TransactionTimeoutMs = TransactionTimeoutMs,
            SocketTimeoutMs = SocketTimeoutMs,
            LingerMs = 1,
        }).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();

    /// <summary>
    /// Creates the consumer. When a poll revokes partitions, buffered records are dropped for the next owner to read.
    /// </summary>
    private IConsumer<Ignore, byte[]> NewConsumer() => new ConsumerBuilder<Ignore, byte[]>(new ConsumerConfig
    {
        BootstrapServers = topics.Bootstrap,
        ClientId = $"native-copier-{number}",
        GroupId = topics.Group,
        EnableAutoCommit = false,
        AutoOffsetReset = AutoOffsetReset.Earliest,
        SessionTimeoutMs = SessionTimeoutMs,
        SocketTimeoutMs = SocketTimeoutMs,
        MaxPollIntervalMs = MaxPollIntervalMs,
    })
        .SetPartitionsRevokedHandler((_, _) => _records.Clear())
        .SetPartitionsLostHandler((_, _) => _records.Clear())
        .SetLogHandler((_, _) => { })
        .SetErrorHandler((_, _) => { })
        .Build();

    private void Read(IConsumer<Ignore, byte[]> consumer, int count)
    {
        while (_records.Count < count)
        {
            try
            {
                if (consumer.Consume(PollTime) is not { Message: not null } record)
                {
                    return;
                }

                _records.Add(record);
            }
            catch (ConsumeException e) when (!e.Error.IsFatal)
            {
                // Expected while nodes are being killed. The caller polls again.
                return;
            }
        }
    }

    private void CopyRecords(IProducer<Null, byte[]> producer, IConsumer<Ignore, byte[]> consumer)
    {
        producer.BeginTransaction();
        var id = ledger.Begin();
        try
        {
            foreach (var record in _records)
            {
                var copy = new CopiedRecord(id, _records.Count, record.Partition, record.Offset);
                producer.Produce(
                    new TopicPartition(topics.Copy, topics.PartitionOf(copy)),
                    new Message<Null, byte[]> { Value = copy.ToBytes() });
            }

            var offsets = _records.GroupBy(record => record.TopicPartition)
                .Select(
                    partition =>
                        new TopicPartitionOffset(partition.Key, partition.Max(record => record.Offset.Value) + 1));
            var sending = Task.Run(
                () => RetryWhileRetriable(
                    () => producer.SendOffsetsToTransaction(offsets, consumer.ConsumerGroupMetadata, CallTimeout)));
            _isHanging = Task.WaitAny([sending], SendOffsetsHangTimeout) < 0;
            if (_isHanging)
            {
                throw new KafkaException(Confluent.Kafka.ErrorCode.Local_TimedOut);
            }

            sending.GetAwaiter().GetResult();
            if (random.Next(Hundred) >= PercentAborted)
            {
                RetryWhileRetriable(() => producer.CommitTransaction(CallTimeout));
                ledger.End(id, isCommitted: true);
                return;
            }
        }
        catch (KafkaTxnRequiresAbortException)
        {
            // Among other reasons, because the group has given its partitions to other members.
        }

        RetryWhileRetriable(() => producer.AbortTransaction(CallTimeout));
        ledger.End(id, isCommitted: false);
        foreach (var committed in consumer.Committed(consumer.Assignment, CallTimeout))
        {
            consumer.Seek(
                new TopicPartitionOffset(
                    committed.TopicPartition, committed.Offset.IsSpecial ? Offset.Beginning : committed.Offset));
        }
    }

    /// <summary>What got no response in time is asked again: librdkafka goes on with the same request.</summary>
    private static void RetryWhileRetriable(Action call)
    {
        while (true)
        {
            try
            {
                call();
                return;
            }
            catch (KafkaRetriableException)
            {
            }
        }
    }
}
