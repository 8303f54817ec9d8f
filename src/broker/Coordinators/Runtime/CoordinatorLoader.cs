using Akka.Actor;
using Milena.Replication;

namespace Milena.Coordinators.Runtime;

/// <summary>Replays a partition's committed log into a new state machine, off the actor's thread.</summary>
internal static class CoordinatorLoader
{
    public sealed record Result(ICoordinator Coordinator, long Records);

    /// <returns>Null if this broker no longer leads the partition in that epoch.</returns>
    public static async Task<Result?> LoadAsync(CoordinatorActor.Kind kind, Replica replica, int leaderEpoch)
    {
        // The barrier makes sure that the appends of a former state machine are in the log before it is read.
        var barrier = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.Barrier(barrier), ActorRefs.NoSender);
        var logEndOffset = await barrier.Task.ConfigureAwait(false);
        // Wait until the whole log is committed: clients must not see state that another change of leader could
        // truncate.
        if (!await replica.WhenCommittedAsync(logEndOffset, leaderEpoch).ConfigureAwait(false))
        {
            return null;
        }

        Result? result = null;
        await kind.Readers.RunAsync(() => result = ReplayLog(kind, replica, logEndOffset)).ConfigureAwait(false);
        return result;
    }

    private static Result ReplayLog(CoordinatorActor.Kind kind, Replica replica, long logEndOffset)
    {
        while (true)
        {
            var log = replica.Log;
            var coordinator = kind.Create();
            try
            {
                return new Result(
                    coordinator, CoordinatorRecords.Replay(log, log.LogStartOffset, logEndOffset, coordinator));
            }
            catch (ObjectDisposedException) when (replica.Log != log)
            {
                // The replica moved to another log directory during the replay. Start over with its new log.
            }
        }
    }
}
