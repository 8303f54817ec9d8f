using Akka.Actor;
using Milena.Threading;

namespace Milena.Replication;

/// <summary>Tells an actor that its flush has ended. One flush at a time may use it.</summary>
/// <remarks>
/// The message is sent from an event loop, so that the actor runs there. Otherwise two threads of the pool would have
/// to wake between the sync and the responses.
/// </remarks>
internal sealed class FlushReport : IThreadPoolWorkItem
{
    /// <summary>The flush has met a bug. The actor must restart, or its appends would wait for ever.</summary>
    public sealed record Failed(Exception Bug) : INoSerializationVerificationNeeded;

    private readonly IActorRef _actor;
    private readonly object _message;
    private readonly FlushCallback _callback;

    /// <summary>The event loop that has run the actor most recently for a flush; null if none has.</summary>
    private EventLoop? _loop;

    public FlushReport(IActorRef actor, object message)
    {
        _actor = actor;
        _message = message;
        _callback = OnEnded;
    }

    public FlushCallback BindToCurrentLoop()
    {
        _loop = EventLoop.ForCurrentThread ?? _loop;
        return _callback;
    }

    public void Execute() => _actor.Tell(_message, ActorRefs.NoSender);

    private void OnEnded(Exception? bug)
    {
        if (bug is not null)
        {
            _actor.Tell(new Failed(bug), ActorRefs.NoSender);
        }
        else if (_loop is null)
        {
            Execute();
        }
        else
        {
            _loop.Queue(this);
        }
    }
}
