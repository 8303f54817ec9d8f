using Confluent.Kafka;
using Milena.Host;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// Transactions continue and remain atomic while the nodes that host their coordinator and partitions are killed.
/// </summary>
[Trait("Set", "Full")]
public sealed class TransactionFailoverTests
{
    private const string Topic = "orders";
    private const int Partitions = 3;

    private static readonly int[] NodeIds = [1, 2, 3];

    private static readonly string[] Settings =
    [
        "--set", "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
        "--set", "transaction.state.log.num.partitions=1", "--set", "offsets.topic.num.partitions=1",
    ];

    /// <summary>Nodes keep their ports. Otherwise the producer may know no address of a running node.</summary>
    private readonly Dictionary<int, int> _ports = NodeIds.ToDictionary(id => id, _ => FreePorts.One());

    [Fact]
    public async Task Each_transaction_is_read_once_in_all_partitions_or_in_none()
    {
        await using var cluster = new InProcessCluster(NodeIds);
        var nodes = await Task.WhenAll(NodeIds.Select(id => StartNodeAsync(cluster, id)));
        await Task.WhenAll(nodes.Select(node => node.WhenBrokersAreAsync(NodeIds)));
        var created = cluster.CreateTopic(
            1,
            new()
            {
                Name = Topic,
                NumPartitions = Partitions,
                ReplicationFactor = 3,
                Configs = [new() { Name = "min.insync.replicas", Value = "2" }]
            });
        Assert.Equal(Model.ErrorCode.None, created.ErrorCode);
        using var stopping = new CancellationTokenSource();
        var committed = new Recorded<int>();
        var writing = Task.Run(() => WriteUntil(cluster, committed, stopping.Token));
        foreach (var id in NodeIds)
        {
            await WaitForMoreCommitsAsync();
            await cluster[id].KillAsync();
            await WaitForMoreCommitsAsync();
            await StartAgainAsync(cluster, id);
        }

        await stopping.CancelAsync();
        await writing.InTime();
        var read = Read(cluster.BootstrapServers);
        Assert.All(read, values => Assert.Equal(read[0], values));
        Assert.Equal(read[0].Count, read[0].Distinct().Count());
        Assert.Empty(committed.Except(read[0]));

        async Task WaitForMoreCommitsAsync()
        {
            var target = committed.Count + 5;
            var moreCommits = Wait.WhenAsync(
                committed.NextChange,
                () => committed.Count >= target,
                () => string.Join('\n', NodeIds.Select(id => DescribeNode(cluster, id))));
            await await Task.WhenAny(writing, moreCommits);
            Assert.False(writing.IsCompleted);
        }
    }

    private Task<MilenaNode> StartNodeAsync(InProcessCluster cluster, int id) =>
        cluster.StartAsync(id, more: [.. Settings, "--listen", $"127.0.0.1:{_ports[id]}"]);

    /// <summary>Tells a cluster that has stalled from a producer that has.</summary>
    private static string DescribeNode(InProcessCluster cluster, int id)
    {
        var node = cluster[id];
        if (node.Ended.IsCompletedSuccessfully)
        {
            return $"Node {id} has ended: {node.Ended.Result.Reason}";
        }

        var partitions =
            from topic in node.Metadata.Current.TopicsById.Values
            from partition in topic.Partitions
            select $"{topic.Name} (leader {partition.Leader}, ISR {string.Join(',', partition.Isr)})";
        return $"Node {id} knows {string.Join(", ", partitions)}";
    }

    /// <summary>
    /// Starts a node and waits until all replicas are in sync. If the node exits to request a restart, starts it
    /// again, as a service manager would.
    /// </summary>
    private async Task StartAgainAsync(InProcessCluster cluster, int id)
    {
        var node = await StartNodeAsync(cluster, id);
        var other = (id % 3) + 1;
        await cluster.WhenAsync(
            () => node.Ended.IsCompleted
                || cluster.DescribeAll(other, Topic).All(partition => partition.IsrNodes.Count == 3),
            () => $"all replicas are in sync with those of node {id}");
        if (node.Ended.IsCompleted)
        {
            await cluster.StopAsync(id);
            await StartAgainAsync(cluster, id);
        }
    }

