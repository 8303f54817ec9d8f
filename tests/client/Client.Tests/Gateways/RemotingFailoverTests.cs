using Milena.Model;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Gateways;

[Trait("Set", "Full")]
public sealed class RemotingFailoverTests
{
    /// <remarks>
    /// Uses a separate process, because an in-process node would close its Akka associations cleanly.
    /// </remarks>
    [Fact]
    public async Task An_in_flight_request_to_a_killed_node_fails_at_once_and_clients_recover_after_the_restart()
    {
        var port = Support.FreePorts.InARow(2);
        var endless = TimeSpan.FromHours(1);
        string[] listen = ["--cluster-listen", $"127.0.0.1:{port}"];
        using var node = new NodeProcess().Start(listen);
        var options = new ClientOptions { Producer = new ProducerOptions { DeliveryTimeout = endless } };
        await using var client = MilenaClient.Connect($"akka.tcp://milena@{listen[1]}", options);
        var topic = await client.Admin.CreateTopicAsync("orders", partitions: 1);
        Assert.Equal(0, (await client.SendAsync("orders", "key", 0)).Offset);

        // Rule out the silence timeout, so that only the lost Akka association can fail the request.
        await using var transport =
            new RemotingTransport(settings: GatewayInTest.LongTimeouts with { MaxSilence = endless });
        await using var connection =
            await transport.ConnectAsync("127.0.0.1", port, "test", Wait.Timeout, CancellationToken.None);
        var fetch = new FetchRequest
        {
            MaxWaitMs = (int)endless.TotalMilliseconds,
            MinBytes = 1,
            Topics =
            [
                new()
                {
                    TopicId = topic.Id,
                    Partitions = [new() { CurrentLeaderEpoch = -1, FetchOffset = 1, PartitionMaxBytes = 1000 }],
                },
            ],
        };
        var inFlight = connection.AskAsync<FetchResponse>(ApiKey.Fetch, fetch, endless, CancellationToken.None);
        // Requests start in order, so the metadata response proves that the node has received the fetch.
        using (await connection.AskAsync<MetadataResponse>(
            ApiKey.Metadata, new MetadataRequest(), Wait.Timeout, CancellationToken.None))
        {
            Assert.False(inFlight.IsCompleted);
        }

        node.Kill();
        await Assert.ThrowsAsync<IOException>(() => inFlight.InTime());
        Assert.True(connection.IsClosed);

        var next = client.SendAsync("orders", "key", 1).AsTask();
        node.Start(listen);
        Assert.Equal(1, (await next.InTime()).Offset);
    }

    [Fact]
    public async Task Records_go_through_the_other_nodes_when_one_of_three_is_killed()
    {
        var topic = new TestTopic("orders")
        {
            Settings = new Dictionary<string, string> { ["min.insync.replicas"] = "2" },
        };
        await using var broker =
            await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3, Topics = [topic] }, Wait.Token());
        await using var client = MilenaClient.Connect(broker.AkkaAddresses);
        Assert.Equal(0, (await client.SendAsync("orders", "key", 0)).Offset);

        // Wait until both followers are in the ISR, then kill the leader.
        var partition = await Wait.WhenAsync(
            broker.NextChangeAsync,
            () => Task.FromResult(
                broker.MetadataOf(1)?.TopicsById.Values.Single(known => known.Name == "orders").Partitions[0]),
            state => state is { Leader: > 0, Isr.Length: 3 });
        await broker.KillAsync(partition!.Leader);

        for (var number = 1; number <= 100; number++)
        {
            Assert.Equal(number, (await client.SendAsync("orders", "key", number).AsTask().InTime()).Offset);
        }
    }
}
