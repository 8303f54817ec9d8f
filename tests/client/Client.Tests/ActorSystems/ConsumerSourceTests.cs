using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client.Akka;
using Milena.Model;
using Milena.Support;
using Directive = Akka.Streams.Supervision.Directive;

namespace Milena.Client.Tests.ActorSystems;

public sealed class ConsumerSourceTests(NodeFixture node) : StreamTest(node)
{
    [Fact]
    public async Task A_stream_that_is_drained_commits_all_that_it_processed_and_leaves_its_group()
    {
        await FillAsync("drain", 2, 1000);
        var processed = new ConcurrentQueue<int>();
        var partlyProcessed = new TaskCompletionSource();
        var control = MilenaConsumer.CommittableSource(
            CreateConsumerSettings("drainers"), Subscriptions.Topics("drain"))
            .SelectAsync(4, async message =>
            {
                await Task.Yield();
                return message;
            })
            .Select(message =>
            {
                processed.Enqueue(message.Record.Value);
                if (processed.Count == 700)
                {
                    partlyProcessed.SetResult();
                }

                return message.CommittableOffset;
            })
            .ToMaterialized(Committer.Sink(), DrainingControl.Create).Run(Materializer);
        await partlyProcessed.Task.WaitAsync(Deadline);
        await control.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(processed.Count, (await GetCommittedOffsetsAsync("drainers")).Sum());
        Assert.Equal(0, await CountMembersAsync("drainers"));
    }

