using Akka.Actor;

namespace Milena.Replication;

/// <summary>
/// Starts in the place of a <see cref="ReplicaActor"/> whose topic was deleted, or whose partition was reassigned,
/// while a message was on its way. It opens no log, and stops at its first message.
/// </summary>
internal sealed class WithdrawnReplicaActor(ReplicaDirectory directory, ReplicaId id) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        directory.AnnounceStartFailed(id);
        (message as IAwaited)?.Undelivered();
        Context.Stop(Self);
    }
}
