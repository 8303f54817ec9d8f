using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class ConsumerPositionOnMilenaTests(NodeFixture node) : ConsumerPositionTests(node);

[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class ConsumerPositionOnKafkaTests(KafkaFixture kafka) : ConsumerPositionTests(kafka);

public abstract class ConsumerPositionTests(IServer server) : ConsumerTest(server)
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [SkippableFact]
    public async Task Reading_resumes_at_the_seek_position()
    {
        var partition = new TopicPartition("seek", 0);
        CreateTopic("seek", 1, ("retention.ms", "-1"));
        for (var hour = 0; hour < 5; hour++)
        {
            await Client.SendAsync<string, int>(
                "seek", null, hour, timestamp: Noon.AddHours(hour), cancellation: Deadline);
        }

        await using var consumer = Client.CreateConsumer<string, int>();
        consumer.Assign(partition);
        Assert.Equal([0, 1], await ReadAsync(consumer, 2));
        consumer.Seek(partition, 4);
        Assert.Equal([4], await ReadAsync(consumer, 1));
        consumer.SeekToTime(Noon.AddMinutes(90));
        Assert.Equal([2, 3], await ReadAsync(consumer, 2));
        consumer.SeekToBeginning(partition);
        Assert.Equal([0], await ReadAsync(consumer, 1));
        Assert.Equal((1L, 4L), (consumer.Position(partition), consumer.Lag(partition)));
        consumer.SeekToEnd(partition);
        await ReadUntilAsync(consumer, () => consumer.Position(partition) == 5, "the end");
        await SendAsync("seek", 0, 9, 1);
        Assert.Equal([9], await ReadAsync(consumer, 1));
        Assert.Throws<InvalidOperationException>(() => consumer.Seek(new TopicPartition("seek", 1), 0));
    }

    [SkippableFact]
    public async Task Lag_is_reported_after_a_seek_or_reassignment_even_without_new_records()
    {
        var partition = new TopicPartition("anew", 0);
        CreateTopic("anew", 1);
        await SendAsync("anew", 0, 7, 1);
        await using var consumer = Client.CreateConsumer<string, int>();
        consumer.Assign(partition);
        Assert.Equal([7], await ReadAsync(consumer, 1));
        Assert.Equal(0, consumer.Lag(partition));
        consumer.Seek(partition, 1);
        await ReadUntilAsync(consumer, () => consumer.Lag(partition) == 0, "the lag after a seek");
        consumer.Unassign(partition);
        consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = 1 });
        await ReadUntilAsync(consumer, () => consumer.Lag(partition) == 0, "the lag after an assignment");
    }

    [SkippableTheory]
    [InlineData(null)]
    [InlineData("early")]
    public async Task A_seek_before_the_first_read_sets_the_start_position(string? group)
    {
        var topic = $"early-{group}";
        CreateTopic(topic, 1, ("retention.ms", "-1"));
        for (var hour = 0; hour < 5; hour++)
        {
            await Client.SendAsync<string, int>(
                topic, null, hour, timestamp: Noon.AddHours(hour), cancellation: Deadline);
        }

        await using var consumer = Client.CreateConsumer<string, int>([topic], group);
        consumer.SeekToTime(Noon.AddHours(3));
        Assert.Equal([3], await ReadAsync(consumer, 1));
        consumer.SeekToBeginning();
        Assert.Equal([0, 1], await ReadAsync(consumer, 2));
        await consumer.UnsubscribeAsync();
        consumer.Subscribe([topic]);
        consumer.SeekToTime(Noon.AddHours(4));
        Assert.Equal([4], await ReadAsync(consumer, 1));
    }

    [SkippableFact]
    public async Task Beginning_end_and_timestamp_offsets_can_be_queried_without_an_assignment()
    {
        var partitions = new[] { new TopicPartition("ask", 0), new TopicPartition("ask", 1) };
        CreateTopic("ask", 2, ("retention.ms", "-1"));
        for (var hour = 0; hour < 3; hour++)
        {
            await Client.Producer.SendAsync(
                "ask", null, [1], partition: 0, timestamp: Noon.AddHours(hour), cancellation: Deadline);
        }

        await using var consumer = Client.CreateConsumer<string, int>();
        Assert.Equal(
            [0L, 0L],
            (await consumer.BeginningOffsetsAsync(partitions, Deadline))
                .OrderBy(pair => pair.Key.Partition)
                .Select(pair => pair.Value));
        Assert.Equal(
            [3L, 0L],
            (await consumer.EndOffsetsAsync(partitions, Deadline))
                .OrderBy(pair => pair.Key.Partition)
                .Select(pair => pair.Value));
        var found = await consumer.OffsetsForTimesAsync(
            partitions.ToDictionary(partition => partition, _ => Noon.AddMinutes(30)), Deadline);
        Assert.Equal(new TimedOffset(1, Noon.AddHours(1)), Assert.Single(found).Value);
    }

    [SkippableFact]
    public async Task Without_a_valid_offset_the_OffsetReset_option_chooses_the_start()
    {
        CreateTopic("reset", 1, ("retention.ms", "-1"));
        var partition = new TopicPartition("reset", 0);
        var now = DateTimeOffset.UtcNow;
        for (var hours = 3; hours > 0; hours--)
        {
            await Client.SendAsync<string, int>(
                "reset", null, hours, timestamp: now.AddHours(-hours), cancellation: Deadline);
        }

        Assert.Equal(3, await ReadFromInvalidOffsetAsync(OffsetReset.Earliest));
        Assert.Equal(2, await ReadFromInvalidOffsetAsync(OffsetReset.ByDuration(TimeSpan.FromMinutes(150))));
        var lost = await Assert.ThrowsAsync<OffsetLostException>(() => ReadFromInvalidOffsetAsync(OffsetReset.None));
        Assert.Equal((partition, (long?)77), (lost.Partition, lost.Offset));

        await using var latest = Client.CreateConsumer<string, int>(
            options: new ConsumerOptions { OffsetReset = OffsetReset.Latest });
        latest.Assign(partition);
        await ReadUntilAsync(latest, () => latest.Position(partition) == 3, "the end");
        await SendAsync("reset", 0, 0, 1);
        Assert.Equal([0], await ReadAsync(latest, 1));

        async Task<int> ReadFromInvalidOffsetAsync(OffsetReset reset)
        {
            await using var consumer = Client.CreateConsumer<string, int>(
                options: new ConsumerOptions { OffsetReset = reset });
            consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = 77 });
            return (await ReadAsync(consumer, 1))[0];
        }
    }

    [SkippableFact]
    public async Task A_consumer_without_a_group_that_began_at_the_end_reads_all_of_an_added_partition()
    {
        const string Topic = "grown-while-read";
        CreateTopic(Topic, 1);
        await SendAsync(Topic, 0, 0, 1);
        var options = new ConsumerOptions { OffsetReset = OffsetReset.Latest };
        await using var consumer = Client.CreateConsumer<string, int>([Topic], group: null, options);
        await ReadUntilAsync(consumer, () => HasReached(partition: 0, offset: 1), "the end of the first partition");

        AddPartitions(Topic, 2);
        await SendAsync(Topic, 1, 10, 3);
        var records =
            await ReadUntilAsync(consumer, () => HasReached(partition: 1, offset: 3), "the end of the added partition");
        Assert.Equal([10, 11, 12], records.Select(record => record.Value));

        bool HasReached(int partition, long offset) =>
            consumer.Assignment.Count > partition && consumer.Position(new TopicPartition(Topic, partition)) == offset;
    }

    [SkippableFact]
    public async Task A_paused_partition_keeps_its_buffered_records_while_others_are_read()
    {
        CreateTopic("pause", 2);
        var first = new TopicPartition("pause", 0);
        var second = new TopicPartition("pause", 1);
        await SendAsync("pause", 0, 0, 10);
        await using var consumer = Client.CreateConsumer<string, int>();
        consumer.Assign(first, second);
        Assert.Equal([0, 1, 2], await ReadAsync(consumer, 3));
        consumer.Pause(first);
        Assert.Equal([first], consumer.Paused);
        await SendAsync("pause", 1, 100, 2);
        Assert.Equal([100, 101], await ReadAsync(consumer, 2));
        consumer.Resume(first);
        Assert.Equal([3, 4, 5, 6, 7, 8, 9], await ReadAsync(consumer, 7));
    }

    [SkippableFact]
    public async Task Partitions_can_be_assigned_and_unassigned_incrementally()
    {
        CreateTopic("more", 2);
        var first = new TopicPartition("more", 0);
        var second = new TopicPartition("more", 1);
        await using var consumer = Client.CreateConsumer<string, int>();
        consumer.Assign(first);
        await SendAsync("more", 0, 0, 2);
        Assert.Equal([0], await ReadAsync(consumer, 1));
        consumer.AssignMore(second);
        await SendAsync("more", 1, 10, 1);
        Assert.Equal([1, 10], (await ReadAsync(consumer, 2)).Order());
        consumer.Unassign(first);
        await SendAsync("more", 0, 2, 1);
        await SendAsync("more", 1, 11, 1);
        Assert.Equal([11], await ReadAsync(consumer, 1));
        Assert.Equal([second], consumer.Assignment);
        Assert.Throws<InvalidOperationException>(() => consumer.Subscribe(["more"]));
        await consumer.UnsubscribeAsync();
        consumer.Subscribe(["more"]);
        Assert.Throws<InvalidOperationException>(() => consumer.Assign(first));
    }

    [SkippableFact]
    public async Task A_deserialization_error_identifies_the_record_and_reading_continues_after_it()
    {
        CreateTopic("text", 1, ("retention.ms", "-1"));
        await SendAsync("text", 0, 1, 1);
        await Client.Producer.SendAsync(
            "text", null, "seven"u8.ToArray(), headers: [new("trace", [7])], timestamp: Noon, cancellation: Deadline);
        await SendAsync("text", 0, 2, 2);
        await using var consumer = Client.CreateConsumer<string, int>(["text"], group: null);
        var batch = new List<ConsumedRecord<string, int>>();
        while (batch.Count == 0)
        {
            batch.AddRange(await consumer.NextBatchAsync(Deadline));
        }

        Assert.Equal([1], batch.Select(record => record.Value));
        var unreadable =
            await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextBatchAsync(Deadline));
        Assert.Equal(
            (new TopicPartition("text", 0), 1L, "seven"),
            (unreadable.Partition, unreadable.Offset, Encoding.UTF8.GetString(unreadable.Value!)));
        Assert.Equal(("trace", Noon), (Assert.Single(unreadable.Headers).Key, unreadable.Timestamp));
        Assert.Equal([2, 3], await ReadAsync(consumer, 2));
    }

    [SkippableFact]
    public async Task Records_above_the_byte_limits_are_delivered_and_batches_honor_MaxBatchRecords()
    {
        CreateTopic("large", 2);
        for (var i = 0; i < 4; i++)
        {
            await Client.Producer.SendAsync("large", null, new byte[50_000], partition: i % 2, cancellation: Deadline);
        }

        await using var consumer = Client.CreateConsumer<string, byte[]>(
            ["large"],
            group: null,
            new ConsumerOptions
            {
                MaxPartitionBytes = 1000,
                MaxBytes = 2000,
                MaxWaitingBytes = 1000,
                MaxBatchRecords = 3,
            });
        var sizes = new List<int>();
        while (sizes.Sum() < 4)
        {
            sizes.Add((await consumer.NextBatchAsync(Deadline)).Count);
        }

        Assert.Equal(4, sizes.Sum());
        Assert.All(sizes, size => Assert.InRange(size, 1, 3));
    }

    [SkippableFact]
    public async Task Read_committed_consumers_skip_aborted_transactions()
    {
        CreateTopic("money", 1);
        WriteTransaction("money", "aborted", commit: false);
        WriteTransaction("money", "committed", commit: true);
        await using var committed = Client.CreateConsumer<byte[], string>(
            ["money"], group: null, new ConsumerOptions { ReadCommitted = true });
        Assert.Equal("committed", (await committed.NextAsync(Deadline)).Value);
        await using var all = Client.CreateConsumer<byte[], string>(["money"], group: null);
        Assert.Equal("aborted", (await all.NextAsync(Deadline)).Value);
        Assert.Equal("committed", (await all.NextAsync(Deadline)).Value);
    }

    private void WriteTransaction(string topic, string value, bool commit)
    {
        // Key type 1 selects the transaction coordinator.
        var find = Ask<FindCoordinatorResponse>(
            ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["payer"] });
        Assert.NotEqual(ErrorCode.TransactionalIdAuthorizationFailed, find.Coordinators[0].ErrorCode);
        InitProducerIdResponse producer = null!;
        Wait.Until(
            () => (producer = Ask<InitProducerIdResponse>(
                ApiKey.InitProducerId,
                4,
                new InitProducerIdRequest { TransactionalId = "payer", TransactionTimeoutMs = 60_000 })).ErrorCode
                == ErrorCode.None,
            () => $"a producer id: {producer.ErrorCode}, coordinator {find.Coordinators[0].ErrorCode}");
        var added = Ask<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, 3, new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = "payer",
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = topic, Partitions = [0] }],
        });
        Assert.Equal(ErrorCode.None, added.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            BaseSequence = 0,
            IsTransactional = true
        };
        builder.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, Encoding.UTF8.GetBytes(value));
        var written = Ask<ProduceResponse>(ApiKey.Produce, 11, new ProduceRequest
        {
            TransactionalId = "payer",
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new() { Name = topic, PartitionData = [new() { Index = 0, Records = new Records(builder.Build()) }] },
            ],
        });
        Assert.Equal(ErrorCode.None, written.Responses[0].PartitionResponses[0].ErrorCode);
        var end = new EndTxnRequest
        {
            TransactionalId = "payer",
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            Committed = commit
        };
        Assert.Equal(ErrorCode.None, Ask<EndTxnResponse>(ApiKey.EndTxn, 4, end).ErrorCode);
    }
}
