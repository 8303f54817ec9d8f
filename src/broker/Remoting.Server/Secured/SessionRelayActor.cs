using Akka.Actor;

namespace Milena.Remoting.Server;

/// <summary>Stands in for the session actor of a secured client, which has no reference in this actor system.</summary>
/// <remarks>It stops with the session. It passes the client's messages to that session and to no other.</remarks>
internal sealed class SessionRelayActor : ReceiveActor
{
    private readonly IActorRef _gateway;
    private readonly SessionOrigin _origin;
    private readonly Action _stopped;
    private IActorRef _session = ActorRefs.Nobody;

    public SessionRelayActor(
        IActorRef gateway, SessionOrigin origin, Action<ISessionMessage> sendToClient, Action stopped)
    {
        _gateway = gateway;
        _origin = origin;
        _stopped = stopped;
        Receive<FromClient>(received => ForwardToNode(received.Message));
        Receive<SessionOpened>(opened =>
        {
            _session = Sender;
            Context.Watch(_session);
            sendToClient(opened);
        });
        Receive<SessionEnded>(ended =>
        {
            sendToClient(ended);
            Context.Stop(Self);
        });
        Receive<ISessionMessage>(sendToClient);
        Receive<Terminated>(_ => Context.Stop(Self));
    }

    public sealed record FromClient(ISessionMessage Message) : INoSerializationVerificationNeeded;

    public static Props Props(
        IActorRef gateway, SessionOrigin origin, Action<ISessionMessage> sendToClient, Action stopped) =>
        Akka.Actor.Props.Create(() => new SessionRelayActor(gateway, origin, sendToClient, stopped));

    protected override void PostStop() => _stopped();

    private void ForwardToNode(ISessionMessage message)
    {
        if (message is OpenSession open)
        {
            _gateway.Tell(new GatewayActor.OpenSecuredSession(open, _origin), Self);
            return;
        }

        _session.Tell(message, Self);
        if (message is SessionEnded)
        {
            Context.Stop(Self);
        }
    }
}