    /// <param name="committed">Gets the transactions whose commit was acknowledged.</param>
    private static void WriteUntil(InProcessCluster cluster, Recorded<int> committed, CancellationToken stopping)
    {
        IProducer<Null, int>? producer = null;
        try
        {
            for (var number = 0; !stopping.IsCancellationRequested; number++)
            {
                try
                {
                    producer ??= StartProducer(cluster.BootstrapServers);
                    producer.BeginTransaction();
                    for (var partition = 0; partition < Partitions; partition++)
                    {
                        producer.Produce(
                            new TopicPartition(Topic, partition), new Message<Null, int> { Value = number });
                    }

                    RetryWhileRetriable(() => producer.CommitTransaction(Wait.Timeout));
                    committed.Add(number);
                }
                catch (KafkaTxnRequiresAbortException) when (TryAbort(producer!))
                {
                    // The next transaction is written instead.
                }
                catch (KafkaException e)
                    when (e is KafkaTxnRequiresAbortException || e.Error.IsFatal || producer is null)
                {
                    // Replace the producer, as an application would. The new one takes over the transactional id.
                    producer?.Dispose();
                    producer = null;
                }
            }
        }
        finally
        {
            producer?.Dispose();
        }
    }

    private static bool TryAbort(IProducer<Null, int> producer)
    {
        try
        {
            RetryWhileRetriable(() => producer.AbortTransaction(Wait.Timeout));
            return true;
        }
        catch (KafkaException)
        {
            // The coordinator has already ended the transaction and fenced the producer.
            return false;
        }
    }

    private static IProducer<Null, int> StartProducer(string servers)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = servers,
            TransactionalId = "payer",
            LingerMs = 0,
            ReconnectBackoffMaxMs = 200,
        };
        var producer = new ProducerBuilder<Null, int>(config)
            .SetLogHandler((_, _) => { })
            .SetErrorHandler((_, _) => { })
            .Build();
        try
        {
            RetryWhileRetriable(() => producer.InitTransactions(Wait.Timeout));
            return producer;
        }
        catch
        {
            producer.Dispose();
            throw;
        }
    }

    private static void RetryWhileRetriable(Action action)
    {
        while (true)
        {
            try
            {
                action();
                return;
            }
            catch (KafkaRetriableException)
            {
                // The client says that the same call may be made again.
            }
        }
    }

    /// <summary>Returns the values that a read_committed consumer reads from each partition, in order.</summary>
    private static List<List<int>> Read(string servers)
    {
        using var consumer = new ConsumerBuilder<Ignore, int>(new ConsumerConfig
        {
            BootstrapServers = servers,
            GroupId = "readers",
            EnableAutoCommit = false,
            IsolationLevel = IsolationLevel.ReadCommitted,
            EnablePartitionEof = true,
        }).Build();
        // Commit a sentinel value (-1) to each partition. Once it is read, all earlier transactions have arrived.
        var read = Enumerable.Range(0, Partitions).Select(_ => new List<int>()).ToList();
        using (var last = StartProducer(servers))
        {
            last.BeginTransaction();
            for (var partition = 0; partition < Partitions; partition++)
            {
                last.Produce(new TopicPartition(Topic, partition), new Message<Null, int> { Value = -1 });
            }

            RetryWhileRetriable(() => last.CommitTransaction(Wait.Timeout));
        }

        consumer.Assign(
            Enumerable.Range(0, Partitions).Select(partition => new TopicPartitionOffset(Topic, partition, 0)));
        while (!read.TrueForAll(values => values is [.., -1]))
        {
            var result = consumer.Consume(Wait.Timeout)
                ?? throw new TimeoutException("The last transaction is not read.");
            if (!result.IsPartitionEOF)
            {
                read[result.Partition].Add(result.Message.Value);
            }
        }

        consumer.Close();
        return read;
    }
}
