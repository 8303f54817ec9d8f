using Milena.Client.Tests.Consuming;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class TransactionalProducerOnMilenaTests(NodeFixture node) : TransactionalProducerTests(node);

[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class TransactionalProducerOnKafkaTests(KafkaFixture kafka) : TransactionalProducerTests(kafka);

public abstract class TransactionalProducerTests(IServer server) : ConsumerTest(server)
{
    private static readonly ConsumerOptions ReadCommittedOptions = new()
    {
        ReadCommitted = true,
        AutoCommitInterval = TimeSpan.Zero,
    };

    [SkippableFact]
    public async Task Read_committed_consumers_see_only_committed_transactions()
    {
        CreateTopic("bills", 3);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "bills" });
        for (var round = 0; round < 6; round++)
        {
            await using var transaction = await producer.BeginTransactionAsync(Deadline);
            for (var partition = 0; partition < 3; partition++)
            {
                await SendAsync(producer, "bills", partition, (10 * round) + partition);
            }

            // Commit, abort, or let the disposal abort, in turn.
            if (round % 3 == 0)
            {
                await transaction.CommitAsync(Deadline);
            }
            else if (round % 3 == 1)
            {
                await transaction.AbortAsync(Deadline);
            }
        }

        await using var reader = Client.CreateConsumer<string, int>(["bills"], group: null, ReadCommittedOptions);
        Assert.Equal([0, 1, 2, 30, 31, 32], (await ReadAsync(reader, 6)).Order());
        await using var all = Client.CreateConsumer<string, int>(["bills"], group: null);
        Assert.Equal(18, (await ReadAsync(all, 18)).Distinct().Count());
    }

    [SkippableFact]
    public async Task Records_that_are_not_written_yet_are_dropped_with_their_transaction()
    {
        CreateTopic("dropped", 1);
        await using var producer = Client.CreateProducer(
            new ProducerOptions { TransactionalId = "dropped", Linger = TimeSpan.FromMinutes(1) });
        var transaction = await producer.BeginTransactionAsync(Deadline);
        var sending = SendAsync(producer, "dropped", 0, 1);
        await transaction.DisposeAsync();
        Assert.Equal(ErrorCode.TransactionAbortable, (await Assert.ThrowsAsync<ClientException>(() => sending)).Code);
        await Assert.ThrowsAsync<InvalidOperationException>(() => transaction.CommitAsync(Deadline));
        await using var next = await producer.BeginTransactionAsync(Deadline);
        await producer.PostAsync(
            "dropped", null, 2, Serdes.For<string>(), Serdes.For<int>(), partition: 0, cancellation: Deadline);
        await next.CommitAsync(Deadline);
        await using var reader = Client.CreateConsumer<string, int>(["dropped"], group: null, ReadCommittedOptions);
        Assert.Equal([2], await ReadAsync(reader, 1));
    }

    [SkippableFact]
    public async Task A_transaction_with_a_rejected_record_can_only_be_aborted()
    {
        CreateTopic("strict", 1, ("cleanup.policy", "compact"));
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "strict" });
        var transaction = await producer.BeginTransactionAsync(Deadline);
        // A compacted topic rejects records without a key.
        await Assert.ThrowsAsync<ClientException>(() => SendAsync(producer, "strict", 0, 1));
        Assert.Equal(
            ErrorCode.TransactionAbortable,
            (await Assert.ThrowsAsync<ClientException>(() => transaction.CommitAsync(Deadline))).Code);
        await transaction.AbortAsync(Deadline);
        await using var next = await producer.BeginTransactionAsync(Deadline);
        await producer.SendAsync("strict", "key", 2, Serdes.For<string>(), Serdes.For<int>(), cancellation: Deadline);
        await next.CommitAsync(Deadline);
    }

    [SkippableFact]
    public async Task Consumer_positions_are_committed_atomically_with_the_output_records()
    {
        CreateTopic("in", 2);
        CreateTopic("out", 2);
        await SendAsync("in", 0, 0, 10);
        await SendAsync("in", 1, 10, 10);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "copy" });
        for (var seen = 0; seen < 20;)
        {
            await using var consumer = Client.CreateConsumer<string, int>(
                ["in"], "copy", ReadCommittedOptions with { MaxBatchRecords = 3 });
            for (var round = 0; round < 3 && seen < 20; round++)
            {
                await using var transaction = await producer.BeginTransactionAsync(Deadline);
                var batch = await consumer.NextBatchAsync(Deadline);
                await Task.WhenAll(batch.Select(record => SendAsync(producer, "out", record.Partition, record.Value)));
                await transaction.AddPositionsAsync(consumer, Deadline);
                if (round < 2)
                {
                    await transaction.CommitAsync(Deadline);
                    seen += batch.Count;
                }

                // Each consumer's third transaction is aborted on disposal, and the next consumer rereads its input.
            }
        }

        await using var reader = Client.CreateConsumer<string, int>(["out"], group: null, ReadCommittedOptions);
        Assert.Equal(Enumerable.Range(0, 20), (await ReadAsync(reader, 20)).Order());
    }

    [SkippableFact]
    public async Task A_position_from_a_deleted_topic_is_not_committed_for_the_recreated_topic()
    {
        var partition = new TopicPartition("again", 0);
        CreateTopic("again", 1);
        await SendAsync("again", 0, 0, 10);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "again" });
        await using var consumer = Client.CreateConsumer<string, int>(["again"], "again", ReadCommittedOptions);
        await using var transaction = await producer.BeginTransactionAsync(Deadline);
        await ReadAsync(consumer, 10);
        // Pause fetching, so that the consumer does not notice that the topic is recreated.
        consumer.Pause(partition);
        await Client.Admin.DeleteTopicAsync("again", Deadline);
        CreateTopic("again", 1);
        await transaction.AddPositionsAsync(consumer, Deadline);
        await transaction.CommitAsync(Deadline);

        Assert.DoesNotContain(
            (await consumer.CommittedAsync([partition], Deadline)).Values, committed => committed.Offset > 0);
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_given_offset_from_a_deleted_topic_is_not_committed_for_the_recreated_topic(bool isPaused)
    {
        var name = $"given-{isPaused}";
        var partition = new TopicPartition(name, 0);
        CreateTopic(name, 1);
        await SendAsync(name, 0, 0, 10);
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = name });
        await using var consumer = Client.CreateConsumer<string, int>([name], name, ReadCommittedOptions);
        await using var transaction = await producer.BeginTransactionAsync(Deadline);
        await ReadAsync(consumer, 10);
        if (isPaused)
        {
            consumer.Pause(partition);
        }

        await Client.Admin.DeleteTopicAsync(name, Deadline);
        CreateTopic(name, 1);
        var offsets = new Dictionary<TopicPartition, CommittedOffset> { [partition] = new(10) };
        await transaction.AddOffsetsAsync(consumer.GroupMetadata!, offsets, Deadline);
        await transaction.CommitAsync(Deadline);

        Assert.DoesNotContain(
            (await consumer.CommittedAsync([partition], Deadline)).Values, committed => committed.Offset > 0);
    }

    [SkippableFact]
    public async Task CommittedAsync_works_for_a_recreated_topic_despite_stale_metadata()
    {
        var partition = new TopicPartition("unnoticed", 0);
        CreateTopic("unnoticed", 1);
        await using var consumer = Connect(new ClientOptions())
            .CreateConsumer<string, int>("unnoticed", ReadCommittedOptions);
        Assert.Empty(await consumer.CommittedAsync([partition], Deadline));
        await Client.Admin.DeleteTopicAsync("unnoticed", Deadline);
        CreateTopic("unnoticed", 1);
        Assert.Empty(await consumer.CommittedAsync([partition], Deadline));
    }

    [SkippableFact]
    public async Task A_transaction_that_loses_a_partition_between_two_reads_can_only_be_aborted()
    {
        CreateTopic("moving", 2);
        await SendAsync("moving", 0, 0, 10);
        await SendAsync("moving", 1, 10, 10);
        var options = ReadCommittedOptions with
        {
            Assignors = [Assignor.CooperativeSticky],
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
        };
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "moving" });
        await using var first = Client.CreateConsumer<string, int>(["moving"], "moving", options);
        await using (var transaction = await producer.BeginTransactionAsync(Deadline))
        {
            for (var seen = 0; seen < 20;)
            {
                seen += (await first.NextBatchAsync(Deadline)).Count;
            }

            await using var second = Client.CreateConsumer<string, int>(["moving"], "moving", options);
            var reading = second.NextAsync(Deadline).AsTask();
            Assert.Empty(await ReadUntilAsync(first, () => first.Assignment.Count < 2, "the revocation"));

            // The second consumer rereads the moved partition from its start.
            Assert.Contains((await reading).Value, new[] { 0, 10 });
            await Assert.ThrowsAsync<CommitFailedException>(() => transaction.AddPositionsAsync(first, Deadline));
            Assert.Equal(
                ErrorCode.TransactionAbortable,
                (await Assert.ThrowsAsync<ClientException>(() => transaction.CommitAsync(Deadline))).Code);
        }
    }

    [SkippableFact]
    public async Task A_transaction_committed_in_the_Revoked_callback_commits_the_revoked_positions()
    {
        CreateTopic("kept", 2);
        await SendAsync("kept", 0, 0, 10);
        await SendAsync("kept", 1, 10, 10);
        var options = ReadCommittedOptions with
        {
            Assignors = [Assignor.CooperativeSticky],
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
        };
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "kept" });
        var transaction = await producer.BeginTransactionAsync(Deadline);
        await using var first = Client.CreateConsumer<string, int>("kept", options);
        first.Subscribe(["kept"], new RebalanceCallbacks
        {
            Revoked = async _ =>
            {
                await transaction.AddPositionsAsync(first, Deadline);
                await transaction.CommitAsync(Deadline);
                transaction = await producer.BeginTransactionAsync(Deadline);
            },
        });
        for (var seen = 0; seen < 20;)
        {
            seen += (await first.NextBatchAsync(Deadline)).Count;
        }

        await using var second = Client.CreateConsumer<string, int>(["kept"], "kept", options);
        var reading = second.NextAsync(Deadline).AsTask();
        Assert.Empty(await ReadUntilAsync(first, () => first.Assignment.Count < 2, "the revocation"));

        await SendAsync("kept", 0, 20, 1);
        await SendAsync("kept", 1, 20, 1);
        // The second consumer starts after the committed positions, so it sees only the new record.
        Assert.Equal(20, (await reading).Value);
        Assert.Equal(20, (await first.NextAsync(Deadline)).Value);
    }

    [SkippableFact]
    public async Task A_new_producer_with_the_same_transactional_id_fences_the_old_one()
    {
        CreateTopic("fenced", 1);
        await using var old = Client.CreateProducer(new ProducerOptions { TransactionalId = "fenced" });
        var fencedTransaction = await old.BeginTransactionAsync(Deadline);
        await SendAsync(old, "fenced", 0, 1);
        await using var replacement = Client.CreateProducer(new ProducerOptions { TransactionalId = "fenced" });
        await using (var transaction = await replacement.BeginTransactionAsync(Deadline))
        {
            await SendAsync(replacement, "fenced", 0, 2);
            await transaction.CommitAsync(Deadline);
        }

        await Assert.ThrowsAsync<ClientException>(() => fencedTransaction.CommitAsync(Deadline));
        await fencedTransaction.DisposeAsync();
        await Assert.ThrowsAsync<ClientException>(() => old.BeginTransactionAsync(Deadline));
        await using var reader = Client.CreateConsumer<string, int>(["fenced"], group: null, ReadCommittedOptions);
        Assert.Equal([2], await ReadAsync(reader, 1));
    }

    [SkippableTheory]
    [InlineData("dispose")]
    [InlineData("abort")]
    [InlineData("commit")]
    public async Task A_producer_stays_usable_if_a_commit_is_cancelled_after_the_broker_applied_it(string then)
    {
        var topic = $"late-{then}";
        CreateTopic(topic, 1);
        using var cancelling = new CancellationTokenSource();
        var transport = new WatchedTransport { Responded = CancelFirstEndAsync };
        await using var client = MilenaClient.Connect(transport, Address, new ClientOptions());
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = topic });
        await using (var transaction = await producer.BeginTransactionAsync(Deadline))
        {
            await SendAsync(producer, topic, 0, 1);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => transaction.CommitAsync(cancelling.Token));
            if (then == "abort")
            {
                var error = await Assert.ThrowsAsync<ClientException>(() => transaction.AbortAsync(Deadline));
                Assert.Contains("was committed", error.Message, StringComparison.Ordinal);
            }

            await (then == "commit" ? transaction.CommitAsync(Deadline) : Task.CompletedTask);
        }

        await using var next = await producer.BeginTransactionAsync(Deadline);
        await SendAsync(producer, topic, 0, 2);
        await next.CommitAsync(Deadline);
        await using var reader = Client.CreateConsumer<string, int>([topic], group: null, ReadCommittedOptions);
        Assert.Equal([1, 2], await ReadAsync(reader, 2));

        async Task CancelFirstEndAsync(ApiKey key, IRequestMessage request)
        {
            if (key == ApiKey.EndTxn && !cancelling.IsCancellationRequested)
            {
                await cancelling.CancelAsync();
                cancelling.Token.ThrowIfCancellationRequested();
            }
        }
    }

    [SkippableFact]
    public async Task Sending_outside_a_transaction_and_nesting_transactions_throw()
    {
        await using var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = "outside" });
        await Assert.ThrowsAsync<InvalidOperationException>(() => SendAsync(producer, "bills", 0, 1));
        await using (await producer.BeginTransactionAsync(Deadline))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => producer.BeginTransactionAsync(Deadline));
        }

        await using var empty = await producer.BeginTransactionAsync(Deadline);
        await empty.CommitAsync(Deadline);
        await Assert.ThrowsAsync<InvalidOperationException>(() => Client.Producer.BeginTransactionAsync(Deadline));
    }

    private Task<RecordPosition> SendAsync(Producer producer, string topic, int partition, int value) =>
        producer.SendAsync(
            topic, null, value, Serdes.For<string>(), Serdes.For<int>(), partition: partition,
            cancellation: Deadline).AsTask();
}
