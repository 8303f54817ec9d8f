using Akka.Actor;
using Akka.Event;

namespace Milena.Host.Membership;

/// <summary>For actors that start no second task of a kind until they have received the result of the first.</summary>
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
