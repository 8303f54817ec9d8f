using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

/// <summary>A send must complete or fail, and never hang, whatever prevents its record from being sent.</summary>
public sealed class SendCompletionTests
{
    private readonly CancellationToken _deadline = Wait.Token();
    private readonly ModelBrokers _brokers = new(partitions: 1);

    [Fact]
    public async Task Records_that_cannot_be_compressed_fail()
    {
        await using var client = Connect(
            new ProducerOptions { Compression = CompressionCodec.Gzip, CompressionLevel = 99, BatchBytes = 1 });
        var sending = Enumerable.Range(0, 3).Select(number => SendAsync(client.Producer, number)).ToList();
        Assert.All(
            await Task.WhenAll(sending.Select(GetErrorCodeAsync)),
            code => Assert.Equal(ErrorCode.UnknownServerError, code));

        static async Task<ErrorCode> GetErrorCodeAsync(Task<RecordPosition> send) =>
            (await Assert.ThrowsAsync<ClientException>(() => send)).Code;
    }

    [Fact]
    public async Task Sends_fail_while_InitProducerId_fails()
    {
        _brokers.OnNonProduceRequest = request => request switch
        {
            InitProducerIdRequest => throw new NotSupportedException("no producer ids"),
            _ => null,
        };
        await using var client = Connect(new ProducerOptions());
        Assert.Equal(
            ErrorCode.UnsupportedVersion,
            (await Assert.ThrowsAsync<ClientException>(() => SendAsync(client.Producer, 1))).Code);
        _brokers.OnNonProduceRequest = request =>
            request is InitProducerIdRequest
                ? new InitProducerIdResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed }
                : null;
        Assert.Equal(
            ErrorCode.ClusterAuthorizationFailed,
            (await Assert.ThrowsAsync<ClientException>(() => SendAsync(client.Producer, 1))).Code);
        _brokers.OnNonProduceRequest = _ => null;
        Assert.Equal(0, (await SendAsync(client.Producer, 1)).Offset);
    }

    [Fact]
    public async Task A_producer_that_outlives_its_client_can_be_disposed()
    {
        var client = Connect(new ProducerOptions());
        var producer = client.CreateProducer(new ProducerOptions { Linger = TimeSpan.FromMinutes(1) });
        await SendWarmUpAsync(producer);
        var sending = SendAsync(producer, 1);
        await client.DisposeAsync();
        await producer.DisposeAsync().AsTask().WaitAsync(_deadline);
        await Assert.ThrowsAsync<ClientException>(() => sending);
    }

    [Fact]
    public async Task A_throwing_partitioner_leaks_no_buffer_space()
    {
        await using var client = Connect(
            new ProducerOptions
            {
                BufferBytes = 1000,
                Partitioner = (_, key, _, _) =>
                {
                    if (key.Length > 0)
                    {
                        throw new FormatException();
                    }

                    return 0;
                },
            });
        await SendAsync(client.Producer, 0);
        for (var attempt = 0; attempt < 100; attempt++)
        {
            await Assert.ThrowsAsync<FormatException>(
                async () => await client.SendAsync(ModelBrokers.Topic, "key", attempt, _deadline));
        }

        Assert.Equal(1, (await SendAsync(client.Producer, 1)).Offset);
    }

    [Fact]
    public async Task Sends_to_a_missing_topic_time_out_concurrently()
    {
        var time = new SteppedClock();
        var metadataRequests = 0;
        var allSendsStarted = new TaskCompletionSource();
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is not MetadataRequest)
            {
                return null;
            }

            // Requests can come from different threads.
            Interlocked.Increment(ref metadataRequests);
            time.Advance(TimeSpan.FromSeconds(1));
            return new MetadataResponse
            {
                Brokers = [new() { NodeId = 1, Host = "one", Port = 1 }],
                Topics = [new() { Name = "none", ErrorCode = ErrorCode.UnknownTopicOrPartition }]
            };
        };
        // Hold the connection, so that the clock advances only after all sends have started.
        _brokers.DelayConnect = () => allSendsStarted.Task;
        await using var client = Connect(new ProducerOptions(), time);
        var sending = Enumerable.Range(0, 10)
            .Select(number => client.SendAsync("none", "key", number, _deadline).AsTask())
            .ToList();
        allSendsStarted.SetResult();
        foreach (var task in sending)
        {
            Assert.Equal(
                ErrorCode.UnknownTopicOrPartition, (await Assert.ThrowsAsync<ClientException>(() => task)).Code);
        }

        // Ten sequential timeouts of 10 seconds would take 100 requests.
        Assert.InRange(metadataRequests, 1, 20);
    }

    [Fact]
    public void An_expired_batch_stays_incomplete_until_its_failure_is_reported()
    {
        var time = new FakeTimeProvider();
        var queue = new PartitionQueue(new TopicPartition("t", 0), new ProducerOptions(), time);
        queue.Append(new OutgoingRecord([], false, [1], true, null, null, 0, isPosted: true), out _, out _);
        Assert.Empty(queue.TakeWaiting(onlyExpired: true));
        time.Advance(TimeSpan.FromHours(1));
        var expired = Assert.Single(queue.TakeWaiting(onlyExpired: true));
        Assert.Same(expired, Assert.Single(queue.GetIncompleteBatches()));
        queue.RemoveCompleted(expired, isWritten: false);
        Assert.Empty(queue.GetIncompleteBatches());
    }

    private MilenaClient Connect(ProducerOptions producer, TimeProvider? time = null) => MilenaClient.Connect(
        _brokers, "model:1",
        new ClientOptions
        {
            Producer = producer,
            RetryBackoff = TimeSpan.FromMilliseconds(1),
            CallTimeout = time is null ? Wait.Timeout : TimeSpan.FromSeconds(10),
            Time = time ?? TimeProvider.System
        });

    private Task<RecordPosition> SendAsync(Producer producer, int number) =>
        producer.SendAsync(ModelBrokers.Topic, null, number, Serdes.For<string>(), Serdes.For<int>())
            .AsTask()
            .WaitAsync(_deadline);

    private async Task SendWarmUpAsync(Producer producer)
    {
        var sending = SendAsync(producer, 0);
        await producer.FlushAsync(_deadline);
        await sending;
    }
}
