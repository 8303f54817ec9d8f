using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.ActorSystems;

[Trait("Set", "Full")]
public sealed class TransactionalStreamTests(NodeFixture node) : StreamTest(node)
{
    private const int RecordsPerPartition = 100;

    private readonly string _name = $"t{Guid.NewGuid():N}";

    private string Output => $"{_name}-out";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Records_in_flight_during_a_rebalance_are_written_once(bool isCooperative)
    {
        await FillAsync(_name, partitions: 4, RecordsPerPartition);
        var settings = CreateConsumerSettings(_name) with { RevokeTimeout = TimeSpan.FromMilliseconds(20) };
        settings = settings with
        {
            Options = settings.Options with
            {
                Assignors = [isCooperative ? Assignor.CooperativeSticky : Assignor.Range],
            },
        };
        var allRead = CreateSignal();
        var moved = CreateSignal();
        var taken = 0;
        var passed = 0;

        // The first stream buffers all records, then stalls until the second stream has received a partition.
        var first = Run(MilenaConsumer.TransactionalSource(settings, Subscriptions.Topics(_name))
            .Select(message =>
            {
                taken++;
                return SignalAndForward(message, taken == 4 * RecordsPerPartition ? allRead : null);
            })
            .Buffer(4 * RecordsPerPartition, OverflowStrategy.Backpressure)
            .SelectAsync(1, async message =>
            {
                passed++;
                if (passed > RecordsPerPartition / 2)
                {
                    await moved.Task;
                }

                return message;
            }));
        await allRead.Task.WaitAsync(Deadline);
        var second = Run(
            MilenaConsumer.TransactionalSource(settings, Subscriptions.Topics(_name))
                .Select(message => SignalAndForward(message, moved)));

        await WhenCopiedAsync(4 * RecordsPerPartition, first, second);
        await Task.WhenAll(first.DrainAndShutdownAsync(), second.DrainAndShutdownAsync()).WaitAsync(Deadline);
        var written = await ReadCommittedOutputAsync();
        Assert.Equal(4, written.Count);
        Assert.All(written, ofPartition => Assert.Equal(Enumerable.Range(0, RecordsPerPartition), ofPartition));

        static TransactionalMessage<string, int> SignalAndForward(
            TransactionalMessage<string, int> message, TaskCompletionSource? signal)
        {
            signal?.TrySetResult();
            return message;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rejected_record_aborts_its_transaction_and_is_never_skipped(bool restartsFlow)
    {
        await FillAsync(_name, partitions: 1, RecordsPerPartition);
        var flow = MilenaProducer.TransactionalFlow(new ProducerSettings<string, int>(Client) { Parallelism = 10 });
        var backoff = TimeSpan.FromMilliseconds(10);
        var source = MilenaConsumer.TransactionalSource(CreateConsumerSettings(_name), Subscriptions.Topics(_name));
        var messages = source.Select(message =>
        {
            // Record 25 gets a 2 MiB key, which is too large to send.
            var key = message.Record.Value == 25 ? new string('x', 2 << 20) : "0";
            var record = new ProducerRecord<string, int>(Output, key, message.Record.Value);
            return ProducerMessage.Single(record, message.PartitionOffset);
        });
        var failing = messages
            .Via(restartsFlow
                ? RestartFlow.OnFailuresWithBackoff(() => flow, RestartSettings.Create(backoff, backoff, 0))
                : flow)
            .ToMaterialized(Sink.Ignore<ProducerResult<string, int, PartitionOffset>>(), DrainingControl.Create)
            .WithAttributes(ActorAttributes.CreateSupervisionStrategy(Deciders.ResumingDecider)).Run(Materializer);
        await Assert.ThrowsAsync<ClientException>(() => failing.StreamCompletion.WaitAsync(Deadline));
        await failing.Control.IsShutdown.WaitAsync(Deadline);
        Assert.InRange(await WhenCommittedAsync(_name, atLeast: 16), 16, 25);

        var restarted = Run(source);
        await WhenCopiedAsync(RecordsPerPartition, restarted);
        await restarted.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, RecordsPerPartition), Assert.Single(await ReadCommittedOutputAsync()));
    }

