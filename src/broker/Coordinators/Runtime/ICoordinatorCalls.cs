namespace Milena.Coordinators.Runtime;

/// <summary>Does what coordinators ask for outside of their own partitions (<see cref="CoordinatorEffects.Calls"/>).</summary>
public interface ICoordinatorCalls
{
    /// <summary>Completes when it is done. What may pass is tried again inside: a failure has the coordinator read its log anew.</summary>
    /// <param name="leaderEpoch">In which the broker leads the coordinator's partition: others refuse what comes from an earlier one.</param>
    /// <param name="dropped">The coordinator that asked is gone. What it wanted is in the log, where its successor finds it.</param>
    Task RunAsync(object call, int leaderEpoch, CancellationToken dropped);
}
