using System.Collections.Concurrent;
using Akka.Actor;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// The coordinators that run on this broker, by the partition of the internal topic that holds their state.
/// </summary>
public sealed class CoordinatorDirectory
{
    private readonly ConcurrentDictionary<TopicPartition, IActorRef> _coordinators = new();

    public IReadOnlyList<TopicPartition> All => [.. _coordinators.Keys];

    internal ChangeSignal Changed { get; } = new();

    /// <summary>
    /// Completes when a coordinator has started, committed records, published an event, loaded its log or dropped its
    /// state.
    /// </summary>
    public Task NextChange() => Changed.Next();

    /// <summary>Sends a request to the local coordinator of a partition. The task never faults.</summary>
    /// <returns>
    /// NOT_COORDINATOR if the coordinator is not on this broker; COORDINATOR_LOAD_IN_PROGRESS while it replays its log.
    /// </returns>
    public Task<CoordinatorResult> RequestAsync(
        TopicPartition partition, IRequestMessage request, short apiVersion, string clientId, string clientHost) =>
        RequestAsync(partition, new CoordinatorRequest(request, apiVersion, clientId, clientHost, ReplyTo: null!));

    /// <inheritdoc cref="RequestAsync(TopicPartition, IRequestMessage, short, string, string)"/>
    /// <param name="request">Without <see cref="CoordinatorRequest.ReplyTo"/>, which is set here.</param>
    public Task<CoordinatorResult> RequestAsync(TopicPartition partition, CoordinatorRequest request)
    {
        if (!_coordinators.TryGetValue(partition, out var actor))
        {
            return Task.FromResult(CoordinatorResult.Failed(ErrorCode.NotCoordinator));
        }

        var reply = new CoordinatorReply();
        actor.Tell(new CoordinatorActor.Serve(request with { ReplyTo = reply }), ActorRefs.NoSender);
        return reply.Task;
    }

    internal void Add(TopicPartition partition, IActorRef actor)
    {
        _coordinators[partition] = actor;
        Changed.Notify();
    }

    internal void Remove(TopicPartition partition, IActorRef actor) =>
        _coordinators.TryRemove(new KeyValuePair<TopicPartition, IActorRef>(partition, actor));
}

/// <summary>The result of a request: either a response, or the error that prevented one.</summary>
public readonly record struct CoordinatorResult(ErrorCode Error, IResponseMessage? Response)
{
    public static CoordinatorResult Failed(ErrorCode error) => new(error, Response: null);
}

/// <summary>
/// The reply slot of a request. It is completed once; a second response, such as one given while the actor stops, is
/// ignored.
/// </summary>
public sealed class CoordinatorReply
{
    private readonly TaskCompletionSource<CoordinatorResult> _source =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<CoordinatorResult> Task => _source.Task;

    internal void Complete(IResponseMessage response) =>
        _source.TrySetResult(new CoordinatorResult(ErrorCode.None, response));

    internal void Fail(ErrorCode error) => _source.TrySetResult(CoordinatorResult.Failed(error));
}
