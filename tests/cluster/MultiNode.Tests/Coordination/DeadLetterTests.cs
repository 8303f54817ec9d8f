using Milena.Client;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>A share group archives a failed record only after writing it to the dead-letter topic.</summary>
[Trait("Set", "Full")]
public sealed class DeadLetterTests : IAsyncLifetime
{
    private const string Jobs = "jobs";
    private const string DeadLetterTopic = "dlq.jobs";
    private const string DefaultTopic = "dlq.share.jobs";

    private readonly CancellationTokenSource _timeout = new(Wait.Timeout);
    private readonly InProcessCluster _cluster = new(1);
    private readonly CapturedLogs _logs = new();
    private MilenaClient _client = null!;

    private CancellationToken Cancellation => _timeout.Token;

    public async Task InitializeAsync()
    {
        var node = await _cluster.StartAsync(
            1,
            _logs,
            more:
            [
                "--set", "offsets.topic.num.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1",
                "--set", "auto.create.topics.enable=false",
            ]);
        _client = node.CreateClient();
        _cluster.CreateTopic(1, Jobs, 1);
        _cluster.CreateTopic(1, DeadLetterTopic, 1);
        await SetAsync(ConfigResource.Topic(DeadLetterTopic), "errors.deadletterqueue.group.enable", "true");
        await SetAsync(ConfigResource.Group(Jobs), "errors.deadletterqueue.topic.name", DeadLetterTopic);
        await SetAsync(ConfigResource.Group(Jobs), "share.release.backoff.ms", "0");
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _cluster.DisposeAsync();
        _logs.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public async Task A_rejected_record_is_redelivered_while_disk_space_is_low()
    {
        _cluster.CreateTopic(1, "probe", 1);
        await _client.SendAsync(Jobs, "key", "bad", cancellation: Cancellation);
        await SetDiskReserveAsync(long.MaxValue / 4, ErrorCode.KafkaStorageError);
        await using var consumer = CreateConsumer();
        await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);

        var redelivered = await consumer.NextAsync(Cancellation);
        Assert.Equal(("bad", 2), (redelivered.Value, redelivered.DeliveryCount));
        await SetDiskReserveAsync(0, ErrorCode.None);
        await RejectAsync(consumer, [redelivered]);
        Assert.Equal(["bad"], await ReadDeadLettersAsync(1));

        Task SetDiskReserveAsync(long bytes, ErrorCode response)
        {
            Assert.Equal(ErrorCode.None, _cluster.ConfigureBroker(1, null, "milena.disk.reserve.bytes", $"{bytes}"));
            return Wait.UntilAsync(() => _cluster.Produce(1, "probe") == response, () => $"producers get {response}");
        }
    }

    [Fact]
    public async Task An_oversized_dead_letter_is_redelivered_and_earlier_ones_are_written_only_once()
    {
        await SetAsync(ConfigResource.Topic(DeadLetterTopic), "max.message.bytes", "1000");
        await SetAsync(ConfigResource.Topic(DeadLetterTopic), "compression.type", "uncompressed");
        string[] values = [new('a', 400), new('b', 400), new('c', 2000)];
        foreach (var value in values)
        {
            await _client.SendAsync(Jobs, "key", value, cancellation: Cancellation);
        }

        await using var consumer = CreateConsumer();
        var records = new List<ConsumedRecord<string, string>>();
        while (records.Count < values.Length)
        {
            records.AddRange(await consumer.NextBatchAsync(Cancellation));
        }

        await RejectAsync(consumer, records);
        var redelivered = await consumer.NextAsync(Cancellation);
        Assert.Equal(values[2], redelivered.Value);
        await SetAsync(ConfigResource.Topic(DeadLetterTopic), "max.message.bytes", "5000");
        await RejectAsync(consumer, [redelivered]);
        // The replica applies the new limit slightly later than the broker, so keep rejecting redeliveries.
        var fetching = RejectAllAsync();
        Assert.Equal(values, await ReadDeadLettersAsync(3));
        await _timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fetching);

