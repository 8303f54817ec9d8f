using Akka.Actor;
using Akka.Event;

namespace Milena.Replication;

/// <summary>A message whose sender waits for the response outside Akka, for example on a task.</summary>
public interface IAwaited
{
    /// <summary>
    /// Called once if the message will never be handled, because its actor stopped before it arrived or with it in the
    /// mailbox.
    /// </summary>
    void Undelivered();
}

/// <summary>Responds to messages that were sent to stopped actors.</summary>
/// <remarks>
/// A sender first looks up an actor, which may stop before the message arrives: a coordinator when its broker no longer
/// leads, a replica when its topic is deleted. Akka then drops the message. The client's connection, which responds in
/// order, would wait for ever, and the node could not even stop.
/// </remarks>
public sealed class DeadLetterResponses : ReceiveActor
{
    public DeadLetterResponses() => Receive<DeadLetter>(letter => (letter.Message as IAwaited)?.Undelivered());

    public static Props Props() => Akka.Actor.Props.Create(() => new DeadLetterResponses());

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);
}
