using Akka.Actor;
using Milena.Metadata.Controller.Remote;
using Milena.Metadata.Log;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Sends a broker's requests to the controller: directly if it runs on this node, otherwise through the link to its
/// node.
/// </summary>
public sealed class ControllerClient
{
    private volatile Local? _local;
    private volatile IActorRef? _link;

    /// <param name="Ended">
    /// Completes when the actor has stopped. Akka then drops the requests in its mailbox, and all later ones.
    /// </param>
    private sealed record Local(IActorRef Actor, Task Ended);

    /// <summary>
    /// The configured failure timeouts. Callers use them to lengthen their built-in timeouts for a decision.
    /// </summary>
    public FailureTimeouts Timeouts { get; init; } = FailureTimeouts.Default;

    /// <summary>The clock of the requests' timeouts.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The controller, while it runs on this node.</summary>
    public IActorRef? Controller
    {
        get => _local?.Actor;
        set => _local = value is null ? null : new Local(value, value.WatchAsync());
    }

    /// <summary>For the <see cref="ControllerContext"/> of this node's controllers.</summary>
    public SettledController Settled { get; } = new();

    /// <summary>Whether the controller runs on this node, and all its decisions are known to be applied.</summary>
    internal bool HasAppliedAllDecisions => _local is { } local && Settled.IsSettled(local.Actor);

    /// <summary>This node's <see cref="ControllerLink"/>; null where there are no other nodes.</summary>
    public IActorRef? Link
    {
        get => _link;
        set => _link = value;
    }

    /// <summary>
    /// Whether an exception is one of the documented failures of <see cref="RequestAsync"/>, which mean that no
    /// response arrived.
    /// </summary>
    public static bool IsNoResponse(Exception exception) =>
        exception is NotControllerException or TimeoutException or InvalidOperationException or Storage.LogIOException;

    /// <summary>Sends a request, and waits until its records are committed and applied on this node.</summary>
    /// <exception cref="NotControllerException">
    /// There is no controller now, or it lost leadership before the decision was committed.
    /// </exception>
    /// <exception cref="TimeoutException">No decision within the timeout; it may still come.</exception>
    /// <exception cref="Storage.LogIOException">The controller's disk failed while it decided.</exception>
    /// <exception cref="InvalidOperationException">
    /// The controller could not decide: a bug, or a request of a later version.
    /// </exception>
    public async Task<TResponse> RequestAsync<TResponse>(IRequestMessage request, TimeSpan timeout)
        where TResponse : IResponseMessage
    {
        var decision = TrySendToLocalController(request) ?? SendToAnotherNode(request);
        return (TResponse)await decision.WaitAsync(timeout, Time);
    }

    /// <returns>
    /// Null where the controller does not run on this node. The task fails as <see cref="RequestAsync"/> does, without
    /// a timeout.
    /// </returns>
    internal Task<IResponseMessage>? TrySendToLocalController(IRequestMessage request) =>
        _local is { } local ? DecideAsync(local, request) : null;

    private static async Task<IResponseMessage> DecideAsync(Local local, IRequestMessage request)
    {
        var reply = new TaskCompletionSource<IResponseMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        local.Actor.Tell(new ControllerActor.Decide(request, reply), ActorRefs.NoSender);
        await Task.WhenAny(reply.Task, local.Ended);
        if (!reply.Task.IsCompleted)
        {
            throw new NotControllerException("The controller stopped.");
        }

        return await reply.Task;
    }

    private Task<IResponseMessage> SendToAnotherNode(IRequestMessage request)
    {
        var link = _link ?? throw new NotControllerException("No controller is elected.");
        var reply = new TaskCompletionSource<IResponseMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        link.Tell(new ControllerLink.Ask(request, reply), ActorRefs.NoSender);
        return reply.Task;
    }
}
