using Akka.Actor;
using Milena.Model;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Support;
using Milena.Support.Nodes;
using Milena.Wire;

namespace Milena.Client.Tests.Gateways;

public sealed class ClusterFixture : IAsyncLifetime
{
    public InProcessCluster Cluster { get; private set; } = null!;

    /// <summary>The Akka remoting addresses of all nodes, separated by commas.</summary>
    public string Address =>
        string.Join(
            ',', Enumerable.Range(1, 3).Select(id => $"akka.tcp://milena@127.0.0.1:{Cluster.ClusterPortOf(id)}"));

    public async Task InitializeAsync() => Cluster = await InProcessCluster.StartedAsync(
        nodes: 3,
        [
            "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=4", "--set",
            "offsets.topic.replication.factor=3",
            "--set", "default.replication.factor=3", .. StableCluster.Arguments,
        ]);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary>Basic client operations over Akka remoting instead of TCP.</summary>
public sealed class RemotingClientTests(ClusterFixture nodes) : IClassFixture<ClusterFixture>, IAsyncLifetime
{
    private readonly MilenaClient _client = MilenaClient.Connect(nodes.Address);
    private readonly CancellationToken _deadline = Wait.Token();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _client.DisposeAsync();

    [Fact]
    public async Task A_record_that_was_sent_is_read_by_a_group()
    {
        var position = await _client.SendAsync("orders", "alice", "2 apples", _deadline);
        Assert.Equal(new RecordPosition("orders", 0, 0), position);
        await foreach (var record in _client.ConsumeAsync<string, string>("orders", group: "billing", _deadline))
        {
            Assert.Equal(("alice", "2 apples", 0L), (record.Key, record.Value, record.Offset));
            break;
        }
    }

    [Fact]
    public async Task Pipelined_records_keep_their_order()
    {
        const int count = 20_000;
        var sent = Enumerable.Range(0, count)
            .Select(number => _client.SendAsync("numbers", "key", number, _deadline).AsTask())
            .ToList();
        Assert.Equal(
            Enumerable.Range(0, count).Select(number => (long)number),
            (await Task.WhenAll(sent)).Select(position => position.Offset));
        await using var consumer = _client.CreateConsumer<string, int>(["numbers"], group: null);
        for (var number = 0; number < count; number++)
        {
            Assert.Equal(number, (await consumer.NextAsync(_deadline)).Value);
        }
    }

    [Fact]
    public async Task Records_of_half_a_megabyte_arrive_unchanged()
    {
        var random = new Random(1);
        var values = Enumerable.Range(0, 20).Select(_ => new byte[500_000]).ToList();
        values.ForEach(random.NextBytes);
        foreach (var value in values)
        {
            await _client.SendAsync("images", "key", value, _deadline);
        }

        await using var consumer = _client.CreateConsumer<string, byte[]>(["images"], group: null);
        foreach (var value in values)
        {
            var record = await consumer.NextAsync(_deadline);
            Assert.True(value.SequenceEqual(record.Value!), $"The record at offset {record.Offset} differs.");
        }
    }

    [Fact]
    public async Task An_oversized_record_fails_with_its_error_code_and_the_next_record_is_written()
    {
        var tooLarge = await Assert.ThrowsAsync<ClientException>(
            async () => await _client.SendAsync("refusals", "key", new byte[2_000_000], _deadline));
        Assert.Equal((ErrorCode.MessageTooLarge, false), (tooLarge.Code, tooLarge.IsRetriable));
        Assert.Equal(0, (await _client.SendAsync("refusals", "key", "value", _deadline)).Offset);
    }

    [Fact]
    public async Task Responses_advertise_the_remoting_addresses_of_the_nodes()
    {
        var ports = Enumerable.Range(1, 3).Select(nodes.Cluster.ClusterPortOf).ToList();
        await using var transport = new RemotingTransport(settings: GatewayInTest.LongTimeouts);
        await using var connection =
            await transport.ConnectAsync("localhost", ports[0], "test", Wait.Timeout, _deadline);
        using var metadata = await RequestAsync<MetadataResponse>(ApiKey.Metadata, new MetadataRequest { Topics = [] });
        Assert.Equal(ports, metadata.Message.Brokers.OrderBy(broker => broker.NodeId).Select(broker => broker.Port));
        using var cluster =
            await RequestAsync<DescribeClusterResponse>(ApiKey.DescribeCluster, new DescribeClusterRequest());
        Assert.Equal(ports, cluster.Message.Brokers.OrderBy(broker => broker.BrokerId).Select(broker => broker.Port));
        // The first call about a group creates the offsets topic.
        await _client.Admin.ListGroupOffsetsAsync("group", _deadline);
        await nodes.Cluster.WhenMetadataIsAppliedAsync();
        using var found =
            await RequestAsync<FindCoordinatorResponse>(
                ApiKey.FindCoordinator, new FindCoordinatorRequest { CoordinatorKeys = ["group"] });
        var coordinator = found.Message.Coordinators[0];
        Assert.Equal(ports[coordinator.NodeId - 1], coordinator.Port);

        Task<Answer<T>> RequestAsync<T>(ApiKey key, IRequestMessage request)
            where T : IResponseMessage => connection.AskAsync<T>(key, request, Wait.Timeout, _deadline);
    }

    [Fact]
    public async Task A_disposed_client_throws_ObjectDisposedException()
    {
        var client = MilenaClient.Connect(nodes.Address);
        await client.SendAsync("orders-2", "key", "value", _deadline);
        await client.DisposeAsync();
        await Assert.ThrowsAnyAsync<ObjectDisposedException>(
            async () => await client.SendAsync("orders-2", "key", "value", _deadline));
    }

    [Fact]
    public async Task An_application_may_give_its_own_actor_system()
    {
        using var system = ActorSystem.Create(
            "application", QuietSystem.With("akka.actor.provider = remote").WithFallback(SessionSerializer.Settings));
        await using (var client = MilenaClient.Connect(
            new RemotingTransport(system), $"127.0.0.1:{nodes.Cluster.ClusterPortOf(2)}"))
        {
            Assert.Equal(0, (await client.SendAsync("orders-3", "key", "value", _deadline)).Offset);
        }

        Assert.False(system.WhenTerminated.IsCompleted);
        using var systemWithoutSerializer = ActorSystem.Create(
            "bare", QuietSystem.With("akka.actor.provider = remote"));
        Assert.Throws<ArgumentException>(() => new RemotingTransport(systemWithoutSerializer));
    }
}