    [Fact]
    public async Task A_failed_stream_restarts_at_the_failed_record()
    {
        await FillAsync("fail", 1, 10);
        var processed = new ConcurrentQueue<int>();
        var hasFailed = false;
        var source = RestartSource.OnFailuresWithBackoff(
            () => MilenaConsumer.CommittableSource(CreateConsumerSettings("failers"), Subscriptions.Topics("fail"))
                .MapMaterializedValue(_ => NotUsed.Instance)
                .Select(message =>
                {
                    if (message.Record.Value == 6 && !hasFailed)
                    {
                        hasFailed = true;
                        throw new InvalidOperationException("six");
                    }

                    processed.Enqueue(message.Record.Value);
                    return message.CommittableOffset;
                })
                .Via(Committer.BatchFlow(new CommitterSettings { MaxInterval = TimeSpan.FromMilliseconds(20) })),
            RestartSettings.Create(TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(1), 0.2));
        await source.TakeWhile(_ => processed.Count < 10)
            .RunWith(Sink.Ignore<ICommittable>(), Materializer)
            .WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, 10), processed);
    }

    [Fact]
    public async Task A_partition_source_completes_when_its_partition_moves_to_another_member()
    {
        await FillAsync("parts", 4, 100);
        var first = new Share();
        var second = new Share();
        var drainFirst = RunEachPartition("sharers", "parts", first);
        await first.WhenAsync(() => first.Sources == 4);
        var drainSecond = RunEachPartition("sharers", "parts", second);
        await second.WhenAsync(() => second.Sources == 2);
        await first.WhenAsync(() => first.Sources == 2);
        for (var partition = 0; partition < 4; partition++)
        {
            await SendAsync("parts", partition, 100, 1);
        }

        await first.WhenAsync(() => first.Values.Count(value => value == 100) == 2);
        await second.WhenAsync(() => second.Values.Count(value => value == 100) == 2);
        await drainFirst.DrainAndShutdownAsync().WaitAsync(Deadline);
        await second.WhenAsync(() => second.Sources == 4);
        await drainSecond.DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal([101L, 101, 101, 101], await GetCommittedOffsetsAsync("sharers"));
        await first.WhenAsync(() => first.Sources == 0);
        await second.WhenAsync(() => second.Sources == 0);
    }

    [Fact]
    public async Task A_manual_offset_source_starts_at_the_offsets_stored_by_the_application()
    {
        await FillAsync("kept", 2, 10);
        var offsets = new ConcurrentDictionary<TopicPartition, long> { [new("kept", 0)] = 7, [new("kept", 1)] = 9 };
        var revoked = new TaskCompletionSource<int>();
        var source = MilenaConsumer.PlainPartitionedManualOffsetSource(
            CreateConsumerSettings("keepers"),
            Subscriptions.Topics("kept"),
            partitions => Task.FromResult<IReadOnlyDictionary<TopicPartition, long>>(
                partitions.ToDictionary(partition => partition, partition => offsets[partition])),
            partitions =>
            {
                revoked.SetResult(partitions.Count);
                return Task.CompletedTask;
            });
        var values = await source.MergeMany(2, partition => partition.Records).Select(record => record.Value).Take(4)
            .RunWith(Sink.Seq<int>(), Materializer).WaitAsync(Deadline);
        Assert.Equal([7, 8, 9, 9], values.Order());
        Assert.Equal(2, await revoked.Task.WaitAsync(Deadline));
        Assert.Empty(await GetCommittedOffsetsAsync("keepers"));
    }

    [Fact]
    public async Task A_rebalance_does_not_wait_for_records_that_the_stream_filters_out()
    {
        await FillAsync("sieve", 2, 3);
        var settings = CreateConsumerSettings("sifters");
        settings = settings with { Options = settings.Options with { MaxPollInterval = TimeSpan.FromHours(1) } };
        var stream = MilenaConsumer.CommittableSource(settings, Subscriptions.Topics("sieve"))
            .Where(message => message.Record.Value == 1)
            .Select(message => message.CommittableOffset)
            .ToMaterialized(Committer.Sink(new CommitterSettings { MaxBatch = 1 }), DrainingControl.Create)
            .Run(Materializer);
        await WhenCommittedAsync("sifters", atLeast: 4);

        await using var other = Client.CreateConsumer<string, int>(["sieve"], "sifters", settings.Options);

        Assert.Equal(2, (await other.NextAsync(Deadline)).Value);
        await stream.DrainAndShutdownAsync().WaitAsync(Deadline);
    }

    [Theory]
    [Trait("Set", "Full")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rebalance_does_not_wait_for_a_group_of_records_to_fill(bool isPartitioned)
    {
        var name = $"crates-{isPartitioned}";
        await FillAsync(name, 2, 3);
        var settings = CreateConsumerSettings(name);
        settings = settings with { Options = settings.Options with { MaxPollInterval = TimeSpan.FromHours(1) } };
        var topics = Subscriptions.Topics(name);
        var source = isPartitioned
            ? MilenaConsumer.CommittablePartitionedSource(settings, topics).MergeMany(2, partition => partition.Records)
            : MilenaConsumer.CommittableSource(settings, topics);
        var pairs = (Source<IEnumerable<CommittableMessage<string, int>>, IConsumerControl>)source
            .GroupBy(2, message => message.Record.Partition)
            .Grouped(2)
            .MergeSubstreams();
        var stream = pairs
            .SelectMany(pair => pair.Select(message => message.CommittableOffset))
            .ToMaterialized(Committer.Sink(new CommitterSettings { MaxBatch = 1 }), DrainingControl.Create)
            .Run(Materializer);
        await WhenCommittedAsync(name, atLeast: 4);

        await using var other = Client.CreateConsumer<string, int>([name], name, settings.Options);

        Assert.Equal(2, (await other.NextAsync(Deadline)).Value);
        await stream.DrainAndShutdownAsync().WaitAsync(Deadline);
    }

    [Fact]
    public async Task A_backpressured_stream_takes_part_in_rebalances_and_loses_no_record()
    {
        await FillAsync("still", 2, 3000);
        var slow = MilenaConsumer.CommittableSource(CreateConsumerSettings("standers"), Subscriptions.Topics("still"))
            .ToMaterialized(Sink.Queue<CommittableMessage<string, int>>(), Keep.Both).Run(Materializer);
        var first = (await slow.Item2.PullAsync().WaitAsync(Deadline)).Value;
        // The slow stream signals no more demand, but must still give up one partition to a new member.
        await using var other = Client.CreateConsumer<string, int>(
            ["still"], "standers", CreateConsumerSettings("standers").Options);
        var record = await other.NextAsync(Deadline);
        Assert.Single(other.Assignment);
        Assert.Equal(0, record.Value);
        var retainedPartitionValues = new List<int>();
        while (retainedPartitionValues.Count < 2999 || retainedPartitionValues[^1] != 2999)
        {
            var next = (await slow.Item2.PullAsync().WaitAsync(Deadline)).Value;
            if (next.Record.Partition != record.Partition)
            {
                retainedPartitionValues.Add(next.Record.Value);
            }
        }

        Assert.Equal(Enumerable.Range(0, 3000), retainedPartitionValues.Distinct().Order());
        await slow.Item1.ShutdownAsync().WaitAsync(Deadline);
        Assert.NotNull(first);
    }

    [Theory]
    [InlineData(Directive.Resume)]
    [InlineData(Directive.Stop)]
    public async Task The_supervision_strategy_handles_deserialization_errors(Directive directive)
    {
        var topic = $"odd-{directive}";
        await Client.Admin.CreateTopicAsync(topic, 1, cancellation: Deadline);
        await Client.SendAsync(topic, "key", 1, Deadline);
        await Client.SendAsync(topic, "key", "no number", Deadline);
        await Client.SendAsync(topic, "key", 3, Deadline);
        var values = MilenaConsumer.PlainSource(
            CreateConsumerSettings("odds"), Subscriptions.Assignment(new TopicPartition(topic, 0)))
            .WithAttributes(ActorAttributes.CreateSupervisionStrategy(_ => directive))
            .Select(record => record.Value).Take(2).RunWith(Sink.Seq<int>(), Materializer).WaitAsync(Deadline);
        if (directive == Directive.Resume)
        {
            Assert.Equal([1, 3], await values);
        }
        else
        {
            Assert.Equal(1, (await Assert.ThrowsAsync<UnreadableRecordException>(() => values)).Offset);
        }
    }

    [Fact]
    public async Task A_stream_ended_by_Take_commits_exactly_the_taken_records()
    {
        await FillAsync("enough", 1, 100);
        var (control, done) = MilenaConsumer.CommittableSource(
            CreateConsumerSettings("modest"), Subscriptions.Topics("enough"))
            .Take(30)
            .Select(message => message.CommittableOffset)
            .ToMaterialized(Committer.Sink(), Keep.Both)
            .Run(Materializer);
        await done.WaitAsync(Deadline);
        // No record is in flight, so the source shuts down without waiting for its timeout.
        await control.IsShutdown.WaitAsync(Deadline);
        Assert.Equal([30L], await GetCommittedOffsetsAsync("modest"));
    }

    [Fact]
    public async Task Sources_leave_their_groups_when_the_actor_system_terminates()
    {
        await FillAsync("end", 1, 5);
        var system = ActorSystem.Create("ending", SlowShutdown);
        var allProcessed = new TaskCompletionSource();
        _ = MilenaConsumer.CommittableSource(CreateConsumerSettings("enders"), Subscriptions.Topics("end"))
            .Select(message =>
            {
                if (message.Record.Value == 4)
                {
                    allProcessed.SetResult();
                }

                return message.CommittableOffset;
            })
            .RunWith(Committer.Sink(), system.Materializer());
        await allProcessed.Task.WaitAsync(Deadline);
        await system.Terminate().WaitAsync(Deadline);
        Assert.Equal([5L], await GetCommittedOffsetsAsync("enders"));
        Assert.Equal(0, await CountMembersAsync("enders"));
    }

    [Fact]
    public async Task Each_record_is_processed_once_while_streams_join_and_leave_the_group()
    {
        await Client.Admin.CreateTopicAsync("traffic", 5, cancellation: Deadline);
        var stopProducing = false;
        var sending = Task.Run(async () =>
        {
            var count = 0;
            for (; !Volatile.Read(ref stopProducing); count += 100)
            {
                await SendAsync("traffic", count / 100 % 5, count, 100);
            }

            return count;
        });

        // Start and drain streams of both kinds while records keep arriving.
        var shares = new List<Share>();
        var running = new Queue<DrainingControl<Done>>();
        for (var round = 0; round < 6; round++)
        {
            var share = new Share();
            shares.Add(share);
            running.Enqueue(
                round % 2 == 0
                    ? RunAllPartitions("travellers", "traffic", share)
                    : RunEachPartition("travellers", "traffic", share));
            await share.WhenAsync(() => share.Values.Count > 500);
            if (round % 3 > 0)
            {
                await running.Dequeue().DrainAndShutdownAsync().WaitAsync(Deadline);
            }
        }

        // Stop producing, and let one final stream consume the remaining records.
        Volatile.Write(ref stopProducing, true);
        var count = await sending.WaitAsync(Deadline);
        var last = new Share();
        running.Enqueue(RunAllPartitions("travellers", "traffic", last));
        while (running.Count > 1)
        {
            await running.Dequeue().DrainAndShutdownAsync().WaitAsync(Deadline);
        }

        var before = shares.Sum(share => share.Values.Count);
        await last.WhenAsync(() => before + last.Values.Count >= count);
        await running.Dequeue().DrainAndShutdownAsync().WaitAsync(Deadline);
        Assert.Equal(Enumerable.Range(0, count), shares.Append(last).SelectMany(share => share.Values).Order());
        Assert.Equal(count, (await GetCommittedOffsetsAsync("travellers")).Sum());
    }

    [Fact]
    public void A_committable_source_without_a_group_is_refused_when_it_runs()
    {
        var source = MilenaConsumer.CommittableSource(
            new ConsumerSettings<string, int>(Client, Group: null), Subscriptions.Topics("any"));
        Assert.Contains(
            "group",
            Assert.Throws<ArgumentException>(
                () => { _ = source.RunWith(Sink.Ignore<CommittableMessage<string, int>>(), Materializer); }).Message);
    }

    private DrainingControl<Done> RunAllPartitions(string group, string topic, Share share) =>
        MilenaConsumer.CommittableSource(WithLongRevoke(group), Subscriptions.Topics(topic))
            .Select(message =>
            {
                share.Change(() => share.Values.Add(message.Record.Value));
                return message.CommittableOffset;
            })
            .ToMaterialized(Committer.Sink(), DrainingControl.Create).Run(Materializer);

    /// <summary>Lets a revocation wait for all in-flight records, even on a busy machine.</summary>
    private ConsumerSettings<string, int> WithLongRevoke(string group) =>
        CreateConsumerSettings(group) with { RevokeTimeout = TimeSpan.FromMinutes(2) };

    private DrainingControl<Done> RunEachPartition(string group, string topic, Share share) =>
        MilenaConsumer.CommittablePartitionedSource(WithLongRevoke(group), Subscriptions.Topics(topic))
            .MergeMany(16, partition => partition.Records.WatchTermination((control, ended) =>
            {
                share.Change(() => share.Sources++);
                ended.ContinueWith(_ => share.Change(() => share.Sources--), TaskScheduler.Default);
                return control;
            }))
            .Select(message =>
            {
                share.Change(() => share.Values.Add(message.Record.Value));
                return message.CommittableOffset;
            })
            .ToMaterialized(Committer.Sink(), DrainingControl.Create).Run(Materializer);

    /// <summary>Tracks one stream: its number of running partition sources and the values it has received.</summary>
    private sealed class Share
    {
        private readonly Lock _lock = new();
        private readonly TestSignal _changed = new();

        public int Sources { get; set; }

        public List<int> Values { get; } = [];

        public void Change(Action change)
        {
            lock (_lock)
            {
                change();
            }

            _changed.Notify();
        }

        public Task WhenAsync(
            Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
                _changed.WhenAsync(
                () =>
                {
                    lock (_lock)
                    {
                        return condition();
                    }
                },
                expected: expected);
    }
}
