using Akka.Actor;
using Akka.Remote;
using Milena.Network;
using Milena.Remoting;

namespace Milena.Remoting.Server;

/// <summary>
/// The server side of one session: forwards bytes, grants flow-control credit, and detects a lost client.
/// <see cref="RequestSession"/> handles the requests.
/// </summary>
internal sealed class GatewaySessionActor : ReceiveActor, IWithTimers
{
    /// <summary>
    /// How long a client may stall in the middle of a request while other requests are waiting for memory.
    /// </summary>
    private static readonly TimeSpan StalledRequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long a client may take to log in, as on a Kafka listener.</summary>
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(30);

    private readonly string _id;
    private readonly IActorRef _client;
    private readonly SessionOrigin _origin;
    private readonly TimeSpan _openedAt = Now;
    private readonly int _window;
    private readonly GatewayServices _services;
    private readonly SessionSettings _settings;
    private readonly short _version;
    private readonly IncomingCredit _credit;
    private readonly IncomingPieces _requests;
    private readonly OutgoingPieces _responses;
    private readonly RequestSession _session;
    private TimeSpan _lastContact;

    /// <summary>The reason sent to the client when the session ends; null if the client is gone.</summary>
    private string? _closeReason = "the session failed on the node";

    public GatewaySessionActor(
        string id,
        IActorRef client,
        SessionOrigin origin,
        OpenSession open,
        int window,
        GatewayServices services,
        SessionSettings settings)
    {
        _id = id;
        _origin = origin;
        _client = client;
        _window = window;
        _services = services;
        _settings = settings;
        _version = Math.Min(open.MaxVersion, SessionSettings.MaxVersion);
        _credit = new IncomingCredit(window);
        var self = Self;
        _requests = new IncomingPieces(bytes =>
        {
            if (_credit.Take(bytes))
            {
                client.Tell(new BytesTaken(_credit.TakenBytes), self);
            }
        });
        _responses = new OutgoingPieces(piece => client.Tell(piece, self), Math.Min(window, open.Window));
        _session = new RequestSession(id, origin, services, _requests, _responses);

        Receive<Piece>(OnPieceReceived);
        Receive<BytesTaken>(taken =>
        {
            _lastContact = Now;
            _responses.Taken(taken.Bytes);
        });
        Receive<OpenSession>(_ => SendSessionOpened());
        Receive<SessionEnded>(ended => OnClientLost(ended.Reason));
        Receive<AssociationEvent>(OnAssociationEvent);
        Receive<Check>(_ => SendHeartbeatAndCheckTimeouts());
        Receive<GatewayActor.Drain>(_ => _requests.Complete());
        Receive<Served>(OnRequestsServed);
        Receive<Status.Failure>(failure =>
        {
            GatewayLog.SessionFailed(_services.Log, failure.Cause, _id);
            Context.Stop(Self);
        });
        Receive<ISessionMessage>(_ => { });
    }

    /// <summary>The timer message that triggers a heartbeat and the timeout checks.</summary>
    private sealed class Check : INoSerializationVerificationNeeded
    {
        public static Check Instance { get; } = new();
    }

    /// <summary><see cref="RequestSession.RunAsync"/> has completed.</summary>
    /// <param name="Reason">Why the session must end; null if the stream of requests ended normally.</param>
    private sealed record Served(string? Reason) : INoSerializationVerificationNeeded;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    public static Props Props(
        string id,
        IActorRef client,
        SessionOrigin origin,
        OpenSession open,
        int window,
        GatewayServices services,
        SessionSettings settings) =>
        Akka.Actor.Props.Create(() => new GatewaySessionActor(id, client, origin, open, window, services, settings));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationErrorEvent));
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Timers.StartPeriodicTimer(Check.Instance, Check.Instance, _settings.SignOfLife);
        _lastContact = Now;
        SendSessionOpened();
        _session.RunAsync().PipeTo(Self, success: reason => new Served(reason));
    }

    protected override void PostStop()
    {
        _session.Abandon();
        _requests.Complete();
        _responses.End(new IOException("the session has ended"));
        if (_closeReason is not null)
        {
            _client.Tell(new SessionEnded(_closeReason), Self);
        }
    }

    private void SendSessionOpened() => _client.Tell(new SessionOpened(_version, _window), Self);

    private void OnPieceReceived(Piece piece)
    {
        _lastContact = Now;
        if (_credit.WhyRefused(piece) is { } reason)
        {
            EndSession(reason);
            return;
        }

        _requests.Add(piece);
    }

    private void OnAssociationEvent(AssociationEvent change)
    {
        switch (change)
        {
            case AssociationErrorEvent error when error.RemoteAddress == _client.Path.Address:
                OnClientLost($"the client cannot be reached: {error.Cause.Message}");
                break;
            case DisassociatedEvent when change.RemoteAddress == _client.Path.Address:
                OnClientLost("the connection is lost");
                break;
        }
    }

    private void OnRequestsServed(Served served)
    {
        if (served.Reason is { } reason)
        {
            EndSession(reason);
            return;
        }

        _closeReason = "the node is stopping";
        Context.Stop(Self);
    }

    private void SendHeartbeatAndCheckTimeouts()
    {
        _client.Tell(new BytesTaken(_credit.TakenBytes), Self);
        if (Now - _lastContact > _settings.MaxSilence)
        {
            OnClientLost($"silent for {_settings.MaxSilence.TotalSeconds} s");
        }
        else if (_session.IsLoginPending && Now - _openedAt > LoginTimeout)
        {
            EndSession($"it has not authenticated within {LoginTimeout.TotalSeconds} s");
        }
        else if (_session.CheckCredentialsEnded())
        {
            EndSession(ConnectionCredentials.EndReason);
        }
        else if (_services.Memory.IsShort && _session.StalledRequestTime > StalledRequestTimeout)
        {
            EndSession(
                $"nothing came of the rest of a request for {StalledRequestTimeout.TotalSeconds} s, and others wait for the memory that it takes");
        }
    }

    private void EndSession(string reason)
    {
        GatewayLog.Ending(_services.Log, _id, _origin.Name, reason);

        // Only the log may say why a login has failed.
        _closeReason = _session.HasLoginFailed ? "the authentication has failed" : reason;
        Context.Stop(Self);
    }

    private void OnClientLost(string reason)
    {
        GatewayLog.Ended(_services.Log, _id, _origin.Name, reason);
        _closeReason = null;
        Context.Stop(Self);
    }
}
