using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// Steps whose responses and calls wait until their own or earlier records are committed, in the order in which the
/// steps ran.
/// </summary>
/// <param name="start">Begins a call.</param>
/// <param name="publish">Publishes an event.</param>
internal sealed class PendingSteps(Action<object> start, Action<object> publish)
{
    private readonly Queue<Step> _steps = new();

    /// <summary>
    /// All requests without a response, wherever they are: in a step, parked in the state machine, or lost there by an
    /// exception.
    /// </summary>
    private readonly HashSet<CoordinatorReply> _pendingReplies = [];
    private long _lastNumber;

    /// <param name="MarkerProducerId">The producer whose transaction the step ends.</param>
    private sealed record Step(
        long Number,
        long? MarkerProducerId,
        (object ReplyTo, IResponseMessage Response)[] Replies,
        object[] Calls,
        object[] Events)
    {
        public bool IsCommitted { get; set; }
    }

    public bool IsEmpty => _steps.Count == 0;

    public bool HasPendingReplies => _pendingReplies.Count > 0;

    /// <summary>
    /// Whether the oldest step is still uncommitted. This must hold whenever steps are queued, because only a commit
    /// releases them.
    /// </summary>
    public bool WaitsForCommit => _steps.TryPeek(out var oldest) && !oldest.IsCommitted;

    /// <summary>Registers a request before it is passed to the state machine.</summary>
    public void RegisterReply(CoordinatorReply reply) => _pendingReplies.Add(reply);

    /// <summary>Whether a producer's transaction has ended with a marker that may not be in the log yet.</summary>
    public bool HasMarkerOf(long producerId) => _steps.Any(step => step.MarkerProducerId == producerId);

    /// <summary>Adds a step. A step that appends nothing waits only for the earlier steps.</summary>
    /// <returns>The step's number, for <see cref="MarkCommitted"/>.</returns>
    public long Add(CoordinatorEffects effects)
    {
        _lastNumber++;
        var markerProducerId = effects.Marker is null ? null : effects.Producer?.Id;
        var step =
            new Step(_lastNumber, markerProducerId, [.. effects.Replies], [.. effects.Calls], [.. effects.Events]);
        step.IsCommitted = !effects.Appends;
        _steps.Enqueue(step);
        return _lastNumber;
    }

    public void MarkCommitted(long firstNumber, long lastNumber)
    {
        foreach (var step in _steps)
        {
            if (step.Number > lastNumber)
            {
                break;
            }

            if (step.Number >= firstNumber)
            {
                step.IsCommitted = true;
            }
        }

        while (_steps.TryPeek(out var next) && next.IsCommitted)
        {
            _steps.Dequeue();
            Finish(next.Replies, next.Calls, next.Events);
        }
    }

    /// <summary>Sends a step's responses, starts its calls and publishes its events.</summary>
    public void Finish(CoordinatorEffects effects) => Finish(
        CollectionsMarshal.AsSpan(effects.Replies),
        CollectionsMarshal.AsSpan(effects.Calls),
        CollectionsMarshal.AsSpan(effects.Events));

    public void FailAll(ErrorCode error)
    {
        _steps.Clear();
        foreach (var reply in _pendingReplies)
        {
            reply.Fail(error);
        }

        _pendingReplies.Clear();
    }

    public void Respond(ReadOnlySpan<(object ReplyTo, IResponseMessage Response)> replies)
    {
        foreach (var (replyTo, response) in replies)
        {
            var reply = (CoordinatorReply)replyTo;
            reply.Complete(response);
            _pendingReplies.Remove(reply);
        }
    }

    private void Finish(
        ReadOnlySpan<(object ReplyTo, IResponseMessage Response)> replies,
        ReadOnlySpan<object> calls,
        ReadOnlySpan<object> events)
    {
        Respond(replies);
        foreach (var call in calls)
        {
            start(call);
        }

        foreach (var @event in events)
        {
            publish(@event);
        }
    }
}
