using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Consuming;

[Trait("Set", "Full")]
public sealed class ConsumerOutageTests
{
    [Fact]
    public async Task A_group_resumes_after_a_broker_restart()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        var deadline = Wait.Token();
        await using var client = MilenaClient.Connect(broker.BootstrapServers);
        await client.SendAsync("outage", "key", 1, deadline);
        await using var consumer = client.CreateConsumer<string, int>(
            ["outage"], "survivors", new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(200) });
        Assert.Equal(1, (await consumer.NextAsync(deadline)).Value);
        var next = consumer.NextAsync(deadline).AsTask();
        await broker.KillAsync();
        await broker.RestartAsync(cancellation: deadline);
        await client.SendAsync("outage", "key", 2, deadline);
        Assert.Equal(2, (await next).Value);
        await consumer.CommitAsync(deadline);
    }

    [Fact]
    public async Task Without_a_cluster_a_consumer_can_be_cancelled_and_disposed()
    {
        var address = $"127.0.0.1:{Support.FreePorts.One()}";
        await using (var shortTimeout = MilenaClient.Connect(
            address, new ClientOptions { CallTimeout = TimeSpan.FromMilliseconds(300) }))
        {
            await using var failing = shortTimeout.CreateConsumer<string, int>(["nowhere"], "nobodies");
            var failure = await Assert.ThrowsAsync<ClientException>(async () => await failing.NextAsync());
            Assert.Equal(Model.ErrorCode.NetworkException, failure.Code);
        }

        // With timeouts this long, only cancellation or disposal can end the waits below.
        await using var client = MilenaClient.Connect(
            address, new ClientOptions { CallTimeout = TimeSpan.FromHours(1), RequestTimeout = TimeSpan.FromHours(1) });
        var consumer = client.CreateConsumer<string, int>(["nowhere"], "nobodies");
        using var cancelled = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await consumer.NextAsync(cancelled.Token));
        await consumer.DisposeAsync().AsTask().InTime();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await consumer.NextAsync());
    }
}
