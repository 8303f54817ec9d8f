namespace Milena.Operations.Mirrors;

/// <summary>The copiers of one mirror, which one cutover or failover at a time may pause.</summary>
internal sealed class CopierRuns(IReadOnlyList<CopierRun> all) : IDisposable
{
    private readonly SemaphoreSlim _pausing = new(1);

    public IReadOnlyList<CopierRun> All => all;

    /// <summary>
    /// Runs work while no copier is active. A round that started before a cutover would otherwise keep treating the
    /// topics as following the source.
    /// </summary>
    public async Task RunWhilePausedAsync(bool interrupt, Func<Task> work, CancellationToken cancellation)
    {
        await _pausing.WaitAsync(cancellation);
        var pausedRuns = new List<CopierRun>();
        try
        {
            foreach (var run in all)
            {
                await run.HoldAsync(interrupt, cancellation);
                pausedRuns.Add(run);
            }

            await work();
        }
        finally
        {
            pausedRuns.ForEach(run => run.Release());
            _pausing.Release();
        }
    }

    public void Dispose()
    {
        foreach (var run in all)
        {
            run.Dispose();
        }

        _pausing.Dispose();
    }
}
