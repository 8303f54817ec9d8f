using Akka.Actor;

namespace Milena.Metadata.Controller;

/// <summary>
/// Knows whether this node has applied all decisions of its own controller, so that a <see cref="MetadataCatchUp"/>
/// needs no request. Thread-safe.
/// </summary>
/// <remarks>It holds the actor, because a controller may still run after the next one has started.</remarks>
public sealed class SettledController
{
    private volatile IActorRef? _actor;

    internal bool IsSettled(IActorRef controller) => ReferenceEquals(_actor, controller);

    internal void MarkSettled(IActorRef controller) => _actor = controller;

    /// <summary>A controller calls this before it appends, and when it stops.</summary>
    internal void MarkUnsettled() => _actor = null;
}
