using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Model;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class SinkTaskTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    private const string Sink = "Milena.Connect.Integration.Tests.Runtime.Plugins.KeepingSink";

    [Fact]
    public async Task Records_are_delivered_with_all_their_fields_and_committed_under_the_connectors_group()
    {
        await connect.Client.SendAsync(
            "orders",
            "\"alice\"",
            """{"apples":2}""",
            [new("tries", "3"u8.ToArray())],
            timestamp: DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000));
        await connect.Client.SendAsync<string, string>("orders", "\"alice\"", null);
        await connect.CreateAsync("orders-sink", ("connector.class", Sink), ("topics", "orders"));

        var records = await WaitForRecordsAsync("orders-sink", 2);

        Assert.Equal(
            ("alice", 2L), (records[0].Key, ((IReadOnlyDictionary<object, object?>)records[0].Value!)["apples"]));
        Assert.Equal((sbyte)3, Assert.Single(records[0].Headers).Value);
        Assert.Equal(new RecordOrigin("orders", 0, 0), records[0].Origin);
        Assert.Equal(1_700_000_000_000, records[0].Timestamp!.Value.ToUnixTimeMilliseconds());
        Assert.True(records[1].IsTombstone);
        var offsets = await connect.WhenCommittedAsync("orders-sink", 2);
        Assert.Equal(
            "orders",
            offsets.GetProperty("offsets")[0].GetProperty("partition").GetProperty("kafka_topic").GetString());
        Assert.Equal(
            2,
            (await connect.Client.Admin.ListGroupOffsetsAsync("connect-orders-sink"))[new TopicPartition(
                "orders", 0)].Offset);
        await connect.WhenTopicIsListedAsync("orders-sink", "orders");
    }

    [Fact]
    public async Task A_retriable_error_redelivers_the_records_while_the_other_task_continues()
    {
        await connect.Client.Admin.CreateTopicAsync("two", 2);
        var tries = new ConcurrentQueue<string>();
        KeepingSink.Hooks["tries"] = (_, records) =>
        {
            if (records.Any(record => record.Origin.Partition == 0) && tries.Count < 3)
            {
                tries.Enqueue(string.Join(',', records.Select(record => record.Value)));
                throw new RetriableException("Not yet.");
            }

            return ValueTask.CompletedTask;
        };
        await connect.CreateAsync(
            "tries",
            ("connector.class", Sink),
            ("topics.regex", "tw."),
            ("tasks.max", "2"),
            ("errors.retry.delay.max.ms", "100"));
        await connect.WhenStateAsync("tries", "RUNNING", tasks: 2);
        await connect.Client.SendAsync("two", "1", "0", partition: 0);
        await connect.Client.SendAsync("two", "2", "1", partition: 1);

        var received = await WaitForRecordsAsync("tries", 2);

        Assert.Equal([0L, 1L], received.Select(record => (long)record.Value!).Order());
        Assert.Equal(3, tries.Count);
        await connect.WhenStateAsync("tries", "RUNNING", tasks: 2);
    }

    [Fact]
    public async Task A_retry_waits_for_the_RetryAfter_delay()
    {
        var tries = new ConcurrentQueue<long>();
        KeepingSink.Hooks["pauses"] = (_, records) =>
        {
            if (records.Count > 0)
            {
                tries.Enqueue(TimeProvider.System.GetTimestamp());
            }

            if (records.Count > 0 && tries.Count == 1)
            {
                throw new RetriableException("Not yet.") { RetryAfter = TimeSpan.FromSeconds(1.5) };
            }

            return ValueTask.CompletedTask;
        };
        await connect.Client.SendAsync("paused", "1", "1");
        await connect.CreateAsync(
            "pauses", ("connector.class", Sink), ("topics", "paused"), ("errors.retry.delay.max.ms", "1"));

        await WaitForRecordsAsync("pauses", 1);

        Assert.True(TimeProvider.System.GetElapsedTime(tries.First(), tries.ElementAt(1)) > TimeSpan.FromSeconds(1.4));
    }

    [Fact]
    public async Task Dead_letters_keep_the_original_bytes_and_carry_error_headers()
    {
        await connect.Client.SendAsync("mixed", "k", "{broken", [new("from", "shop"u8.ToArray())]);
        await connect.Client.SendAsync("mixed", "\"k\"", "13");
        await connect.Client.SendAsync("mixed", "\"k\"", "14");
        await connect.Client.SendAsync("mixed", "\"k\"", "15");
        KeepingSink.Hooks["mixed-sink"] = async (context, records) =>
        {
            foreach (var record in records.Where(record => record.Value is 14L))
            {
                await context.RejectAsync(record, new DataException("14 does not fit."), default);
            }
        };
        await connect.CreateAsync(
            "mixed-sink",
            ("connector.class", Sink),
            ("topics", "mixed"),
            ("errors.tolerance", "all"),
            ("errors.deadletterqueue.topic.name", "dead"),
            ("errors.deadletterqueue.context.headers.enable", "true"),
            ("transforms", "refuse"),
            ("transforms.refuse.type", "org.example.Refuse$Value"),
            ("transforms.refuse.value", "13"));

        var dead = await connect.ReadAsync("dead", 3);

        Assert.Equal(["{broken", "13", "14"], dead.Select(record => record.Value));
        Assert.Equal("k", dead[0].Key);
        Assert.Equal("shop", HeaderOf(dead[0], "from"));
        Assert.Equal(
            [
                "mixed", "0", "0", "mixed-sink", "0", "KEY_CONVERTER", "org.apache.kafka.connect.json.JsonConverter",
                "org.apache.kafka.connect.errors.DataException"
            ],
            new[]
            {
                "topic", "partition", "offset", "connector.name", "task.id", "stage", "class.name",
                "exception.class.name"
            }.Select(name => HeaderOf(dead[0], $"__connect.errors.{name}")));
        Assert.Equal(
            ("TRANSFORMATION", "org.example.Refuse$Value", "13 is refused."),
            (HeaderOf(dead[1], "__connect.errors.stage"), HeaderOf(dead[1], "__connect.errors.class.name"),
                HeaderOf(dead[1], "__connect.errors.exception.message")));
        Assert.Equal("TASK_PUT", HeaderOf(dead[2], "__connect.errors.stage"));
        Assert.Contains(await WaitForRecordsAsync("mixed-sink", 2), record => record.Value is 15L);
    }

    [Fact]
    public async Task A_paused_sink_stays_in_its_group()
    {
        await connect.Client.SendAsync("calm", "1", "1");
        await connect.CreateAsync("calm-sink", ("connector.class", Sink), ("topics", "calm"));
        await WaitForRecordsAsync("calm-sink", 1);
        await connect.DoAsync("PUT", "/connectors/calm-sink/pause");
        await connect.WhenStateAsync("calm-sink", "PAUSED");

        await connect.Client.SendAsync("calm", "2", "2");
        await connect.DoAsync("PUT", "/connectors/calm-sink/resume");

        Assert.Equal([1L, 2L], (await WaitForRecordsAsync("calm-sink", 2)).Select(record => record.Value));
        Assert.Equal(
            ["calm-sink open 1"],
            KeepingSink.Events.Where(text => text.StartsWith("calm-sink", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_stopped_sink_reads_again_from_offsets_that_a_user_sets()
    {
        for (var number = 0; number < 5; number++)
        {
            await connect.Client.SendAsync("back", "1", $"{number}");
        }

        await connect.CreateAsync("back-sink", ("connector.class", Sink), ("topics", "back"));
        await WaitForRecordsAsync("back-sink", 5);
        await connect.WhenStateAsync("back-sink", "RUNNING");
        await connect.DoAsync("PUT", "/connectors/back-sink/stop");
        await connect.WhenStateAsync("back-sink", "STOPPED", tasks: 0);
        var unknown = await connect.SendAsync(
            "PATCH",
            "/connectors/back-sink/offsets",
            """{"offsets":[{"partition":{"kafka_topic":"nowhere","kafka_partition":0},"offset":{"kafka_offset":3}}]}""");
        Assert.Equal(
            (HttpStatusCode.BadRequest, true),
            (unknown.Status,
                unknown.Body.GetProperty("message").GetString()!.Contains("nowhere", StringComparison.Ordinal)));
        await connect.DoAsync(
            "PATCH",
            "/connectors/back-sink/offsets",
            """{"offsets":[{"partition":{"kafka_topic":"back","kafka_partition":0},"offset":{"kafka_offset":3}}]}""");
        await connect.DoAsync("PUT", "/connectors/back-sink/resume");

        Assert.Equal(
            [0L, 1L, 2L, 3L, 4L, 3L, 4L], (await WaitForRecordsAsync("back-sink", 7)).Select(record => record.Value));
    }

    [Fact]
    public async Task A_sink_can_seek_to_another_offset()
    {
        for (var number = 0; number < 4; number++)
        {
            await connect.Client.SendAsync("jumps", "1", $"{number}");
        }

        var hasMoved = false;
        KeepingSink.Hooks["jumps-sink"] = (context, records) =>
        {
            if (records.Count > 0 && !hasMoved)
            {
                hasMoved = true;
                context.Seek(new SinkPartition("jumps", 0), 2);
            }

            return ValueTask.CompletedTask;
        };
        await connect.CreateAsync(
            "jumps-sink", ("connector.class", Sink), ("topics", "jumps"), ("consumer.override.max.poll.records", "1"));

        Assert.Equal([0L, 2L, 3L], (await WaitForRecordsAsync("jumps-sink", 3)).Select(record => record.Value));
    }

    [Fact]
    public async Task Records_are_redelivered_after_a_retriable_flush_failure()
    {
        var hasFailed = false;
        KeepingSink.FlushHooks["flush-sink"] = () =>
        {
            if (KeepingSink.RecordsOf("flush-sink").Count > 0 && !hasFailed)
            {
                hasFailed = true;
                throw new RetriableException("The disk is full.");
            }
        };
        await connect.Client.SendAsync("flush", "1", "1");
        await connect.Client.SendAsync("flush", "2", "2");
        await connect.CreateAsync("flush-sink", ("connector.class", Sink), ("topics", "flush"));

        Assert.Equal([1L, 2L, 1L, 2L], (await WaitForRecordsAsync("flush-sink", 4)).Select(record => record.Value));
        await connect.WhenCommittedAsync("flush-sink", 2);
        await connect.WhenStateAsync("flush-sink", "RUNNING");
    }

    /// <remarks>
    /// After a failed flush, a sink may have discarded its buffer. A second flush during shutdown then succeeds, but
    /// must not lead to a commit.
    /// </remarks>
    [Fact]
    public async Task Records_are_redelivered_after_a_fatal_flush_failure()
    {
        var faults = 1;
        KeepingSink.FlushHooks["drops"] = () =>
        {
            if (KeepingSink.RecordsOf("drops").Count > 0 && Interlocked.Decrement(ref faults) == 0)
            {
                throw new InvalidOperationException("The disk is full.");
            }
        };
        await connect.Client.SendAsync("dropped", "1", "13");
        await connect.CreateAsync("drops", ("connector.class", Sink), ("topics", "dropped"));

        Assert.Equal([13L, 13L], (await WaitForRecordsAsync("drops", 2)).Select(record => record.Value));
    }

    /// <remarks>
    /// Many sinks write their buffer during a put, once it is full. If that write fails, they may discard the buffer.
    /// </remarks>
    [Fact]
    public async Task Buffered_records_are_redelivered_after_a_put_fails()
    {
        const int Count = 20;
        long? lastBuffered = null;
        long? dropped = null;
        KeepingSink.FlushHooks["fails"] = () => lastBuffered = null;
        KeepingSink.Hooks["fails"] = (_, records) =>
        {
            if (records.Count > 0 && dropped is null && lastBuffered is not null)
            {
                dropped = lastBuffered;
                throw new InvalidOperationException("The disk is full.");
            }

            lastBuffered = records.Count > 0 ? (long)records[^1].Value! : lastBuffered;
            return ValueTask.CompletedTask;
        };
        for (var number = 0; number < Count; number++)
        {
            await connect.Client.SendAsync("failing", "1", $"{number}");
        }

        await connect.CreateAsync(
            "fails", ("connector.class", Sink), ("topics", "failing"), ("consumer.override.max.poll.records", "1"));

        Assert.Equal(
            2,
            (await WaitForRecordsAsync("fails", Count + 1))
                .Count(record => record.Value is long number && number == dropped));
    }

    [Fact]
    public async Task No_offset_is_committed_past_a_dead_letter_whose_write_failed()
    {
        await connect.Client.Admin.CreateTopicAsync(
            "small-letters", 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "100" });
        await connect.Client.SendAsync("lost", "1", "1");
        await connect.Client.SendAsync("lost", "1", $"{{{new Random(1).GetHexString(1000)}");
        await connect.Client.SendAsync("lost", "1", "2");
        await connect.CreateAsync(
            "lost-letters",
            ("connector.class", Sink),
            ("topics", "lost"),
            ("errors.tolerance", "all"),
            ("errors.deadletterqueue.topic.name", "small-letters"));
        await connect.WhenStatusAsync(
            "lost-letters",
            status =>
                status.GetProperty("tasks").EnumerateArray().Any(task => ConnectInTest.StateOf(task) == "FAILED"));

        await connect.DoAsync("PUT", "/connectors/lost-letters/stop");
        await connect.WhenStateAsync("lost-letters", "STOPPED", tasks: 0);

        Assert.Empty(
            (await connect.DoAsync("GET", "/connectors/lost-letters/offsets")).GetProperty("offsets").EnumerateArray());
    }

    [Fact]
    public async Task The_offsets_of_a_stopped_sink_include_its_last_commit()
    {
        var putMayFinish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var putStarted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        KeepingSink.Hooks["lingers"] = (_, records) =>
            new ValueTask(records.Count > 0 && putStarted.TrySetResult() ? putMayFinish.Task : Task.CompletedTask);
        await connect.Client.SendAsync("lingering", "1", "1");
        await connect.CreateAsync("lingers", ("connector.class", Sink), ("topics", "lingering"));
        await connect.WhenStateAsync("lingers", "RUNNING");
        await putStarted.Task.InTime();
        await connect.DoAsync("PUT", "/connectors/lingers/stop");

        var offsets = connect.DoAsync("GET", "/connectors/lingers/offsets");
        await connect.WhenStateAsync("lingers", "STOPPED", tasks: 0);
        putMayFinish.SetResult();

        Assert.Equal(1, ConnectInTest.OffsetOf(await offsets));
    }

    [Theory]
    [InlineData(1_048_588, false)]
    [InlineData(3_000_000, false)]
    [InlineData(20_000, true)]
    public async Task The_largest_record_of_a_topic_becomes_a_dead_letter(int maxBytes, bool queueExists)
    {
        var name = $"largest-{maxBytes}";
        var limit = new Dictionary<string, string> { ["max.message.bytes"] = $"{maxBytes}" };
        await connect.Client.Admin.CreateTopicAsync(name, 1, configs: limit);
        if (queueExists)
        {
            await connect.Client.Admin.CreateTopicAsync($"{name}-dead", 1, configs: limit);
        }

        var overhead = ForwardedSize.MeasureBatch(null, new byte[maxBytes], []) - maxBytes;
        var value = new byte[maxBytes - overhead];
        new Random(1).NextBytes(value);
        await using var producer = connect.Client.CreateProducer(
            new ProducerOptions { MaxRequestBytes = 2 * maxBytes, Compression = CompressionCodec.None });
        await producer.SendAsync(name, null, value, partition: 0);

        await connect.CreateAsync(
            name,
            ("connector.class", Sink),
            ("topics", name),
            ("errors.tolerance", "all"),
            ("errors.deadletterqueue.topic.name", $"{name}-dead"),
            ("errors.deadletterqueue.context.headers.enable", "true"));

        await connect.WhenCommittedAsync(name, 1);
        await using var consumer = connect.Client.CreateConsumer<byte[], byte[]>([$"{name}-dead"], group: null);
        var letter = await consumer.NextAsync(Wait.Token());
        Assert.True(value.AsSpan().SequenceEqual(letter.Value));
        Assert.Equal(!queueExists, letter.Headers.Any(header => header.Key == "__connect.errors.offset"));
    }

    [Theory]
    [InlineData("isolated", "true", null, "kept")]
    [InlineData("unisolated", "true", "read_uncommitted", "aborted")]
    [InlineData("repeating", "false", null, "aborted")]
    public async Task An_exactly_once_sink_reads_committed_records_by_default(
        string name, string once, string? isolation, string first)
    {
        await using var producer = connect.Client.CreateProducer(new ProducerOptions { TransactionalId = name });
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(name, null, "\"aborted\""u8.ToArray());
        await transaction.AbortAsync();
        await connect.Client.SendAsync(name, "1", "\"kept\"");
        (string, string)[] overrides = isolation is null ? [] : [("consumer.override.isolation.level", isolation)];

        await connect.CreateAsync(name, [("connector.class", Sink), ("topics", name), ("once", once), .. overrides]);

        Assert.Equal(first, (await WaitForRecordsAsync(name, 1))[0].Value);
    }

    private static string? HeaderOf(ConsumedRecord<string, string> record, string name) =>
        record.Headers.Where(header => header.Key == name)
            .Select(header => Encoding.UTF8.GetString(header.Value!))
            .SingleOrDefault();

    private async Task<List<SinkRecord>> WaitForRecordsAsync(string connector, int count)
    {
        try
        {
            await KeepingSink.RecordsOf(connector).WhenCountAsync(count);
        }
        catch (TimeoutException)
        {
            Assert.Fail(
                $"{connector} has got {KeepingSink.RecordsOf(connector).Count} records, and {count} are expected.\n{connect.Logs}");
        }

        return [.. KeepingSink.RecordsOf(connector)];
    }
}
