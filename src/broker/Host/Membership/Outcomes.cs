using Akka.Actor;
using Akka.Event;

namespace Milena.Host.Membership;

/// <summary>Pipes task results to actors that must get a result, even on failure, to start their next task.</summary>
internal static class Outcomes
{
    /// <summary>
    /// Tells an actor the result of a task. Where the task throws, that is logged, and the actor receives
    /// <paramref name="otherwise"/>.
    /// </summary>
    public static void PipeOrLog<T>(this Task<T> task, IActorRef actor, ILoggingAdapter logger, T otherwise)
        where T : class =>
        task.PipeTo(actor, failure: cause =>
        {
            logger.Error(
                cause, "{0} has failed on the way to {1}, and tries again", actor.Path.Name, otherwise.GetType().Name);
            return otherwise;
        });
}
