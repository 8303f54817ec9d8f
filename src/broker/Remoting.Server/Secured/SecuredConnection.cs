using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;

namespace Milena.Remoting.Server;

/// <summary>The node's end of a secured client's Akka association.</summary>
/// <remarks>
/// The frames never reach the node's Akka remoting, so the client can address no actor, deploy none, and have no type
/// deserialized. A message goes to the session that its sender has opened on this connection, whatever its recipient.
/// </remarks>
internal sealed class SecuredConnection(
    ExtendedActorSystem system, IActorRef gateway, SessionOrigin origin, Stream secured)
{
    /// <summary>A piece and its envelope.</summary>
    private const int MaxFrameBytes = 2 * Piece.MaxBytes;

    /// <summary>A client has one session with a node, and another while it bootstraps or reconnects.</summary>
    private const int MaxSessions = 16;

    /// <summary>Every session sends heartbeats, so this ends only a connection that has none.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    private readonly FrameStream _frames = new(secured, MaxFrameBytes);
    private readonly AkkaFrames _codec = new(new SessionSerializer(system));
    private readonly ConcurrentDictionary<string, IActorRef> _relaysBySender = new();

    /// <summary>Serves the client until the connection ends, and then closes it.</summary>
    /// <exception cref="IOException">The connection is lost, or a frame is malformed.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        idle.CancelAfter(IdleTimeout);
        try
        {
            while (true)
            {
                switch (_codec.Decode(await _frames.ReadAsync(idle.Token)))
                {
                    case ClientFrame.Associate:
                        var uid = AddressUidExtension.Uid(system);
                        Send(AkkaFrames.EncodeAssociate(system.Provider.DefaultAddress, uid));
                        break;
                    case ClientFrame.Heartbeat:
                        Send(AkkaFrames.Heartbeat);
                        break;
                    case ClientFrame.Session { Message: OpenSession } when !origin.Certificate.IsValid:
                        // A new session needs a new handshake.
                        return;
                    case ClientFrame.Session frame:
                        if (TryRelayMessage(frame))
                        {
                            idle.CancelAfter(IdleTimeout);
                        }

                        break;
                    case ClientFrame.Disassociate:
                        return;
                }
            }
        }
        finally
        {
            foreach (var relay in _relaysBySender.Values)
            {
                relay.Tell(new SessionRelayActor.FromClient(new SessionEnded("the connection is lost")));
            }

            await _frames.CloseAsync();
        }
    }

    /// <returns>False if the sender has no session.</returns>
    private bool TryRelayMessage(ClientFrame.Session frame)
    {
        if (frame.Message is OpenSession && !_relaysBySender.ContainsKey(frame.Sender))
        {
            StartRelay(frame.Sender, gatewayPath: $"{frame.Recipient.TrimEnd('/')}/user/{SessionSettings.GatewayName}");
        }

        if (!_relaysBySender.TryGetValue(frame.Sender, out var relay))
        {
            return false;
        }

        relay.Tell(new SessionRelayActor.FromClient(frame.Message));
        return true;
    }

    /// <param name="gatewayPath">Has the address that the client has used, so that it keeps to this connection.</param>
    private void StartRelay(string clientPath, string gatewayPath)
    {
        if (_relaysBySender.Count >= MaxSessions)
        {
            SendToClient(new SessionEnded($"the connection has {MaxSessions} sessions, which are as many as it takes"));
            return;
        }

        var props = SessionRelayActor.Props(
            gateway, origin, SendToClient, stopped: () => _relaysBySender.TryRemove(clientPath, out _));
        _relaysBySender[clientPath] = system.ActorOf(props);

        void SendToClient(ISessionMessage message) => Send(_codec.EncodeMessage(gatewayPath, clientPath, message));
    }

    private void Send(ReadOnlyMemory<byte> frame)
    {
        if (!_frames.TryWrite(frame))
        {
            _frames.Abort();
        }
    }
}
