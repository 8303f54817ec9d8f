using Confluent.Kafka;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// Tests librdkafka transactions on a three-node cluster whose partition leaders are on different nodes.
/// </summary>
[Trait("Set", "Full")]
public sealed class TransactionTests(TransactionTests.Nodes nodes) : IClassFixture<TransactionTests.Nodes>
{
    public sealed class Nodes : IAsyncLifetime
    {
        public InProcessCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await InProcessCluster.StartedAsync(
            3, "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=3",
            "--set", "transaction.state.log.num.partitions=3");

        public string CreateTopic(int partitions = 3)
        {
            var topic = $"orders-{Guid.NewGuid():N}";
            Assert.Equal(
                Model.ErrorCode.None, Cluster.CreateTopic(1, topic, replicationFactor: 3, partitions).ErrorCode);
            return topic;
        }

        public IProducer<Null, string> CreateProducer(string transactionalId) =>
            new ProducerBuilder<Null, string>(new ProducerConfig
            {
                BootstrapServers = Cluster.BootstrapServers,
                TransactionalId = transactionalId,
                LingerMs = 0,
                TransactionTimeoutMs = 600_000,
            }).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();

        public ConsumerConfig CreateConsumerConfig(
            string group, IsolationLevel isolation = IsolationLevel.ReadCommitted) => new()
            {
                BootstrapServers = Cluster.BootstrapServers,
                GroupId = group,
                IsolationLevel = isolation,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                EnableAutoCommit = false,
                EnablePartitionEof = true,
            };

        /// <summary>Reads a whole topic, and returns its values sorted and separated by spaces.</summary>
        public string Read(string topic, IsolationLevel isolation = IsolationLevel.ReadCommitted)
        {
            using var consumer = new ConsumerBuilder<Ignore, string>(CreateConsumerConfig("readers", isolation))
                .Build();
            var partitions = Cluster.DescribeAll(1, topic).Count;
            consumer.Assign(
                Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(topic, partition, 0)));
            var values = new List<string>();
            while (partitions > 0)
            {
                var result = consumer.Consume(Wait.Timeout)
                    ?? throw new TimeoutException($"{topic} is not read to its end.");
                if (result.IsPartitionEOF)
                {
                    partitions--;
                }
                else
                {
                    values.Add(result.Message.Value);
                }
            }

            consumer.Close();
            return string.Join(' ', values.Order(StringComparer.Ordinal));
        }

        /// <summary>Completes when each partition has the marker of the last transaction of that id.</summary>
        public Task WhenCommitIsCompleteAsync(string transactionalId) =>
            Cluster.WhenAsync(() => Enumerable.Range(1, 3).Any(id =>
                Cluster.Ask<Protocol.DescribeTransactionsResponse>(
                    id,
                    Protocol.ApiKey.DescribeTransactions,
                    0,
                    new Protocol.DescribeTransactionsRequest { TransactionalIds = [transactionalId] })
                    .TransactionStates[0].TransactionState == "CompleteCommit"));

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    [Fact]
    public async Task Read_committed_returns_all_committed_records_and_no_aborted_records()
    {
        var topic = nodes.CreateTopic();
        using var producer = nodes.CreateProducer($"writer-{topic}");
        producer.InitTransactions(Wait.Timeout);
        BeginTransactionAndProduce(producer, topic, "a");
        producer.CommitTransaction(Wait.Timeout);
        BeginTransactionAndProduce(producer, topic, "b");
        producer.Flush(Wait.Timeout);
        producer.AbortTransaction(Wait.Timeout);
        BeginTransactionAndProduce(producer, topic, "c");
        producer.CommitTransaction(Wait.Timeout);
        await nodes.WhenCommitIsCompleteAsync($"writer-{topic}");
        Assert.Equal("a0 a1 a2 c0 c1 c2", nodes.Read(topic));
        Assert.Equal("a0 a1 a2 b0 b1 b2 c0 c1 c2", nodes.Read(topic, IsolationLevel.ReadUncommitted));
    }

    [Fact]
    public async Task A_new_producer_fences_its_predecessor_and_aborts_the_open_transaction()
    {
        var topic = nodes.CreateTopic();
        using var zombie = nodes.CreateProducer($"writer-{topic}");
        zombie.InitTransactions(Wait.Timeout);
        BeginTransactionAndProduce(zombie, topic, "zombie");
        zombie.Flush(Wait.Timeout);
        using var producer = nodes.CreateProducer($"writer-{topic}");
        producer.InitTransactions(Wait.Timeout);
        var failure = Assert.ThrowsAny<KafkaException>(() => zombie.CommitTransaction(Wait.Timeout));
        Assert.True(failure.Error.IsFatal, failure.Message);
        BeginTransactionAndProduce(producer, topic, "a");
        producer.CommitTransaction(Wait.Timeout);
        await nodes.WhenCommitIsCompleteAsync($"writer-{topic}");
        Assert.Equal("a0 a1 a2", nodes.Read(topic));
    }

    [Fact]
    public async Task Consumer_offsets_are_committed_atomically_with_the_output_records()
    {
        var source = nodes.CreateTopic();
        var target = nodes.CreateTopic();
        using (var writer = nodes.CreateProducer($"writer-{source}"))
        {
            writer.InitTransactions(Wait.Timeout);
            BeginTransactionAndProduce(writer, source, "r");
            writer.CommitTransaction(Wait.Timeout);
        }

        using var producer = nodes.CreateProducer($"copier-{source}");
        producer.InitTransactions(Wait.Timeout);
        using var consumer = new ConsumerBuilder<Ignore, string>(nodes.CreateConsumerConfig($"copiers-{source}"))
            .Build();
        consumer.Subscribe(source);
        Copy("aborted-");
        producer.AbortTransaction(Wait.Timeout);
        Assert.All(consumer.Committed(Wait.Timeout), partition => Assert.Equal(Offset.Unset, partition.Offset));
        foreach (var partition in consumer.Assignment)
        {
            consumer.Seek(new TopicPartitionOffset(partition, 0));
        }

        Copy("copied-");
        producer.CommitTransaction(Wait.Timeout);
        // The committed offset is past the record. Depending on the consumer's position, it is also past the marker.
        Assert.All(consumer.Committed(Wait.Timeout), partition => Assert.True(partition.Offset >= 1, $"{partition}"));
        await nodes.WhenCommitIsCompleteAsync($"copier-{source}");
        Assert.Equal("copied-r0 copied-r1 copied-r2", nodes.Read(target));
        consumer.Close();

        void Copy(string prefix)
        {
            producer.BeginTransaction();
            for (var copied = 0; copied < 3;)
            {
                var record = consumer.Consume(Wait.Timeout) ?? throw new TimeoutException("The source is not read.");
                if (!record.IsPartitionEOF)
                {
                    producer.Produce(
                        new TopicPartition(target, record.Partition),
                        new Message<Null, string> { Value = prefix + record.Message.Value });
                    copied++;
                }
            }

            producer.SendOffsetsToTransaction(
                consumer.Assignment.Select(
                    partition => new TopicPartitionOffset(partition, consumer.Position(partition))),
                consumer.ConsumerGroupMetadata, Wait.Timeout);
        }
    }

    /// <summary>Begins a transaction, with a record in each partition.</summary>
    private static void BeginTransactionAndProduce(IProducer<Null, string> producer, string topic, string prefix)
    {
        producer.BeginTransaction();
        for (var partition = 0; partition < 3; partition++)
        {
            producer.Produce(
                new TopicPartition(topic, partition), new Message<Null, string> { Value = $"{prefix}{partition}" });
        }
    }
}
