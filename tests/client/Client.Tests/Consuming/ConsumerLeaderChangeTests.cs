using System.Buffers.Binary;
using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Client.Tests.Consuming;

/// <summary>
/// How a consumer handles leader changes, log truncation and fetch errors, tested against two scripted brokers.
/// </summary>
public sealed class ConsumerLeaderChangeTests : IAsyncLifetime
{
    private const int Leader = 1;
    private const int Follower = 2;

    private static readonly TopicPartition Partition = new("t", 0);
    private static readonly Guid TopicId = Guid.NewGuid();

    private readonly TwoBrokers _brokers = new();
    private readonly ClusterLink _cluster;
    private readonly CancellationToken _deadline = Wait.Token();

    public ConsumerLeaderChangeTests() =>
        _cluster = new ClusterLink(
            _brokers, [new BrokerView(-1, "one", 1)], new ClientOptions { MetadataMaxAge = TimeSpan.FromMinutes(5) });

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task The_consumer_fetches_from_a_replica_in_its_rack_until_that_replica_lacks_the_offset()
    {
        _brokers.OnFetch = (broker, offset, rack) => (broker, offset) switch
        {
            (Leader, 0) => new() { PreferredReadReplica = rack == "near" ? Follower : -1 },
            (Follower, 0) => new() { Records = CreateBatch(0, epoch: 1), HighWatermark = 2 },
            (Follower, _) => new() { ErrorCode = ErrorCode.OffsetOutOfRange },
            _ => new() { Records = CreateBatch(offset, epoch: 1), HighWatermark = 2 },
        };
        await using var consumer = CreateConsumer(new ConsumerOptions { Rack = "near" });
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, (await consumer.NextAsync(_deadline)).Value);
        Assert.Equal(1, (await consumer.NextAsync(_deadline)).Value);
        Assert.Equal(
            ["broker 1 from 0", "broker 2 from 0", "broker 2 from 1", "broker 1 from 1"], _brokers.Fetches.Take(4));
    }

    [Fact]
    public async Task After_an_unclean_leader_change_reading_resumes_at_the_truncation_offset()
    {
        var epoch = 1;
        _brokers.Epoch = () => epoch;
        _brokers.OnFetch = (_, offset, _) => offset < 3 || epoch == 2
            ? new() { Records = CreateBatch(offset, epoch), HighWatermark = 9 }
            : new() { ErrorCode = ErrorCode.NotLeaderOrFollower };
        _brokers.EndOffsetForEpoch = asked => asked == 1 ? 2 : -1;
        await using var consumer = CreateConsumer(new ConsumerOptions());
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        for (var offset = 0; offset < 3; offset++)
        {
            Assert.Equal(offset, (await consumer.NextAsync(_deadline)).Offset);
        }

        epoch = 2;
        var next = await consumer.NextAsync(_deadline);
        Assert.Equal((2L, 2), (next.Offset, next.LeaderEpoch));
    }

    [Fact]
    public async Task Buffered_records_below_the_truncation_offset_are_still_delivered()
    {
        var epoch = 1;
        var fetchedAfterTruncation = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _brokers.Epoch = () => Volatile.Read(ref epoch);
        _brokers.EndOffsetForEpoch = _ => 3;
        _brokers.OnFetch = (_, offset, _) =>
        {
            if (Volatile.Read(ref epoch) == 2)
            {
                fetchedAfterTruncation.TrySetResult();
                return new() { Records = CreateBatch(offset, epoch: offset < 3 ? 1 : 2), HighWatermark = 9 };
            }

            return offset == 0
                ? new() { Records = CreateBatches(0, 1, 2, 3, 4), HighWatermark = 5 }
                : new() { HighWatermark = 5 };
        };
        await using var consumer = CreateConsumer(new ConsumerOptions());
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, (await consumer.NextAsync(_deadline)).Offset);
        Volatile.Write(ref epoch, 2);
        await fetchedAfterTruncation.Task.WaitAsync(_deadline);
        for (var offset = 1; offset < 5; offset++)
        {
            Assert.Equal(offset, (await consumer.NextAsync(_deadline)).Offset);
        }
    }

    [Fact]
    public async Task A_seek_takes_precedence_over_a_concurrently_detected_truncation()
    {
        await using var consumer = CreateConsumer(new ConsumerOptions());
        _brokers.Epoch = () => 2;
        _brokers.OnFetch = (_, offset, _) => new() { Records = CreateBatch(offset, epoch: 2), HighWatermark = 9 };
        var hasMoved = false;
        _brokers.EndOffsetForEpoch = _ =>
        {
            if (!hasMoved)
            {
                consumer.Seek(Partition, 1);
            }

            hasMoved = true;
            return 5;
        };
        await _cluster.GetTopicAsync(Partition.Topic, _deadline);
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 7 });
        consumer.Seek(Partition, 7, leaderEpoch: 1);
        Assert.Equal(1, (await consumer.NextAsync(_deadline)).Offset);
    }

    [Fact]
    public async Task No_record_is_returned_while_a_callback_started_by_a_cancelled_call_is_running()
    {
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var end = new TaskCompletionSource();
        _brokers.OnFetch = (_, offset, _) => new() { Records = CreateBatch(offset, epoch: 1), HighWatermark = 9 };
        await using var consumer = CreateConsumer(new ConsumerOptions());
        consumer.Subscribe([Partition.Topic], new RebalanceCallbacks
        {
            Assigned = _ =>
            {
                called.SetResult();
                return end.Task;
            },
        });
        using var abort = new CancellationTokenSource();
        var first = consumer.NextAsync(abort.Token).AsTask();
        await called.Task.WaitAsync(_deadline);
        await _brokers.WhenFetchedFrom(offset: 1).WaitAsync(_deadline);
        await abort.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        var second = consumer.NextAsync(_deadline).AsTask();
        Assert.False(second.IsCompleted);
        end.SetResult();
        Assert.Equal(0, (await second).Offset);
    }

    [Fact]
    public async Task An_unreadable_record_is_not_committed_before_its_error_is_thrown()
    {
        _brokers.OnFetch = (_, offset, _) =>
            offset == 0 ? new() { Records = CreateBatches(0, -1, 2), HighWatermark = 3 } : new() { HighWatermark = 3 };
        await using var consumer = CreateConsumer(
            new ConsumerOptions { AutoCommitInterval = TimeSpan.Zero }, group: "g");
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, Assert.Single(await consumer.NextBatchAsync(_deadline)).Offset);
        await consumer.CommitAsync(_deadline);
        await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextBatchAsync(_deadline));
        await consumer.CommitAsync(_deadline);
        Assert.Equal([1, 2], _brokers.Commits);
    }

    /// <param name="isLeft">
    /// Whether the application seeks before the error is thrown, which makes the error obsolete.
    /// </param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Buffered_records_are_returned_before_a_fatal_fetch_error_is_thrown(bool isLeft)
    {
        var rejectFetches = false;
        var isRejected = false;
        var rejectionProcessed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _brokers.OnFetch = (_, offset, _) =>
        {
            if (offset == 0)
            {
                return new() { Records = CreateBatches(0, 1, 2), HighWatermark = 3 };
            }

            if (!Volatile.Read(ref rejectFetches))
            {
                return new() { HighWatermark = 3 };
            }

            Volatile.Write(ref isRejected, true);
            return new() { ErrorCode = ErrorCode.TopicAuthorizationFailed };
        };
        _brokers.Epoch = () =>
        {
            // With MetadataMaxAge zero, the client requests metadata after each response. At this point it has
            // therefore processed the rejection.
            if (Volatile.Read(ref isRejected))
            {
                rejectionProcessed.TrySetResult();
            }

            return 1;
        };
        await using var cluster = new ClusterLink(
            _brokers, [new BrokerView(-1, "one", 1)], new ClientOptions { MetadataMaxAge = TimeSpan.Zero });
        await using var consumer =
            new Consumer<string, int>(cluster, null, new ConsumerOptions(), Serdes.For<string>(), Serdes.For<int>());
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, (await consumer.NextAsync(_deadline)).Value);
        Volatile.Write(ref rejectFetches, true);
        await rejectionProcessed.Task.WaitAsync(_deadline);
        Assert.Equal([1, 2], (await consumer.NextBatchAsync(_deadline)).Select(record => record.Value));
        if (isLeft)
        {
            // Stop rejecting fetches, because a rejection after the seek would be a new error.
            Volatile.Write(ref rejectFetches, false);
            consumer.Seek(Partition, 0);
            Assert.Equal(0, (await consumer.NextBatchAsync(_deadline))[0].Value);
            return;
        }

        var rejected = await Assert.ThrowsAsync<ClientException>(async () => await consumer.NextBatchAsync(_deadline));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, rejected.Code);
    }

    /// <summary>
    /// A full batch leaves the rest of a fetch response for the next call, so the buffer may never become empty. An
    /// error must not wait for an empty buffer.
    /// </summary>
    [Fact]
    public async Task A_partition_error_is_thrown_even_if_other_partitions_always_have_buffered_records()
    {
        await using var fetcher =
            new Fetcher(_cluster, new ConsumerOptions(), lane: 0, committed: null, news: () => { });
        var ready = PartitionPosition.At(new TopicPartition("t", 1), new CommittedOffset(0));
        Assert.True(
            fetcher.TryAdd(
                new FetchedRecords(ready, ReadOnlyMemory<byte>.Empty, 0, aborted: null, checkCrcs: false, () => { }),
                1,
                1));
        fetcher.Fail(
            [PartitionPosition.At(Partition, new CommittedOffset(0))],
            new ClientException(ErrorCode.TopicAuthorizationFailed, "refused"));
        Assert.Null(fetcher.Take(tellsFailures: false));
        Assert.Throws<ClientException>(() => fetcher.Take(tellsFailures: true));
        Assert.Same(ready, fetcher.Take(tellsFailures: false)?.Position);
    }

    [Fact]
    public async Task A_seek_discards_the_pending_error_of_an_unreadable_record()
    {
        _brokers.OnFetch = (_, offset, _) =>
            offset == 0 ? new() { Records = CreateBatches(0, -1, 2), HighWatermark = 3 } : new() { HighWatermark = 3 };
        await using var consumer = CreateConsumer(new ConsumerOptions());
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, Assert.Single(await consumer.NextBatchAsync(_deadline)).Offset);
        consumer.Seek(Partition, 0);
        Assert.Equal(0, Assert.Single(await consumer.NextBatchAsync(_deadline)).Offset);
    }

    [Fact]
    public async Task A_damaged_next_batch_does_not_cause_unprocessed_records_to_be_committed()
    {
        _brokers.OnFetch = (_, offset, _) => offset switch
        {
            0 => new() { Records = CreateBatches(0, -2), HighWatermark = 2 },
            1 => new() { Records = CreateBatches(-2), HighWatermark = 2 },
            _ => new() { HighWatermark = 2 },
        };
        var consumer = CreateConsumer(new ConsumerOptions(), group: "g");
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        Assert.Equal(0, Assert.Single(await consumer.NextBatchAsync(_deadline)).Offset);
        await consumer.DisposeAsync();
        Assert.DoesNotContain(_brokers.Commits, offset => offset > 0);
    }

    [Fact]
    public async Task Without_an_offset_reset_policy_a_truncation_throws_with_the_new_end_offset()
    {
        _brokers.Epoch = () => 2;
        _brokers.EndOffsetForEpoch = _ => 5;
        await using var consumer = CreateConsumer(new ConsumerOptions { OffsetReset = OffsetReset.None });
        await _cluster.GetTopicAsync(Partition.Topic, _deadline);
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 7 });
        consumer.Seek(Partition, 7, leaderEpoch: 1);
        var lost = await Assert.ThrowsAsync<OffsetLostException>(async () => await consumer.NextAsync(_deadline));
        Assert.Equal((7L, 5L), (lost.Offset, lost.EndOffset));
    }

    [Fact]
    public async Task A_damaged_batch_is_fetched_again_until_the_application_seeks_past_it()
    {
        _brokers.OnFetch = (_, offset, _) =>
            new() { Records = CreateBatch(offset, epoch: 1, isDamaged: offset == 0), HighWatermark = 2 };
        await using var consumer = CreateConsumer(new ConsumerOptions());
        consumer.Assign(new Dictionary<TopicPartition, long> { [Partition] = 0 });
        await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextAsync(_deadline));
        var damaged =
            await Assert.ThrowsAsync<UnreadableRecordException>(async () => await consumer.NextAsync(_deadline));
        Assert.Equal(
            (ErrorCode.CorruptMessage, Partition, 0L, 1L),
            (damaged.Code, damaged.Partition, damaged.Offset, damaged.NextOffset));
        consumer.Seek(damaged.Partition, damaged.NextOffset);
        Assert.Equal(1, (await consumer.NextAsync(_deadline)).Offset);
    }

    /// <summary>A batch of one record, whose value is its offset.</summary>
    private static Records CreateBatch(long offset, int epoch, bool isDamaged = false)
    {
        using var builder = new RecordBatchBuilder();
        var value = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(value, (int)offset);
        builder.Add(0, null, value);
        var batch = builder.Build();
        RecordBatchHeader.SetBaseOffset(batch, offset);
        RecordBatchHeader.SetLeaderEpoch(batch, epoch);
        batch[^2] ^= isDamaged ? (byte)1 : (byte)0;
        return new Records(batch);
    }

    /// <summary>
    /// Creates one single-record batch per number, at that offset. A negative number creates a bad batch at offset 1:
    /// -1 has a value that cannot be deserialized, and -2 has a CRC mismatch.
    /// </summary>
    private static Records CreateBatches(params int[] numbers)
    {
        var all = new List<byte>();
        foreach (var number in numbers)
        {
            using var builder = new RecordBatchBuilder();
            var batch = number switch
            {
                -1 => builder.Add(0, null, [1]).Build(),
                -2 => CreateBatch(1, epoch: 1, isDamaged: true).Memory.ToArray(),
                _ => CreateBatch(Math.Abs(number), epoch: 1).Memory.ToArray(),
            };
            RecordBatchHeader.SetBaseOffset(batch, number < 0 ? 1 : number);
            all.AddRange(batch);
        }

        return new Records(all.ToArray());
    }

    private Consumer<string, int> CreateConsumer(ConsumerOptions options, string? group = null) =>
        new(_cluster, group, options, Serdes.For<string>(), Serdes.For<int>());

    private sealed class TwoBrokers : ITransport
    {
        private readonly ConcurrentDictionary<long, TaskCompletionSource> _fetchSignals = new();

        public ConcurrentQueue<string> Fetches { get; } = new();

        public ConcurrentQueue<long> Commits { get; } = new();

        public Func<int> Epoch { get; set; } = () => 1;

        /// <summary>Maps the broker id, the fetch offset and the client's rack to a response.</summary>
        public Func<int, long, string, FetchResponse.PartitionData> OnFetch { get; set; } = (_, _, _) => new();

        public Func<int, long> EndOffsetForEpoch { get; set; } = _ => -1;

        public bool RespondsInOrder => true;

        public Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<IBrokerConnection>(new Connection(this, port));

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private IResponseMessage Respond(int broker, IRequestMessage request) => request switch
        {
            MetadataRequest => new MetadataResponse
            {
                Brokers =
                [
                    new() { NodeId = Leader, Host = "one", Port = 1 },
                    new() { NodeId = Follower, Host = "two", Port = 2 },
                ],
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        TopicId = TopicId,
                        Partitions = [new() { LeaderId = Leader, LeaderEpoch = Epoch() }],
                    },
                ],
            },
            OffsetForLeaderEpochRequest ends => new OffsetForLeaderEpochResponse
            {
                Topics =
                [
                    new()
                    {
                        Topic = "t",
                        Partitions =
                        [
                            new()
                            {
                                EndOffset = EndOffsetForEpoch(ends.Topics[0].Partitions[0].LeaderEpoch),
                                LeaderEpoch = 1,
                            },
                        ],
                    }
                ],
            },
            FetchRequest fetch => Fetch(broker, fetch),
            ListOffsetsRequest =>
                new ListOffsetsResponse { Topics = [new() { Name = "t", Partitions = [new() { Offset = 0 }] }] },
            FindCoordinatorRequest => new FindCoordinatorResponse { Coordinators = [new() { NodeId = Leader }] },
            OffsetCommitRequest commit => Commit(commit),
            _ => throw new NotSupportedException(request.GetType().Name),
        };

        /// <summary>
        /// Completes when the consumer fetches from this offset, which shows that it has received the earlier records.
        /// </summary>
        public Task WhenFetchedFrom(long offset) =>
            _fetchSignals.GetOrAdd(offset, _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        private OffsetCommitResponse Commit(OffsetCommitRequest commit)
        {
            Commits.Enqueue(commit.Topics[0].Partitions[0].CommittedOffset);
            return new OffsetCommitResponse { Topics = [new() { Name = "t", Partitions = [new()] }] };
        }

        /// <summary>Creates no fetch session, so that every request lists its partition and offset.</summary>
        private FetchResponse Fetch(int broker, FetchRequest fetch)
        {
            var wanted = fetch.Topics[0].Partitions[0];
            Fetches.Enqueue($"broker {broker} from {wanted.FetchOffset}");
            _fetchSignals.GetOrAdd(wanted.FetchOffset, _ => new(TaskCreationOptions.RunContinuationsAsynchronously))
                .TrySetResult();
            var response = wanted.CurrentLeaderEpoch < Epoch()
                ? new() { ErrorCode = ErrorCode.FencedLeaderEpoch }
                : OnFetch(broker, wanted.FetchOffset, fetch.RackId);
            return new FetchResponse { Responses = [new() { TopicId = TopicId, Partitions = [response] }] };
        }

        private sealed class Connection(TwoBrokers brokers, int broker) : IBrokerConnection
        {
            public bool IsClosed => false;

            public short VersionOf(ApiKey key) => 1;

            public Task<Answer<T>> AskAsync<T>(
                ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
                where T : IResponseMessage => Task.FromResult(new Answer<T>((T)brokers.Respond(broker, request)));

            public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
                Task.CompletedTask;

            public ValueTask DisposeAsync() => ValueTask.CompletedTask;
        }
    }
}
