using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Remote;

/// <summary>
/// Sends this node's requests to the controller on another node, and returns each response once this node has applied
/// the decision.
/// </summary>
/// <remarks>
/// A request whose response is lost may have been carried out. It is not retried here: only the caller knows whether
/// that is safe. When the controller changes, all waiting requests fail at once.
/// </remarks>
public sealed class ControllerLink : ReceiveActor, IWithTimers
{
    /// <summary>A request for the current controller.</summary>
    public sealed record Ask(IRequestMessage Request, TaskCompletionSource<IResponseMessage> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>Announces the controller's current address, which is null if no controller is known.</summary>
    public sealed record ControllerAt(Address? Address) : INoSerializationVerificationNeeded;

    /// <summary>A timer message: fail the requests that have timed out.</summary>
    private sealed record ForgetLate : INoSerializationVerificationNeeded;

    /// <summary>A request that was sent and has no response yet.</summary>
    private sealed record Waiting(
        short ApiKey, short ApiVersion, TaskCompletionSource<IResponseMessage> Reply, long AskedAt);

    /// <summary>A larger request does not fit an Akka remoting frame; the client must split it.</summary>
    public const int MaxBodyBytes = 3 << 20;

    private const int MaxPendingRequests = 10_000;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);

    private readonly Dictionary<long, Waiting> _waiting = [];
    private readonly MetadataStore _metadata;
    private readonly TimeProvider _time;
    private ActorSelection? _gateway;
    private Address? _address;
    private long _lastId;

    public ControllerLink(MetadataStore metadata, TimeProvider time)
    {
        _metadata = metadata;
        _time = time;
        Receive<Ask>(OnAsk);
        Receive<ControllerResponse>(OnResponse);
        Receive<ControllerAt>(at => OnControllerAt(at.Address));
        Receive<ForgetLate>(_ => ExpireOverdueRequests());
        Timers!.StartPeriodicTimer("late", new ForgetLate(), RequestTimeout / 4);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(MetadataStore metadata, TimeProvider time) =>
        Akka.Actor.Props.Create(() => new ControllerLink(metadata, time));

    protected override void PostStop()
    {
        FailWaitingRequests("The node stops.");
        base.PostStop();
    }

    private void OnAsk(Ask ask)
    {
        if (_gateway is null || _waiting.Count >= MaxPendingRequests)
        {
            ask.Reply.SetException(new NotControllerException(
                _gateway is null ? "No controller is known." : "Too many requests wait for the controller."));
            return;
        }

        ControllerRequest request;
        try
        {
            request = ControllerRequest.Of(++_lastId, ask.Request);
        }
        catch (Exception e)
        {
            // Do not throw: a restart of this actor would fail the other requests and reuse their ids.
            ask.Reply.SetException(
                new InvalidOperationException($"The request cannot be sent to the controller: {e.Message}", e));
            return;
        }

        if (request.Body.Length > MaxBodyBytes)
        {
            ask.Reply.SetException(
                new InvalidOperationException(
                    $"A request of {request.Body.Length} bytes is too large for the controller."));
            return;
        }

        _waiting.Add(request.Id, new Waiting(request.ApiKey, request.ApiVersion, ask.Reply, _time.GetTimestamp()));
        _gateway.Tell(request, Self);
    }

    private void OnResponse(ControllerResponse result)
    {
        if (!_waiting.Remove(result.Id, out var waiting))
        {
            return;
        }

        switch (result.Outcome)
        {
            case ControllerOutcome.Decided when ApiCatalog.TryReadResponse(
                waiting.ApiKey, waiting.ApiVersion, result.Body, out var response):
                _ = CompleteWhenAppliedAsync(waiting.Reply, response, result.Offset);
                break;
            case ControllerOutcome.NotController:
                waiting.Reply.SetException(new NotControllerException(result.Reason));
                break;
            default:
                waiting.Reply.SetException(new InvalidOperationException(
                    result.Reason.Length > 0
                        ? result.Reason
                        : $"The controller's response to a request of key {waiting.ApiKey} cannot be read."));
                break;
        }
    }

    /// <summary>Delays the response until the decision is visible in this node's image.</summary>
    private async Task CompleteWhenAppliedAsync(
        TaskCompletionSource<IResponseMessage> reply, IResponseMessage response, long offset)
    {
        await _metadata.WhenAppliedAsync(offset);
        reply.TrySetResult(response);
    }

    private void OnControllerAt(Address? address)
    {
        if (address == _address)
        {
            return;
        }

        _address = address;
        _gateway = address is null
            ? null
            : Context.ActorSelection(new RootActorPath(address) / "user" / ControllerGateway.Name);
        FailWaitingRequests("The controller has changed meanwhile.");
    }

    private void ExpireOverdueRequests()
    {
        foreach (var (id, waiting) in _waiting.Where(pair => _time.GetElapsedTime(pair.Value.AskedAt) > RequestTimeout)
            .ToList())
        {
            _waiting.Remove(id);
            waiting.Reply.TrySetException(new TimeoutException("The controller has not responded."));
        }
    }

    private void FailWaitingRequests(string reason)
    {
        foreach (var waiting in _waiting.Values)
        {
            waiting.Reply.TrySetException(new NotControllerException(reason));
        }

        _waiting.Clear();
    }
}