    [Theory]
    [InlineData("reorders")]
    [InlineData("restarts")]
    [InlineData("filters")]
    public async Task No_offset_is_committed_past_a_record_that_has_not_reached_the_sink(string fault)
    {
        await FillAsync(_name, partitions: 1, RecordsPerPartition);
        var flow = MilenaProducer.TransactionalFlow(
            new ProducerSettings<string, int>(Client) { Parallelism = fault == "reorders" ? 1 : 10 });
        var source = MilenaConsumer.TransactionalSource(CreateConsumerSettings(_name), Subscriptions.Topics(_name));
        var backoff = TimeSpan.FromMilliseconds(10);
        var copying = Flow.Create<TransactionalMessage<string, int>>()
            .Select(message =>
            {
                if (message.Record.Value == 25)
                {
                    throw new FormatException("It fails at one record.");
                }

                return Copy(message);
            });
        var failing = (fault switch
        {
            "reorders" => source.Grouped(2).SelectMany(pair => pair.Reverse()).Select(Copy).Via(flow),
            "restarts" => source.Via(
                RestartFlow.OnFailuresWithBackoff(
                    () => copying.Via(flow), RestartSettings.Create(backoff, backoff, 0))),
            _ => source.Where(message => message.Record.Value != 25).Select(Copy).Via(flow),
        }).ToMaterialized(Sink.Ignore<ProducerResult<string, int, PartitionOffset>>(), DrainingControl.Create).Run(
            Materializer);
        var error =
            await Assert.ThrowsAsync<InvalidOperationException>(() => WhenCopiedAsync(RecordsPerPartition, failing));
        await failing.Control.IsShutdown.WaitAsync(Deadline);

        var restarted = Run(source);
        await WhenCopiedAsync(RecordsPerPartition, restarted);
        await restarted.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, RecordsPerPartition), Assert.Single(await ReadCommittedOutputAsync()));
        Assert.Contains("ProducerMessage.PassThrough", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_removed_from_its_group_commits_nothing(bool notices)
    {
        await FillAsync(_name, partitions: 1, RecordsPerPartition);
        var options = CreateConsumerSettings(_name).Options with { InstanceId = "first" };
        // With rare heartbeats, the member does not notice its removal before it tries to commit.
        options = notices
            ? options
            : options with { HeartbeatInterval = TimeSpan.FromMinutes(4), SessionTimeout = TimeSpan.FromMinutes(20) };
        var read = CreateSignal();
        var lost = CreateSignal();
        var resume = CreateSignal();
        var subscription = Subscriptions.Topics(_name) with { OnRevoke = _ => Task.FromResult(lost.TrySetResult()) };
        var first = Run(
            MilenaConsumer.TransactionalSource(
                CreateConsumerSettings(_name) with { Options = options }, subscription).SelectAsync(
                1, async message =>
                {
                    read.TrySetResult();
                    await resume.Task;
                    return message;
                }));
        await read.Task.WaitAsync(Deadline);
        Assert.Empty((await Client.Admin.RemoveMembersAsync(_name, ["first"], cancellation: Deadline)).Errors);
        var second = Run(
            MilenaConsumer.TransactionalSource(CreateConsumerSettings(_name), Subscriptions.Topics(_name)));
        await (notices ? lost.Task.WaitAsync(Deadline) : WhenCopiedAsync(RecordsPerPartition, second));
        resume.SetResult();

        if (notices)
        {
            await WhenCopiedAsync(RecordsPerPartition, first, second);
            await first.DrainAndShutdownAsync().WaitAsync(Deadline);
        }
        else
        {
            await Assert.ThrowsAnyAsync<ClientException>(() => first.StreamCompletion.WaitAsync(Deadline));
        }

        await second.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, RecordsPerPartition), Assert.Single(await ReadCommittedOutputAsync()));
    }

    [Fact]
    public async Task The_flow_emits_committed_results_and_skips_aborted_input()
    {
        await Client.Admin.CreateTopicAsync(_name, 1, cancellation: Deadline);
        await using (var producer = Client.CreateProducer(new ProducerOptions { TransactionalId = _name }))
        {
            await using var aborted = await producer.BeginTransactionAsync(Deadline);
            await producer.SendAsync(_name, "key", -1, Serdes.For<string>(), Serdes.For<int>(), cancellation: Deadline);
        }

        await SendAsync(_name, 0, 7, 1);
        var result = await MilenaConsumer.TransactionalSource(
            CreateConsumerSettings(_name), Subscriptions.Topics(_name))
            .Select(Copy)
            .Via(MilenaProducer.TransactionalFlow(new ProducerSettings<string, int>(Client), $"{_name}-copier"))
            .RunWith(Sink.First<ProducerResult<string, int, PartitionOffset>>(), Materializer).WaitAsync(Deadline);
        Assert.Equal((7, new RecordPosition(Output, 0, 0)), (result.Message.Records[0].Value, result.Positions[0]));
        Assert.Equal([7], Assert.Single(await ReadCommittedOutputAsync()));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task Two_messages_for_one_record_fail_the_stream_and_leave_the_record_unprocessed(int ofTransaction)
    {
        await FillAsync(_name, partitions: 1, 1);
        var stream = MilenaConsumer.TransactionalSource(CreateConsumerSettings(_name), Subscriptions.Topics(_name))
            .SelectMany(message => new[] { Copy(message), Copy(message) })
            .RunWith(
                MilenaProducer.TransactionalSink(
                    new ProducerSettings<string, int>(Client) { Parallelism = ofTransaction }),
                Materializer);
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => stream.WaitAsync(Deadline));
        Assert.Contains("ProducerMessage.Multi", error.Message, StringComparison.Ordinal);

        await SendAsync(_name, partition: 0, from: 1, count: 1);
        var settings = CreateConsumerSettings(_name) with { StopTimeout = TimeSpan.Zero };
        var next = await MilenaConsumer.TransactionalSource(settings, Subscriptions.Topics(_name))
            .RunWith(Sink.First<TransactionalMessage<string, int>>(), Materializer)
            .WaitAsync(Deadline);
        Assert.Equal(0, next.Record.Offset);
    }

    [Theory]
    [InlineData("drains")]
    [InlineData("continues")]
    [InlineData("splits")]
    public async Task A_record_that_once_had_two_messages_is_not_committed_with_its_first(string ending)
    {
        var source = await MarkFirstRecordAsSplitAsync(maxWait: TimeSpan.FromHours(1));

        // The commit of partition 1 shows that the sink has had the earlier message of partition 0.
        var read = CreateSignal();
        List<TransactionalMessage<string, int>> messages = [];
        var restarted = Run(source.Select(message =>
        {
            messages.Add(message);
            read.TrySetResult();
            var isSecondMessageDue = message.Record.Value < 0;
            return isSecondMessageDue ? messages[0] : message;
        }));
        await read.Task.WaitAsync(Deadline);
        await SendAsync(_name, partition: 1, from: 0, count: 1);
        await WhenCopiedAsync(1, restarted);
        Assert.Equal([0, 1], await GetCommittedOffsetsAsync(_name));

        switch (ending)
        {
            case "drains":
                await restarted.DrainAndShutdownAsync().WaitAsync(Deadline);
                Assert.Equal(2, await WhenCommittedAsync(_name, atLeast: 2));
                break;
            case "continues":
                await SendAsync(_name, partition: 0, from: 1, count: 1);
                await WhenCopiedAsync(3, restarted);
                Assert.Equal([2, 1], await GetCommittedOffsetsAsync(_name));
                break;
            default:
                await SendAsync(_name, partition: 1, from: -1, count: 1);
                await Assert.ThrowsAsync<InvalidOperationException>(
                    () => restarted.StreamCompletion.WaitAsync(Deadline));
                Assert.Equal([0], (await ReadCommittedOutputAsync())["0"]);
                break;
        }
    }

    [Fact]
    public async Task A_corrected_stream_commits_a_record_that_once_had_two_messages_while_its_partition_is_idle()
    {
        var source = await MarkFirstRecordAsSplitAsync(maxWait: TimeSpan.FromMilliseconds(20));

        var corrected = Run(source);

        await WhenCopiedAsync(1, corrected);
        await corrected.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(1, await WhenCommittedAsync(_name, atLeast: 1));
    }

    [Fact]
    public async Task A_second_message_fails_the_stream_also_after_its_partition_was_revoked()
    {
        await FillAsync(_name, partitions: 1, 1);
        var settings = CreateConsumerSettings(_name);
        settings = settings with { Options = settings.Options with { InstanceId = "first" } };
        var lost = CreateSignal();
        var subscription = Subscriptions.Topics(_name) with { OnRevoke = _ => Task.FromResult(lost.TrySetResult()) };
        var stream = Run(MilenaConsumer.TransactionalSource(settings, subscription)
            .SelectMany(message => new[] { Task.CompletedTask, lost.Task }.Select(ready => (message, ready)))
            .SelectAsync(1, async copy =>
            {
                await copy.ready;
                return copy.message;
            }));
        await WhenCopiedAsync(1, stream);

        await Client.Admin.RemoveMembersAsync(_name, ["first"], cancellation: Deadline);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => stream.StreamCompletion.WaitAsync(Deadline));
        Assert.Contains("second message for offset 0", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Settings_that_cannot_guarantee_exactly_once_are_rejected()
    {
        Assert.Throws<ArgumentException>(
            () => MilenaConsumer.TransactionalSource(
                CreateConsumerSettings("g") with { Group = null }, Subscriptions.Topics("t")));
        Assert.Throws<ArgumentException>(
            () => MilenaConsumer.TransactionalSource(
                CreateConsumerSettings("g"), Subscriptions.Assignment(new TopicPartition("t", 0))));
        Assert.Throws<ArgumentException>(
            () => MilenaProducer.TransactionalSink(
                new ProducerSettings<string, int>(Client) { Producer = Client.Producer }));
    }

    /// <summary>Fails a stream by two messages for the only record, and returns the source for its restart.</summary>
    private async Task<Source<TransactionalMessage<string, int>, IConsumerControl>> MarkFirstRecordAsSplitAsync(
        TimeSpan maxWait)
    {
        await FillAsync(_name, partitions: 2, count: 0);
        await SendAsync(_name, partition: 0, from: 0, count: 1);
        var settings = CreateConsumerSettings(_name) with { RevokeTimeout = maxWait };
        var source = MilenaConsumer.TransactionalSource(settings, Subscriptions.Topics(_name));
        var sink = MilenaProducer.TransactionalSink(new ProducerSettings<string, int>(Client) { Parallelism = 1 });
        var failing = source.SelectMany(message => new[] { Copy(message), Copy(message) })
            .ToMaterialized(sink, DrainingControl.Create)
            .Run(Materializer);
        await Assert.ThrowsAsync<InvalidOperationException>(() => failing.StreamCompletion.WaitAsync(Deadline));
        await failing.Control.IsShutdown.WaitAsync(Deadline);
        return source;
    }

    private static TaskCompletionSource CreateSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ProducerMessage<string, int, PartitionOffset> Copy(TransactionalMessage<string, int> message) =>
        ProducerMessage.Single(
            new ProducerRecord<string, int>(Output, $"{message.Record.Partition}", message.Record.Value),
            message.PartitionOffset);

    private DrainingControl<Done> Run(Source<TransactionalMessage<string, int>, IConsumerControl> source) =>
        source.Select(Copy)
            .ToMaterialized(
                MilenaProducer.TransactionalSink(new ProducerSettings<string, int>(Client)), DrainingControl.Create)
            .Run(Materializer);

    /// <summary>
    /// Waits until <paramref name="count"/> records are committed. If a stream fails first, rethrows its error.
    /// </summary>
    private async Task WhenCopiedAsync(long count, params DrainingControl<Done>[] streams)
    {
        var ended = Task.WhenAny(streams.Select(stream => stream.StreamCompletion));
        await Wait.WhenAsync(
            () => Task.WhenAny(Node.Broker.NextChangeAsync(), ended),
            async () => ended.IsCompleted || (await GetCommittedOffsetsAsync(_name)).Sum() >= count);
        await (ended.IsCompleted ? await ended : Task.CompletedTask);
    }

    /// <summary>Reads the committed output, grouped by source partition, up to a sentinel record.</summary>
    private async Task<ILookup<string?, int>> ReadCommittedOutputAsync()
    {
        await Client.SendAsync(Output, "end", 0, Deadline);
        await using var reader = Client.CreateConsumer<string, int>(
            [Output], group: null, new ConsumerOptions { ReadCommitted = true });
        var records = new List<ConsumedRecord<string, int>>();
        while (await reader.NextAsync(Deadline) is { Key: not "end" } record)
        {
            records.Add(record);
        }

        return records.ToLookup(record => record.Key, record => record.Value);
    }
}
