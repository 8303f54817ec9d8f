using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Milena.Remoting;
using Milena.Support;

namespace Milena.Client.Tests.Gateways;

/// <summary>The peer has Akka's own transport, as every node without TLS has.</summary>
public sealed class ClientTcpTransportTests : IAsyncLifetime
{
    private const string Settings = """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          remote.use-passive-connections = off
          remote.handshake-timeout = 5m
          remote.startup-timeout = 5m
          remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, connection-timeout = 5m }
        }
        """;

    private readonly ActorSystem _node = ActorSystem.Create("milena", ConfigurationFactory.ParseString(Settings));
    private readonly ActorSystem _client = CreateClient(IPAddress.Loopback);

    private ActorSelection Echo => _client.ActorSelection($"{GetAddress(_node)}/user/echo");

    public Task InitializeAsync()
    {
        _node.ActorOf(Props.Create(() => new EchoActor()), "echo");
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await _client.Terminate();
        await _node.Terminate();
    }

    [Fact]
    public async Task Messages_of_all_sizes_return_unchanged_and_in_order()
    {
        var random = new Random(1);
        var sent = Enumerable.Range(0, 200).Select(_ => new byte[random.Next(1, Piece.MaxBytes)]).ToList();
        sent.ForEach(random.NextBytes);
        var received = new List<byte[]>();
        var allReceived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = _client.ActorOf(Props.Create(() => new CollectorActor(received, sent.Count, allReceived)));
        var echo = Echo;

        sent.ForEach(message => echo.Tell(message, collector));

        await allReceived.Task.InTime();
        Assert.Equal(sent, received, (expected, actual) => expected.AsSpan().SequenceEqual(actual));
    }

    [Fact]
    public async Task An_oversized_frame_closes_only_its_own_connection()
    {
        Assert.Equal("before", await Echo.Ask<string>("before", Wait.Timeout));
        var port = GetAddress(_client).Port!.Value;
        using var stranger = new TcpClient();
        await stranger.ConnectAsync(IPAddress.Loopback, port, Wait.Token());

        await stranger.GetStream().WriteAsync("GET "u8.ToArray(), Wait.Token());

        Assert.Equal(0, await stranger.GetStream().ReadAsync(new byte[1], Wait.Token()));
        Assert.Equal("after", await Echo.Ask<string>("after", Wait.Timeout));
    }

    [Fact]
    public void An_address_that_cannot_be_bound_fails_the_start_with_the_error_of_the_socket()
    {
        // Reserved for documentation, so no machine has it.
        var error = Record.Exception(() => CreateClient(IPAddress.Parse("192.0.2.1")));

        Assert.IsType<SocketException>(error?.GetBaseException());
    }

    private static Address GetAddress(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static ActorSystem CreateClient(IPAddress local) => ActorSystem.Create(
        "client", ConfigurationFactory.ParseString(ClientTcpTransport.CreateSettings(local)).WithFallback(Settings));

    private sealed class EchoActor : ReceiveActor
    {
        public EchoActor() => ReceiveAny(message => Sender.Tell(message));
    }

    private sealed class CollectorActor : ReceiveActor
    {
        public CollectorActor(List<byte[]> received, int count, TaskCompletionSource allReceived) =>
            Receive<byte[]>(message =>
            {
                received.Add(message);
                if (received.Count == count)
                {
                    allReceived.SetResult();
                }
            });
    }
}
