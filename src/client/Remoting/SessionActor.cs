using Akka.Actor;
using Akka.Remote;

namespace Milena.Remoting;

/// <summary>
/// The client's end of one session: connects to the node's gateway actor, forwards received bytes to the
/// <see cref="RemotingConnection"/>, and detects when the node becomes unreachable.
/// </summary>
/// <remarks>
/// It watches the association and the node's heartbeats instead of using Akka's death watch. Death watch takes 10 s and
/// then quarantines the other actor system, so a client that was paused in a debugger would have to be restarted.
/// </remarks>
internal sealed class SessionActor : ReceiveActor, IWithTimers
{
    /// <summary>The number of attempts for one candidate address before the next address is tried.</summary>
    private const int AttemptsPerAddress = 4;

    private readonly RemotingConnection _connection;
    private readonly SessionSettings _settings;
    private readonly IncomingCredit _credit;
    private readonly IReadOnlyList<Address> _candidates;
    private readonly HashSet<Address> _failedAddresses = [];
    private int _openAttempts;
    private TimeSpan _lastContact;

    public SessionActor(RemotingConnection connection, IReadOnlyList<Address> candidates, SessionSettings settings)
    {
        _connection = connection;
        _candidates = candidates;
        _settings = settings;
        _credit = new IncomingCredit(settings.Window);
        Become(Opening);
    }

    /// <summary>Tells the actor to close the session.</summary>
    public sealed class Close
    {
        public static Close Instance { get; } = new();
    }

    private sealed class RetryOpen
    {
        public static RetryOpen Instance { get; } = new();
    }

    private sealed class OpenTimedOut
    {
        public static OpenTimedOut Instance { get; } = new();
    }

