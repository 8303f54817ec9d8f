namespace Milena.Coordinators.Runtime;

/// <summary>
/// Executes the calls that coordinators make outside of their own partitions (<see cref="CoordinatorEffects.Calls"/>).
/// </summary>
public interface ICoordinatorCalls
{
    /// <summary>
    /// Completes when the call was carried out. Temporary errors are retried here. If the task fails, the coordinator
    /// reloads its state from the log.
    /// </summary>
    /// <param name="leaderEpoch">
    /// The epoch in which the broker leads the coordinator's partition. Other brokers refuse calls from an earlier
    /// epoch.
    /// </param>
    /// <param name="dropped">
    /// Cancelled when the calling coordinator is dropped. Its successor finds the unfinished work in the log.
    /// </param>
    Task RunAsync(object call, int leaderEpoch, CancellationToken dropped);
}
