using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Producing;

[Trait("Set", "Full")]
public sealed class ProducerFailureTests(NodeFixture node) : IClassFixture<NodeFixture>
{
    private readonly string _topic = $"failures-{Guid.NewGuid():N}";
    private readonly CancellationToken _deadline = Wait.Token();

    [Fact]
    public async Task Each_record_is_written_once_and_in_order_across_a_node_kill()
    {
        const int count = 60_000;
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: _deadline);
        await using var client = MilenaClient.Connect(
            broker.BootstrapServers, new ClientOptions { Producer = new() { BatchBytes = 2000 } });
        await client.SendAsync(_topic, "key", -1, _deadline);
        var killed = Task.CompletedTask;
        for (var number = 0; number < count; number++)
        {
            await client.PostAsync(_topic, "key", number, _deadline);
            if (number == count / 2)
            {
                killed = Task.Run(async () =>
                {
                    await broker.KillAsync();
                    await broker.RestartAsync(cancellation: _deadline);
                });
            }
        }

        await killed;
        await client.Producer.FlushAsync(_deadline);
        Assert.Equal(Enumerable.Range(-1, count + 1), await ReadAsync(client, count + 1));
    }

    [Fact]
    public async Task A_batch_above_the_topic_size_limit_is_split()
    {
        await using var client = Connect(
            new ProducerOptions { BatchBytes = 200_000, Linger = TimeSpan.FromMilliseconds(50) });
        await client.Admin.CreateTopicAsync(
            _topic, partitions: 1, configs: new Dictionary<string, string> { ["max.message.bytes"] = "3000" });
        var positions = await Task.WhenAll(
            Enumerable.Range(0, 5000).Select(number => client.SendAsync(_topic, "key", number).AsTask()));
        Assert.Equal(
            Enumerable.Range(0, 5000).Select(number => (long)number), positions.Select(position => position.Offset));
        Assert.Equal(Enumerable.Range(0, 5000), await ReadAsync(client, 5000));
        var rejected = await Assert.ThrowsAsync<ClientException>(
            async () => await client.SendAsync(_topic, "key", new byte[4000]));
        Assert.Equal(ErrorCode.MessageTooLarge, rejected.Code);
        Assert.Equal(5000, (await client.SendAsync(_topic, "key", 5000)).Offset);
    }

    [Fact]
    public async Task Flush_reports_the_failure_of_a_posted_record_once()
    {
        await using var client = Connect(new ProducerOptions());
        await client.Admin.CreateTopicAsync(
            _topic, partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        await client.PostAsync(_topic, (string?)null, "a compacted topic takes no record without a key", _deadline);
        Assert.Equal(
            ErrorCode.InvalidRecord,
            (await Assert.ThrowsAsync<ClientException>(() => client.Producer.FlushAsync())).Code);
        await client.PostAsync(_topic, "key", "value", _deadline);
        await client.Producer.FlushAsync();
    }

    [Fact]
    public async Task PostAsync_waits_while_the_buffer_is_full()
    {
        var responses = Task.CompletedTask;
        var transport = new WatchedTransport { Responded = (_, _) => Volatile.Read(ref responses) };
        await using var client = MilenaClient.Connect(
            transport, node.Address, new ClientOptions { Producer = new() { BufferBytes = 100_000 } });
        await client.SendAsync(_topic, "key", new byte[10]);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref responses, resumed.Task.WaitAsync(_deadline));
        var posts = new List<Task>();
        while (posts.TrueForAll(post => post.IsCompleted))
        {
            posts.Add(client.PostAsync(_topic, "key", new byte[1000], _deadline).AsTask());
        }

        Assert.InRange(posts.Count, 90, 100);
        using var abort = new CancellationTokenSource(TimeSpan.FromMilliseconds(20));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.PostAsync(_topic, "key", new byte[1000], abort.Token));
        resumed.SetResult();
        await Task.WhenAll(posts);
        await client.Producer.FlushAsync(_deadline);
    }

    [Fact]
    public async Task A_record_that_cannot_be_delivered_in_time_fails_and_the_next_ones_are_written()
    {
        await using var broker = await MilenaTestBroker.StartAsync(cancellation: _deadline);
        var time = new TestClock();
        await using var client = MilenaClient.Connect(broker.BootstrapServers, new ClientOptions { Time = time });
        await client.SendAsync(_topic, "key", 1);
        await broker.KillAsync();
        var sending = client.SendAsync(_topic, "key", 2, _deadline).AsTask();
        time.Advance(new ProducerOptions().DeliveryTimeout);
        var late = await Assert.ThrowsAsync<ClientException>(() => sending);
        Assert.Equal((ErrorCode.RequestTimedOut, true), (late.Code, late.IsRetriable));
        await broker.RestartAsync(cancellation: _deadline);
        await client.SendAsync(_topic, "key", 3, _deadline);
    }

    [Fact]
    public async Task A_request_times_out_if_the_broker_stops_reading()
    {
        await using var transport = new StallingTransport();
        await using var connection =
            await transport.ConnectAsync("127.0.0.1", node.Port, null, Wait.Timeout, _deadline);
        transport.Stall();
        // The request is larger than the socket buffers, so that writing it blocks.
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData = [new() { Name = _topic, PartitionData = [new() { Records = new Records(new byte[32 << 20]) }] }]
        };
        await Assert.ThrowsAsync<TimeoutException>(
            () =>
                connection.AskAsync<ProduceResponse>(
                    ApiKey.Produce, request, TimeSpan.FromMilliseconds(200), CancellationToken.None)
                    .WaitAsync(_deadline));
        Assert.True(connection.IsClosed);
    }

    [Fact]
    public async Task Records_with_acks_0_fail_if_the_broker_stops_reading()
    {
        await using (var first = Connect(new ProducerOptions()))
        {
            await first.SendAsync(_topic, "key", new byte[10]);
        }

        var producer = new ProducerOptions { Acks = 0, Idempotent = false, DeliveryTimeout = TimeSpan.FromSeconds(1) };
        var transport = new StallingTransport();
        await using var client = MilenaClient.Connect(
            transport,
            node.Address,
            new ClientOptions { Producer = producer, RequestTimeout = TimeSpan.FromSeconds(1) });
        while (true)
        {
            try
            {
                await client.SendAsync(_topic, "key", new byte[10], _deadline);
                break;
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                // The timeouts are short for the stall below, so this warm-up may need a retry on a slow node.
                _deadline.ThrowIfCancellationRequested();
            }
        }

        transport.Stall();
        for (var i = 0; i < 30; i++)
        {
            await client.PostAsync(_topic, "key", new byte[1_000_000], _deadline);
        }

        await Assert.ThrowsAsync<ClientException>(() => client.Producer.FlushAsync(_deadline));
    }

    [Fact]
    public async Task An_unreachable_address_is_reported_after_the_call_timeout()
    {
        var port = Support.FreePorts.One();
        await using var client = MilenaClient.Connect(
            $"127.0.0.1:{port}", new ClientOptions { CallTimeout = TimeSpan.FromMilliseconds(300) });
        var failure =
            await Assert.ThrowsAsync<ClientException>(async () => await client.SendAsync(_topic, "key", "value"));
        Assert.Equal(ErrorCode.NetworkException, failure.Code);
        // A send may time out before its first connection attempt, and then its error has no address.
        // CountPartitionsAsync always makes at least one attempt.
        failure = await Assert.ThrowsAsync<ClientException>(
            async () => await client.Producer.CountPartitionsAsync(_topic));
        Assert.Contains($"127.0.0.1:{port}", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Disposing_a_client_flushes_pending_records_and_rejects_new_ones()
    {
        var client = Connect(new ProducerOptions { Linger = TimeSpan.FromMinutes(1) });
        await client.Admin.CreateTopicAsync(_topic, partitions: 1);
        var sending = client.SendAsync(_topic, "key", 1);
        await client.DisposeAsync();
        Assert.Equal(0, (await sending).Offset);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.SendAsync(_topic, "key", 2));
        await client.DisposeAsync();
    }

    private MilenaClient Connect(ProducerOptions producer) =>
        MilenaClient.Connect(node.Address, new ClientOptions { Producer = producer });

    private async Task<List<int>> ReadAsync(MilenaClient client, int count)
    {
        await using var consumer = client.CreateConsumer<string, int>([_topic], group: null);
        var values = new List<int>();
        while (values.Count < count)
        {
            values.AddRange((await consumer.NextBatchAsync(_deadline)).Select(record => record.Value));
        }

        return values;
    }
}