    private sealed class CheckLiveness
    {
        public static CheckLiveness Instance { get; } = new();
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    public static Props Props(
        RemotingConnection connection, IReadOnlyList<Address> candidates, SessionSettings settings) =>
        Akka.Actor.Props.Create(() => new SessionActor(connection, candidates, settings));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationErrorEvent));
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Timers.StartPeriodicTimer(RetryOpen.Instance, RetryOpen.Instance, TimeSpan.Zero, _settings.OpenInterval);
        Timers.StartSingleTimer(OpenTimedOut.Instance, OpenTimedOut.Instance, _settings.OpenTimeout);
    }

    protected override void PostStop() =>
        _connection.End(new IOException("The client's actor for the connection has ended."));

    private void Opening()
    {
        Receive<RetryOpen>(_ => RequestSession());
        Receive<SessionOpened>(opened =>
        {
            var session = Sender;
            var self = Self;
            var requests = new OutgoingPieces(piece => session.Tell(piece, self), opened.Window);
            Timers.CancelAll();
            Timers.StartPeriodicTimer(CheckLiveness.Instance, CheckLiveness.Instance, _settings.SignOfLife);
            _lastContact = Now;
            Become(() => Open(session, requests));
            _connection.OnSessionOpened(requests);
        });
        Receive<SessionEnded>(
            ended => CloseConnection(new IOException($"{Sender.Path.Address} accepts no session: {ended.Reason}.")));
        // The node's actor system responds, but has no gateway actor.
        Receive<ActorIdentity>(identity => identity.Subject is null,
            identity => MarkAddressFailed(
                (Address)identity.MessageId,
                "it accepts no clients over Akka remoting now, or its version never does"));
        Receive<AssociationErrorEvent>(
            error =>
                MarkAddressFailed(error.RemoteAddress, error.Cause.InnerException?.Message ?? error.Cause.Message));
        Receive<OpenTimedOut>(_ => CloseConnection(new IOException(DescribeOpenTimeout())));
        Receive<Close>(_ => Context.Stop(Self));
        Receive<DisassociatedEvent>(_ => { });
        Receive<ISessionMessage>(_ => { });
    }

    private void Open(IActorRef session, OutgoingPieces requests)
    {
        Receive<Piece>(piece => HandlePiece(session, piece));
        Receive<BytesTaken>(taken =>
        {
            _lastContact = Now;
            requests.Taken(taken.Bytes);
        });
        Receive<SessionEnded>(
            ended => Sender.Equals(session),
            ended =>
                CloseConnection(new IOException($"{session.Path.Address} has ended the session: {ended.Reason}.")));
        // A host name may resolve to several nodes. Keep the session that was opened first.
        Receive<SessionOpened>(
            _ => !Sender.Equals(session), _ => Sender.Tell(new SessionEnded("another node was faster"), Self));
        Receive<AssociationEvent>(
            lost => lost is DisassociatedEvent or AssociationErrorEvent && lost.RemoteAddress == session.Path.Address,
            _ => CloseConnection(CreateConnectionLostError(session)));
        Receive<CheckLiveness>(_ =>
        {
            session.Tell(new BytesTaken(_credit.TakenBytes), Self);
            if (Now - _lastContact > _settings.MaxSilence)
            {
                EndSessionAndNotifyNode(
                    session, $"{session.Path.Address} was silent for {_settings.MaxSilence.TotalSeconds} s");
            }
        });
        Receive<Close>(_ =>
        {
            session.Tell(new SessionEnded("the client has closed it"), Self);
            Context.Stop(Self);
        });
        Receive<ISessionMessage>(_ => { });
        Receive<AssociationEvent>(_ => { });
    }

    private void HandlePiece(IActorRef session, Piece piece)
    {
        _lastContact = Now;
        var violation = _credit.WhyRefused(piece);
        if (violation is not null)
        {
            EndSessionAndNotifyNode(session, violation);
            return;
        }

        try
        {
            _connection.OnBytesReceived(piece.Body.Span);
        }
        catch (InvalidDataException e)
        {
            EndSessionAndNotifyNode(session, e.Message);
            return;
        }

        var shouldGrantCredit = _credit.Take(piece.Body.Length);
        if (shouldGrantCredit)
        {
            session.Tell(new BytesTaken(_credit.TakenBytes), Self);
        }
    }

    private static IOException CreateConnectionLostError(IActorRef session) =>
        new($"The connection to {session.Path.Address} is lost.");

    private string DescribeOpenTimeout()
    {
        var problem = $"No node responds at {_candidates[0]} within {_settings.OpenTimeout.TotalSeconds} s.";
        if (_candidates[0].Protocol == TlsTransport.Protocol)
        {
            return problem;
        }

        var ownAddress = ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;
        return $"{problem} The name before the @ and the host must be those of the node's own address "
            + $"(--cluster-listen), and the node must be able to reach this client at {ownAddress}.";
    }

    /// <summary>
    /// Tries one address at a time. The addresses may be different host names of one node, and a node keeps only one
    /// connection from each actor system: a connection to a second host name would make it close the other.
    /// </summary>
    private void RequestSession()
    {
        List<Address> remaining = [.. _candidates.Where(candidate => !_failedAddresses.Contains(candidate))];
        var round = _openAttempts / AttemptsPerAddress;
        _openAttempts++;
        var address = remaining[round % remaining.Count];
        var gateway = Context.ActorSelection(new RootActorPath(address) / "user" / SessionSettings.GatewayName);
        gateway.Tell(new OpenSession(SessionSettings.MinVersion, SessionSettings.MaxVersion, _settings.Window), Self);
        gateway.Tell(new Identify(address), Self);
    }

    private void MarkAddressFailed(Address address, string reason)
    {
        if (!_candidates.Contains(address))
        {
            return;
        }

        var isNewFailure = _failedAddresses.Add(address);
        if (isNewFailure && _failedAddresses.Count == _candidates.Count)
        {
            CloseConnection(new IOException($"{address} cannot be used: {reason.TrimEnd('.')}."));
        }
    }

    private void EndSessionAndNotifyNode(IActorRef session, string reason)
    {
        session.Tell(new SessionEnded(reason), Self);
        CloseConnection(new IOException($"The connection to {session.Path.Address} has ended: {reason}."));
    }

    private void CloseConnection(Exception reason)
    {
        _connection.End(reason);
        Context.Stop(Self);
    }
}
