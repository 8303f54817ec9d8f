using Akka.Actor;
using Milena.Model;
using Milena.Protocol;
using Milena.Remoting;
using Milena.Support;

namespace Milena.Client.Tests.Gateways;

/// <summary>
/// A missing, misconfigured or broken node must cause an exception that gives the reason, and never a hang.
/// </summary>
[Trait("Set", "Full")]
public sealed class RemotingErrorTests
{
    private static readonly SessionSettings ShortOpenTimeout = new() { OpenTimeout = TimeSpan.FromSeconds(2) };

    [Fact]
    public async Task Connecting_to_a_closed_port_throws()
    {
        await using var transport = new RemotingTransport();
        await Assert.ThrowsAsync<IOException>(
            () => transport.ConnectAsync("127.0.0.1", FreePorts.One(), "test", Wait.Timeout, CancellationToken.None));
    }

    [Fact]
    public async Task Connecting_with_the_wrong_actor_system_name_throws_with_a_hint()
    {
        await using var node = new GatewayInTest(gateway: null);
        await using var transport = new RemotingTransport("other", ShortOpenTimeout);
        var error = await Assert.ThrowsAsync<IOException>(
            () => transport.ConnectAsync("127.0.0.1", node.Port, "test", Wait.Timeout, CancellationToken.None));
        Assert.Contains("The name before the @", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connecting_to_a_node_without_a_gateway_throws()
    {
        await using var node = new GatewayInTest(gateway: null);
        Assert.Contains(
            "accepts no clients",
            (await Assert.ThrowsAsync<IOException>(() => node.ConnectAsync())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_is_reachable_through_a_host_name_alias()
    {
        await using var node = GatewayInTest.With(
            (_, _) => ValueTask.FromResult<IResponseMessage?>(new MetadataResponse()));
        await using var connection = await node.ConnectAsync("localhost");
        Assert.False(connection.IsClosed);
    }

    [Fact]
    public async Task The_client_reports_the_reason_why_the_node_rejected_its_version()
    {
        await using var node = new GatewayInTest(
            Props.Create(
                () => new Scripted(
                    (message, session) => message is OpenSession ? new SessionEnded("the client is too old") : null)));
        Assert.Contains(
            "the client is too old",
            (await Assert.ThrowsAsync<IOException>(() => node.ConnectAsync())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_gateway_picks_the_highest_common_version_or_rejects_the_client()
    {
        await using var node = GatewayInTest.With((_, _) => ValueTask.FromResult<IResponseMessage?>(null));
        foreach (var (min, max)
            in new (short, short)[]
            {
                (SessionSettings.MaxVersion + 1, SessionSettings.MaxVersion + 5),
                (0, SessionSettings.MinVersion - 1),
            })
        {
            Assert.Contains(
                "version",
                (await node.Gateway.Ask<SessionEnded>(new OpenSession(min, max, 1000), Wait.Timeout)).Reason,
                StringComparison.Ordinal);
        }

        Assert.Equal(
            SessionSettings.MaxVersion,
            (await node.Gateway.Ask<SessionOpened>(new OpenSession(1, 99, 1000), Wait.Timeout)).Version);
    }

    [Fact]
    public async Task A_missing_piece_fails_the_connection()
    {
        Func<object, IActorRef, ISessionMessage?> respondWithGap = (message, _) => message switch
        {
            OpenSession => new SessionOpened(1, 1000),
            Piece => Piece.Of(77, new byte[Piece.HeaderBytes + 1]),
            _ => null,
        };
        await using var node = new GatewayInTest(Props.Create(() => new Scripted(respondWithGap)));
        Assert.Contains(
            "a piece is missing",
            (await Assert.ThrowsAsync<IOException>(() => node.ConnectAsync())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silent_node_fails_the_connection()
    {
        var settings = GatewayInTest.LongTimeouts with
        {
            SignOfLife = TimeSpan.FromMilliseconds(100),
            MaxSilence = TimeSpan.FromMilliseconds(500),
        };
        await using var node = new GatewayInTest(
            Props.Create(
                () => new Scripted((message, _) => message is OpenSession ? new SessionOpened(1, 1000) : null)),
            settings);
        Assert.Contains(
            "silent",
            (await Assert.ThrowsAsync<IOException>(() => node.ConnectAsync())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stopping_the_gateway_fails_pending_requests_and_clients_can_reconnect_after_a_restart()
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var props = GatewayInTest.CreateProps(async (context, request) =>
        {
            if (request is not FetchRequest)
            {
                return new MetadataResponse();
            }

            started.TrySetResult();
            await Task.Delay(Timeout.Infinite, context.Connection.Closed);
            return null;
        });
        await using var node = new GatewayInTest(props);
        await using var connection = await node.ConnectAsync();
        var fetch = connection.AskAsync<FetchResponse>(
            ApiKey.Fetch, new FetchRequest(), Wait.Timeout, CancellationToken.None);
        await started.Task.InTime();
        Assert.True(await node.Gateway.GracefulStop(Wait.Timeout));
        await Assert.ThrowsAsync<IOException>(() => fetch);
        Assert.True(connection.IsClosed);
        await Wait.UntilAsync(() => TryStart(node.System, props), expected: "the gateway's name is free");
        await using var next = await node.ConnectAsync();
        using var response = await next.AskAsync<MetadataResponse>(
            ApiKey.Metadata, new MetadataRequest(), Wait.Timeout, CancellationToken.None);
    }

    /// <returns>
    /// False while the name is still taken. Akka notifies watchers before it frees a stopped actor's name.
    /// </returns>
    private static bool TryStart(ActorSystem system, Props gateway)
    {
        try
        {
            system.ActorOf(gateway, SessionSettings.GatewayName);
            return true;
        }
        catch (InvalidActorNameException)
        {
            return false;
        }
    }

    /// <summary>A fake gateway that replies with the result of a delegate, unless the result is null.</summary>
    private sealed class Scripted : ReceiveActor
    {
        public Scripted(Func<object, IActorRef, ISessionMessage?> response) => ReceiveAny(message =>
        {
            if (response(message, Self) is { } reply)
            {
                Sender.Tell(reply);
            }
        });
    }
}
