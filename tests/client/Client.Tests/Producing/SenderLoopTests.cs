using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Producing;

public sealed class SenderLoopTests
{
    private readonly ModelBrokers _brokers = new(partitions: 1);
    private int _metadataRequests;

    [Fact]
    public async Task Metadata_refreshes_for_a_deleted_topic_honor_the_retry_backoff()
    {
        _brokers.Error = (_, _) => ErrorCode.UnknownTopicOrPartition;
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is not MetadataRequest)
            {
                return null;
            }

            _metadataRequests++;
            if (_metadataRequests <= 1)
            {
                return null;
            }

            return new MetadataResponse
            {
                Brokers = [new() { NodeId = 1, Host = "one", Port = 1 }],
                Topics = [new() { Name = ModelBrokers.Topic, ErrorCode = ErrorCode.UnknownTopicOrPartition }],
            };
        };
        var producer = new ProducerOptions { DeliveryTimeout = TimeSpan.FromMilliseconds(500) };
        var options = new ClientOptions { RetryBackoff = TimeSpan.FromHours(1), Producer = producer };
        await using var client = MilenaClient.Connect(_brokers, "model:1", options);

        Assert.Equal(
            ErrorCode.RequestTimedOut, (await Assert.ThrowsAsync<ClientException>(() => SendAsync(client))).Code);

        Assert.InRange(_metadataRequests, 1, 2);
    }

    [Theory]
    [InlineData(ErrorCode.NotEnoughReplicasAfterAppend)]
    [InlineData(ErrorCode.RequestTimedOut)]
    public async Task An_error_after_the_append_refreshes_metadata_and_causes_no_duplicate(ErrorCode code)
    {
        var lookedUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _brokers.AfterAppend = () => code;
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is MetadataRequest && _brokers.GetWrittenValues(0).Count > 0)
            {
                lookedUp.TrySetResult();
            }

            return null;
        };
        await using var client = MilenaClient.Connect(_brokers, "model:1", new ClientOptions());

        Assert.Equal(0, (await SendAsync(client)).Offset);

        await lookedUp.Task.InTime();
        Assert.Equal([7], _brokers.GetWrittenValues(0));
    }

    [Fact]
    public async Task A_refresh_that_failed_while_no_record_waited_is_repeated_and_not_reported()
    {
        _brokers.OnNonProduceRequest = _ =>
            Interlocked.Increment(ref _metadataRequests) == 1 ? throw new InvalidOperationException("refused") : null;
        await using var client = MilenaClient.Connect(_brokers, "model:1", new ClientOptions());
        var leaders = new LeaderRefresher(client.Cluster, new SenderSignal(), CancellationToken.None);
        leaders.RequestRefresh();

        await Wait.UntilAsync(() =>
        {
            leaders.RepeatIfFailed();
            leaders.StartIfDue();
            return client.Cluster.View.Brokers.Count > 0;
        });

        await leaders.TakeResult();
        Assert.True(_metadataRequests >= 2);
    }

    [Fact]
    public async Task The_sender_loop_survives_an_unexpected_exception_and_logs_it()
    {
        RejectInitProducerId(times: 1);
        var logs = new CapturedLogs { Heard = FailOnWaiting };
        var client = MilenaClient.Connect(_brokers, "model:1", new ClientOptions { Logs = logs });

        await SendAsync(client);

        Assert.Contains(logs.Messages, message => message.StartsWith("Sending has failed", StringComparison.Ordinal));
        // Not 'await using': if the sender loop had died, disposal would hang instead of letting the test fail.
        await client.DisposeAsync();

        static void FailOnWaiting(string message)
        {
            if (message.StartsWith("Records wait", StringComparison.Ordinal))
            {
                throw new IOException("The log's disk is full.");
            }
        }
    }

    [Fact]
    public async Task Waiting_records_are_not_logged_for_each_attempt()
    {
        RejectInitProducerId(times: 10);
        var logs = new CapturedLogs();
        var options = new ClientOptions { Logs = logs, RetryBackoff = TimeSpan.FromMilliseconds(1) };
        await using var client = MilenaClient.Connect(_brokers, "model:1", options);

        await SendAsync(client);

        Assert.InRange(
            logs.Messages.Count(message => message.StartsWith("Records wait", StringComparison.Ordinal)), 1, 2);
    }

    [Fact]
    public async Task Waiting_records_are_logged_once_per_outage()
    {
        var logs = new CapturedLogs();
        var failures = 0;
        _brokers.Error = (_, _) => Volatile.Read(ref failures) > 0 ? ErrorCode.NotLeaderOrFollower : ErrorCode.None;
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is MetadataRequest && Interlocked.Decrement(ref failures) >= 0)
            {
                throw new IOException("The cable is out.");
            }

            return null;
        };
        var options = new ClientOptions
        {
            Logs = logs,
            RetryBackoff = TimeSpan.FromMilliseconds(1),
            RetryBackoffMax = TimeSpan.FromMilliseconds(1),
        };
        await using var client = MilenaClient.Connect(_brokers, "model:1", options);
        await SendAsync(client);

        for (var outages = 1; outages <= 2; outages++)
        {
            Volatile.Write(ref failures, 30);
            await SendAsync(client);
            Assert.Equal(
                outages, logs.Messages.Count(message => message.StartsWith("Records wait", StringComparison.Ordinal)));
        }
    }

    private static Task<RecordPosition> SendAsync(MilenaClient client) =>
        client.Producer.SendAsync(ModelBrokers.Topic, null, 7, Serdes.For<string>(), Serdes.For<int>())
            .AsTask()
            .InTime();

    private void RejectInitProducerId(int times)
    {
        var rejections = 0;
        _brokers.OnNonProduceRequest = request =>
        {
            if (request is not InitProducerIdRequest || rejections >= times)
            {
                return null;
            }

            rejections++;
            return new InitProducerIdResponse { ErrorCode = ErrorCode.CoordinatorLoadInProgress };
        };
    }
}
