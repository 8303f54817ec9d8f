using Milena.Model;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Support;

namespace Milena.Client.Tests.Gateways;

[Trait("Set", "Full")]
public sealed class RemotingFailoverTests
{
    [Fact]
    public async Task A_request_under_way_to_a_node_that_is_killed_fails_at_once()
    {
        var port = FreePorts.InARow(2);
        using var node = new NodeProcess().Start("--cluster-listen", $"127.0.0.1:{port}");
        // Silence is never the reason here: what is noticed is the lost association.
        await using var carrier = new RemotingCarrier(
            settings: new SessionSettings { OpenTimeout = Wait.Timeout, MaxSilence = TimeSpan.FromHours(1) });
        await using var connection = await carrier.ConnectAsync("127.0.0.1", port, "test", Wait.Timeout, CancellationToken.None);
        var join = connection.AskAsync<MetadataResponse>(ApiKey.Metadata, new MetadataRequest(), Wait.Timeout, CancellationToken.None);
        using (await join)
        {
            node.Pause(true);
        }

        var underWay = connection.AskAsync<MetadataResponse>(ApiKey.Metadata, new MetadataRequest(), TimeSpan.FromHours(1), CancellationToken.None);
        Assert.False(underWay.IsCompleted);
        node.Kill();
        await Assert.ThrowsAsync<IOException>(() => underWay.InTime());
        Assert.True(connection.IsClosed);
    }

    [Fact]
    public async Task A_client_goes_on_when_its_node_is_killed_and_starts_again()
    {
        string[] listen = ["--cluster-listen", $"127.0.0.1:{FreePorts.InARow(2)}"];
        using var node = new NodeProcess().Start(listen);
        await using var client = MilenaClient.Connect($"akka.tcp://milena@{listen[1]}");
        Assert.Equal(0, (await client.SendAsync("orders", "key", 0)).Offset);
        node.Kill();
        var next = client.SendAsync("orders", "key", 1).AsTask();
        node.Start(listen);
        Assert.Equal(1, (await next.InTime()).Offset);
    }

    [Fact]
    public async Task Records_go_through_the_other_nodes_when_one_of_three_is_killed()
    {
        var nodes = Enumerable.Range(1, 3).Select(id => (Id: id, Address: $"127.0.0.1:{FreePorts.InARow(2)}", Node: new NodeProcess())).ToList();
        try
        {
            var join = string.Join(',', nodes.Select(node => node.Address));
            await Task.WhenAll(nodes.Select(node => Task.Run(() => node.Node.Start(
                "--node-id", $"{node.Id}", "--cluster-listen", node.Address, "--join", join, "--set", "default.replication.factor=3", "--set",
                "min.insync.replicas=2"))));
            await using var client = MilenaClient.Connect(string.Join(',', nodes.Select(node => $"akka.tcp://milena@{node.Address}")));
            Assert.Equal(0, (await client.SendAsync("orders", "key", 0)).Offset);
            await using var carrier = new RemotingCarrier();
            await using (var connection = await carrier.ConnectAsync(
                "127.0.0.1", PortOf(nodes[0].Address), "test", Wait.Timeout, CancellationToken.None))
            {
                using var metadata = await connection.AskAsync<MetadataResponse>(
                    ApiKey.Metadata, new MetadataRequest { Topics = [new() { Name = "orders" }] }, Wait.Timeout, CancellationToken.None);
                nodes.Single(node => node.Id == metadata.Message.Topics[0].Partitions[0].LeaderId).Node.Kill();
            }

            for (var number = 1; number <= 100; number++) Assert.Equal(
                number, (await client.SendAsync("orders", "key", number).AsTask().InTime()).Offset);
        }
        finally
        {
            nodes.ForEach(node => node.Node.Dispose());
        }
    }

    private static int PortOf(string address) =>
        int.Parse(address.AsSpan(address.IndexOf(':') + 1), System.Globalization.CultureInfo.InvariantCulture);
}