        async Task RejectAllAsync()
        {
            while (true)
            {
                await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);
            }
        }
    }

    [Fact]
    public async Task A_record_that_fits_only_when_compressed_can_be_dead_lettered_under_the_same_size_limit()
    {
        var value = new string('a', 2 << 20);
        await using var producer = _client.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.Zstd, MaxRequestBytes = 4 << 20 });
        await producer.SendAsync(
            Jobs, "key", value, Serdes.For<string>(), Serdes.For<string>(), cancellation: Cancellation);
        await using var consumer = CreateConsumer();

        await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);

        Assert.DoesNotContain(_logs.Messages, message => message.Contains("that it gave up", StringComparison.Ordinal));
        Assert.Equal([value], await ReadDeadLettersAsync(1));
    }

    [Fact]
    public async Task Records_of_the_maximal_size_become_whole_dead_letters_under_the_same_limit()
    {
        // The default of max.message.bytes, less the framing of a batch and of its record.
        const int MaxValueBytes = 1_048_588 - 61 - 11;
        var noise = new byte[MaxValueBytes];
        new Random(1).NextBytes(noise);
        var bytes = Serdes.For<byte[]>();
        await using var producer = _client.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.None, MaxRequestBytes = 4 << 20 });
        await using var consumer = _client.CreateShareConsumer<byte[], byte[]>([Jobs], Jobs);
        await using var reader = _client.CreateConsumer<byte[], byte[]>([DeadLetterTopic], group: null);
        foreach (var (value, hasHeaders) in new[] { (new byte[MaxValueBytes], true), (noise, false) })
        {
            await producer.SendAsync(Jobs, null, value, bytes, bytes, cancellation: Cancellation);
            consumer.Acknowledge(await consumer.NextAsync(Cancellation), Acknowledgement.Reject);

            var letter = await reader.NextAsync(Cancellation);
            Assert.True(value.AsSpan().SequenceEqual(letter.Value));
            Assert.Equal(hasHeaders, letter.Headers.Count > 0);
        }
    }

    [Fact]
    public async Task A_topic_with_a_key_index_takes_the_dead_letters_of_all_keys()
    {
        const string Indexed = "dlq.indexed";
        _cluster.CreateTopic(1, new()
        {
            Name = Indexed,
            NumPartitions = 3,
            ReplicationFactor = 1,
            Configs = [new() { Name = "milena.key.index", Value = "true" }],
        });
        await SetAsync(ConfigResource.Topic(Indexed), "errors.deadletterqueue.group.enable", "true");
        await SetAsync(ConfigResource.Group(Jobs), "errors.deadletterqueue.topic.name", Indexed);
        string[] keys = ["a", "b", "c", "d", "e", "f"];
        foreach (var key in keys)
        {
            await _client.SendAsync(Jobs, key, "bad", cancellation: Cancellation);
        }

        await using var consumer = CreateConsumer();
        await RejectAsync(consumer, await consumer.Take(keys.Length).ToListAsync(Cancellation));

        await using var reader = _client.CreateConsumer<string, string>([Indexed], group: null);
        var letters = await reader.Take(keys.Length).ToListAsync(Cancellation);
        Assert.Equal(keys, letters.Select(letter => letter.Key).Order());
    }

    /// <remarks>A move to another directory closes the log that a reader has just looked up.</remarks>
    [Fact]
    public async Task A_closed_log_is_not_mistaken_for_a_missing_record()
    {
        await _client.SendAsync(Jobs, "key", "bad", cancellation: Cancellation);
        await using var consumer = CreateConsumer();
        var record = await consumer.NextAsync(Cancellation);
        _cluster[1].Replicas.Find(new TopicPartition(Jobs, 0))!.Log.Close();
        await RejectAsync(consumer, [record]);
        Assert.Contains(
            _logs.Messages,
            message => message.Contains("jobs-0 that it gave up from offset 0 on", StringComparison.Ordinal));
    }

    [Fact]
    public async Task By_default_each_job_is_accepted_or_becomes_a_whole_dead_letter()
    {
        const int MaxValueBytes = 1_048_588 - 61 - 100;
        var random = new Random(1);
        var bytes = Serdes.For<byte[]>();
        await using var producer = _client.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.None, MaxRequestBytes = 4 << 20 });
        KeyValuePair<string, byte[]?>[] headers = [new("trace", [1, 2]), new("empty", null)];
        var values = new List<byte[]>();
        for (var number = 0; number < 12; number++)
        {
            var value = new byte[number % 4 == 0 ? MaxValueBytes : random.Next(1000)];
            random.NextBytes(value);
            values.Add(value);
            await producer.SendAsync(Jobs, [(byte)number], value, bytes, bytes, headers, cancellation: Cancellation);
        }

        await using var consumer = _client.CreateShareConsumer<byte[], byte[]>([Jobs], "plain");
        await foreach (var job in consumer.Take(values.Count).WithCancellation(Cancellation))
        {
            consumer.Acknowledge(job, job.Offset % 2 == 0 ? Acknowledgement.Reject : Acknowledgement.Accept);
            await consumer.CommitAsync(Cancellation);
        }

        await using var reader = _client.CreateConsumer<byte[], byte[]>([DefaultTopic], group: null);
        var letters = await reader.Take(values.Count / 2).ToListAsync(Cancellation);
        Assert.Equal([0, 2, 4, 6, 8, 10], letters.Select(letter => (int)letter.Key![0]).Order());
        Assert.All(letters, letter =>
        {
            Assert.True(values[letter.Key![0]].AsSpan().SequenceEqual(letter.Value));
            Assert.Equivalent(headers, letter.Headers.Take(headers.Length), strict: true);
            Assert.Contains(letter.Headers, header => header.Key == "__dlq.errors.offset");
        });
        Assert.Equal("-1", _cluster.SettingOf(1, DefaultTopic, "retention.ms"));
    }

    [Fact]
    public async Task A_dead_letter_that_fails_again_stays_where_it_is()
    {
        await _client.SendAsync(Jobs, "key", "bad", cancellation: Cancellation);
        foreach (var topic in (string[])[Jobs, DefaultTopic])
        {
            await using var consumer = _client.CreateShareConsumer<string, string>([topic], $"plain-{topic}");
            await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);
        }

        var topics = await _client.Admin.ListTopicsAsync(cancellation: Cancellation);
        Assert.Single(topics, topic => topic.Name.StartsWith("dlq.share.", StringComparison.Ordinal));
        Assert.Equal(1, _cluster[1].Replicas.Find(new TopicPartition(DefaultTopic, 0))!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_dead_letter_is_retried_after_the_last_member_has_left()
    {
        await SetAsync(ConfigResource.Group(Jobs), "errors.deadletterqueue.topic.name", "dlq.missing");
        await ExhaustRecordAndLeaveAsync();

        await SetAsync(ConfigResource.Group(Jobs), "errors.deadletterqueue.topic.name", DeadLetterTopic);

        Assert.Equal(["bad"], await ReadDeadLettersAsync(1));
    }

    [Fact]
    public async Task A_retry_for_the_default_topic_writes_no_second_letter_to_the_named_topic()
    {
        // With ACLs, both topics get a dead letter.
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1, more:
        [
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "allow.everyone.if.no.acl.found=true",
            "--set", "offsets.topic.num.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1",
        ]);
        await _client.DisposeAsync();
        _client = node.CreateClient();
        Array.ForEach([Jobs, DeadLetterTopic, DefaultTopic], topic => cluster.CreateTopic(1, topic, 1));
        await SetAsync(ConfigResource.Topic(DeadLetterTopic), "errors.deadletterqueue.group.enable", "true");
        await SetAsync(ConfigResource.Topic(DefaultTopic), "max.message.bytes", "1");
        await SetAsync(ConfigResource.Group(Jobs), "errors.deadletterqueue.topic.name", DeadLetterTopic);
        await _client.SendAsync(Jobs, "key", "bad", cancellation: Cancellation);

        await using var consumer = CreateConsumer();
        await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);
        await RejectAsync(consumer, [await consumer.NextAsync(Cancellation)]);

        Assert.Equal(1, node.Replicas.Find(new TopicPartition(DeadLetterTopic, 0))!.Log.LogEndOffset);
    }

    private async Task ExhaustRecordAndLeaveAsync()
    {
        await _client.SendAsync(Jobs, "key", "bad", cancellation: Cancellation);
        await using var consumer = _client.CreateShareConsumer<string, string>([Jobs], Jobs);
        await foreach (var record in consumer.Take(5).WithCancellation(Cancellation))
        {
            consumer.Acknowledge(record, Acknowledgement.Release);
            await consumer.CommitAsync(Cancellation);
        }
    }

    private Task SetAsync(ConfigResource resource, string name, string value) =>
        _client.Admin.AlterConfigAsync(resource, name, value, Cancellation);

    private ShareConsumer<string, string> CreateConsumer() => _client.CreateShareConsumer<string, string>(
        [Jobs], Jobs, new ShareConsumerOptions { AcceptsByItself = false, MaxWait = TimeSpan.FromMilliseconds(100) });

    private async Task RejectAsync(ShareConsumer<string, string> consumer, List<ConsumedRecord<string, string>> records)
    {
        records.ForEach(record => consumer.Acknowledge(record, Acknowledgement.Reject));
        await consumer.CommitAsync(Cancellation);
    }

    private async Task<List<string>> ReadDeadLettersAsync(int count)
    {
        await using var reader = _client.CreateConsumer<string, string>([DeadLetterTopic], group: null);
        var values = new List<string>();
        while (values.Count < count)
        {
            values.Add((await reader.NextAsync(Cancellation)).Value!);
        }

        return values;
    }
}
