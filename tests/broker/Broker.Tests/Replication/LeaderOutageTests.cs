using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Handlers;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Metadata requests at broker 1, whose clock stands still, after it has lost its connection to the leader, broker 2.
/// </summary>
public sealed class LeaderOutageTests
{
    private static readonly TopicPartition Followed = new("followed", 0);

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);

    [Fact]
    public async Task The_first_response_names_the_new_leader_and_the_old_one_stays_listed_briefly()
    {
        await using var cluster = await LoseLeaderAsync();
        var waiting = RequestAsync(cluster, Followed.Topic);
        Assert.True(RequestAsync(cluster, TestCluster.Topic).IsCompletedSuccessfully);
        cluster.Controller.Fence(2);
        var response = await waiting.InTime();
        Assert.Equal(3, response.Topics[0].Partitions[0].LeaderId);
        Assert.Contains(response.Brokers, broker => broker.NodeId == 2);
        await cluster.WhenAsync(
            "broker 1 follows broker 3", () => cluster.Nodes[1].Find(Followed) is { Leadership.Leader: 3 });
        Assert.Contains((await RequestAsync(cluster, Followed.Topic)).Brokers, broker => broker.NodeId == 2);
        _clock.Advance(TimeSpan.FromMilliseconds(500));
        Assert.DoesNotContain((await RequestAsync(cluster, Followed.Topic)).Brokers, broker => broker.NodeId == 2);
    }

    [Fact]
    public async Task An_unreachable_leader_delays_metadata_requests_only_once()
    {
        await using var cluster = await LoseLeaderAsync();
        var waiting = RequestAsync(cluster, Followed.Topic);
        Assert.False(waiting.IsCompleted);
        _clock.Advance(TimeSpan.FromMilliseconds(500));
        Assert.Equal(2, (await waiting.InTime()).Topics[0].Partitions[0].LeaderId);
        Assert.True(RequestAsync(cluster, Followed.Topic).IsCompletedSuccessfully);
    }

    [SkippableFact]
    public async Task A_closed_connection_is_detected_despite_unread_bytes()
    {
        Skip.IfNot(OperatingSystem.IsLinux());
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var follower = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await follower.ConnectAsync(listener.LocalEndpoint);
        using (var leader = await listener.AcceptSocketAsync())
        {
            await leader.SendAsync(new byte[1]);
            Assert.False(BrokerSockets.IsClosed(follower));
        }

        Wait.Until(() => BrokerSockets.IsClosed(follower), () => "the connection is closed");
    }

    private async Task<TestCluster> LoseLeaderAsync()
    {
        var cluster = TestCluster.Start(clockOfFirst: _clock);
        // Broker 1 must not fetch before broker 2 leads, because its error backoff never ends on the fake clock.
        cluster.Controller.Hold(1, isHeld: true);
        cluster.Controller.CreateTopic(Followed.Topic, partitions: 1, replicas: [2, 3, 1]);
        await cluster.WhenAsync(
            "broker 2 leads", () => cluster.Nodes[2].Find(Followed) is { Leadership.IsLeader: true });
        cluster.Controller.Hold(1, isHeld: false);
        await cluster.AppendAsync(Followed, Batches.Plain());
        Assert.True(RequestAsync(cluster, Followed.Topic).IsCompletedSuccessfully);
        cluster.Network.Cut(1, 2);
        Wait.Until(() => cluster.Nodes[1].Host.LeaderOutages.Count > 0, () => "broker 1 loses the leader");
        return cluster;
    }

    private static async Task<MetadataResponse> RequestAsync(TestCluster cluster, string topic)
    {
        var broker = cluster.Nodes[1].Context;
        var handler = new MetadataHandler(broker, new TopicAutoCreation(broker));
        var request = new MetadataRequest { Topics = [new() { Name = topic }] };
        return (MetadataResponse)(await handler.HandleAsync(TestNode.CreateRequestContext(ApiKey.Metadata), request))!;
    }
}
