using System.Threading.Channels;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Client.Tests.Consuming;

/// <summary>
/// A consumer resumes or seeks a partition while its long-polling fetch is pending. The tests answer each fetch
/// manually.
/// </summary>
public sealed class PauseAndResumeTests : IAsyncLifetime
{
    private const int MaxWaitMs = 500;

    private static readonly TopicPartition Idle = new("t", 0);
    private static readonly TopicPartition Busy = new("t", 1);
    private static readonly Guid TopicId = Guid.NewGuid();

    private readonly Broker _broker = new();
    private readonly ClusterLink _cluster;
    private readonly Consumer<string, string> _consumer;
    private readonly CancellationToken _deadline = Wait.Token();

    public PauseAndResumeTests()
    {
        _cluster = new ClusterLink(_broker, [new BrokerView(-1, "one", 1)], new ClientOptions());
        _consumer = new(_cluster, null, new ConsumerOptions(), Serdes.For<string>(), Serdes.For<string>());
    }

    public async Task InitializeAsync()
    {
        await _cluster.GetTopicAsync(Idle.Topic, _deadline);
        _consumer.Assign(new Dictionary<TopicPartition, long> { [Idle] = 0, [Busy] = 0 });
    }

    public async Task DisposeAsync()
    {
        await _consumer.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_resumed_partition_does_not_wait_for_the_fetch_of_an_idle_one()
    {
        var held = await PauseBusyAndHoldIdleFetchAsync();
        _consumer.Resume(Busy);
        for (var offset = 0; offset < 3; offset++)
        {
            var next = await ExpectFetchAsync(Busy);
            Assert.NotSame(held.Connection, next.Connection);
            next.Respond(Busy, offset);
            Assert.Equal(offset, (await _consumer.NextAsync(_deadline)).Offset);
        }
    }

    [Fact]
    public async Task A_partition_does_not_wait_for_a_pending_fetch_after_a_seek()
    {
        await ExpectFetchAsync(Idle, Busy);
        _consumer.Seek(Busy, 7);
        (await ExpectFetchAsync(Busy)).Respond(Busy, 7);
        Assert.Equal(7, (await _consumer.NextAsync(_deadline)).Offset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Idle_partitions_are_merged_back_into_one_long_polling_fetch(bool isHeldCompletedFirst)
    {
        var held = await PauseBusyAndHoldIdleFetchAsync();
        _consumer.Resume(Busy);
        var extra = await ExpectFetchAsync(Busy);
        // The extra fetch has a short wait and uses no fetch session (epoch -1).
        Assert.Equal((MaxWaitMs / 50, -1), (extra.Request.MaxWaitMs, extra.Request.SessionEpoch));
        if (isHeldCompletedFirst)
        {
            held.Respond(Idle, 0);
            await _consumer.NextAsync(_deadline);
            extra.Respond();
        }
        else
        {
            extra.Respond();
            extra = await ExpectFetchAsync(Busy);
            held.Respond();
            extra.Respond();
        }

        // The client may see the two responses in either order, so more short fetches may come first.
        var next = await _broker.Fetches.Reader.ReadAsync(_deadline);
        while (next.Request.MaxWaitMs < MaxWaitMs)
        {
            next.Respond();
            next = await _broker.Fetches.Reader.ReadAsync(_deadline);
        }

        Assert.Equal([Idle.Partition, Busy.Partition], next.Partitions);
        Assert.Same(held.Connection, next.Connection);
    }

    private async Task<Fetch> PauseBusyAndHoldIdleFetchAsync()
    {
        var first = await ExpectFetchAsync(Idle, Busy);
        _consumer.Pause(Busy);
        first.Respond();
        var held = await ExpectFetchAsync(Idle);
        Assert.Equal(MaxWaitMs, held.Request.MaxWaitMs);
        return held;
    }

    private async Task<Fetch> ExpectFetchAsync(params TopicPartition[] expected)
    {
        var fetch = await _broker.Fetches.Reader.ReadAsync(_deadline);
        Assert.Equal(expected.Select(partition => partition.Partition), fetch.Partitions);
        return fetch;
    }

    private sealed record Fetch(FetchRequest Request, Connection Connection)
    {
        public TaskCompletionSource<IResponseMessage> Response { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IEnumerable<int> Partitions =>
            Request.Topics[0].Partitions.Select(partition => partition.Partition).Order();

        /// <summary>Returns no records and creates no session, so that each request lists all its partitions.</summary>
        public void Respond() => Response.SetResult(new FetchResponse());

        public void Respond(TopicPartition partition, long offset)
        {
            using var builder = new RecordBatchBuilder();
            var batch = builder.Add(0, null, [1]).Build();
            RecordBatchHeader.SetBaseOffset(batch, offset);
            FetchResponse.PartitionData data = new()
            {
                PartitionIndex = partition.Partition,
                Records = new Records(batch),
                HighWatermark = 9,
            };
            Response.SetResult(new FetchResponse { Responses = [new() { TopicId = TopicId, Partitions = [data] }] });
        }
    }

    private sealed class Broker : ITransport
    {
        public Channel<Fetch> Fetches { get; } = Channel.CreateUnbounded<Fetch>();

        public bool RespondsInOrder => true;

        public Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<IBrokerConnection>(new Connection(this));

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class Connection(Broker broker) : IBrokerConnection
    {
        public bool IsClosed => false;

        public short VersionOf(ApiKey key) => 1;

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            if (request is FetchRequest asked)
            {
                var fetch = new Fetch(asked, this);
                await broker.Fetches.Writer.WriteAsync(fetch, cancellation);
                return new Answer<T>((T)await fetch.Response.Task.WaitAsync(cancellation));
            }

            return new Answer<T>((T)(IResponseMessage)new MetadataResponse
            {
                Brokers = [new() { NodeId = 1, Host = "one", Port = 1 }],
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        TopicId = TopicId,
                        Partitions = [new() { LeaderId = 1 }, new() { PartitionIndex = 1, LeaderId = 1 }],
                    },
                ],
            });
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            Task.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
