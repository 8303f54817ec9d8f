using Akka.Actor;
using Milena.Remoting;

namespace Milena.Remoting.Server;

/// <summary>Opens sessions for this node's remoting clients. Each session is a child actor.</summary>
/// <remarks>A session that fails is stopped, and its client is notified.</remarks>
public sealed class GatewayActor : ReceiveActor
{
    /// <summary>
    /// The flow-control window, in bytes, of sessions beyond <see cref="GatewayServices.MaxWideSessions"/>.
    /// </summary>
    private const int SmallWindow = 2 * Piece.MaxBytes;

    private readonly GatewayServices _services;
    private readonly SessionSettings _settings;
    private readonly Dictionary<IActorRef, IActorRef> _sessionsByClient = [];
    private IActorRef? _drainRequester;
    private long _lastSessionNumber;

    public GatewayActor(GatewayServices services, SessionSettings settings)
    {
        _services = services;
        _settings = settings;
        Receive<OpenSession>(open => HandleOpenSession(open, SessionOrigin.Of(Sender), _services.Closed()));
        Receive<OpenSecuredSession>(secured => HandleOpenSession(secured.Open, secured.Origin, closedReason: null));
        Receive<Terminated>(ended => OnSessionTerminated(ended.ActorRef));
        Receive<Drain>(_ => DrainSessions());
        Receive<ISessionMessage>(_ => { });
    }

    /// <summary>
    /// Accept no new sessions, respond to the running requests, and end all sessions. The reply is
    /// <see cref="Drained"/>.
    /// </summary>
    public sealed class Drain : INoSerializationVerificationNeeded
    {
        public static Drain Instance { get; } = new();
    }

    public sealed class Drained : INoSerializationVerificationNeeded
    {
        public static Drained Instance { get; } = new();
    }

    /// <summary>A request of <see cref="SecuredClients"/>, whose sender stands in for the client.</summary>
    internal sealed record OpenSecuredSession(OpenSession Open, SessionOrigin Origin)
        : INoSerializationVerificationNeeded;

    public static Props Props(GatewayServices services, SessionSettings? settings = null) =>
        Akka.Actor.Props.Create(() => new GatewayActor(services, settings ?? new SessionSettings()));

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    private void HandleOpenSession(OpenSession open, SessionOrigin origin, string? closedReason)
    {
        if (_sessionsByClient.TryGetValue(Sender, out var existingSession))
        {
            existingSession.Forward(open);
        }
        else if (FindRejectionReason(open, closedReason) is { } reason)
        {
            GatewayLog.Refused(_services.Log, origin.Name, reason);
            Sender.Tell(new SessionEnded(reason), Self);
        }
        else
        {
            _lastSessionNumber++;
            var id = $"{_services.ListenerName}-{_lastSessionNumber}";
            var getsFullWindow = _sessionsByClient.Count < _services.MaxWideSessions;
            var window = getsFullWindow ? _settings.Window : Math.Min(SmallWindow, _settings.Window);
            var session = Context.ActorOf(
                GatewaySessionActor.Props(id, Sender, origin, open, window, _services, _settings), id);
            Context.Watch(session);
            _sessionsByClient[Sender] = session;
        }
    }

    private string? FindRejectionReason(OpenSession open, string? closedReason)
    {
        if (_drainRequester is not null)
        {
            return "the node is stopping";
        }

        if (closedReason is not null)
        {
            return closedReason;
        }

        if (open.MinVersion > SessionSettings.MaxVersion)
        {
            return $"the client needs version {open.MinVersion} of the session's messages, "
                + $"and the node knows none above {SessionSettings.MaxVersion}";
        }

        if (open.MaxVersion < SessionSettings.MinVersion)
        {
            return $"the client knows no version of the session's messages above {open.MaxVersion}, "
                + $"and the node none below {SessionSettings.MinVersion}";
        }

        if (_sessionsByClient.Count >= _services.MaxSessions)
        {
            return $"the node has {_services.MaxSessions} sessions, which are as many as it takes";
        }

        return null;
    }

    private void DrainSessions()
    {
        _drainRequester = Sender;
        foreach (var session in _sessionsByClient.Values)
        {
            session.Tell(Drain.Instance, Self);
        }

        ReportWhenDrained();
    }

    private void OnSessionTerminated(IActorRef session)
    {
        foreach (var (client, clientSession) in _sessionsByClient)
        {
            if (clientSession.Equals(session))
            {
                _sessionsByClient.Remove(client);
                break;
            }
        }

        ReportWhenDrained();
    }

    private void ReportWhenDrained()
    {
        if (_sessionsByClient.Count == 0)
        {
            _drainRequester?.Tell(Drained.Instance, Self);
        }
    }
}
