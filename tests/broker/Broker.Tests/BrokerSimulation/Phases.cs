namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The bound on progress: fails a run in which a phase without new faults takes too long.</summary>
internal sealed class Phases(SimulatedProcess world)
{
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(60);

    public Task WaitForNoProblemAsync(string phase, Func<string?> findProblem) =>
        AwaitAsync(phase, world.WaitUntilAsync(() => findProblem() is null), findProblem);

    public async Task AwaitAsync(string phase, Task work, Func<string?> describeProblem)
    {
        world.Log($"PHASE {phase}");
        if (await Task.WhenAny(work, world.DelayAsync(MaxDuration)) != work)
        {
            throw new ViolationException(
                $"No progress in {phase} for {MaxDuration.TotalSeconds} s: {describeProblem()}");
        }

        await work;
    }
}
