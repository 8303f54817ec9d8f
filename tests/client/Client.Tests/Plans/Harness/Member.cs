namespace Milena.Client.Tests.Plans;

/// <summary>One process of the application, from its start to its end. A restart makes a new member.</summary>
internal sealed class Member(string name, PlanRun run, CancellationToken stopping, CancellationToken killed)
{
    public string Name => name;

    /// <summary>A client with default options, on the virtual clock. The run disposes it.</summary>
    public MilenaClient Client { get; } = run.CreateClient(name, killed);

    public VirtualClock Clock => run.Clock;

    /// <summary>Cancelled when the member is to leave, and after it is killed.</summary>
    public CancellationToken Stopping => stopping;

    public CancellationToken Killed => killed;

    public bool WasKilled { get; set; }

    /// <summary>Whether a <see cref="JobFailedException"/> ended the member.</summary>
    public bool HasCrashed { get; set; }

    /// <summary>Whether one of its handlers began to take <see cref="Job.StuckDuration"/>.</summary>
    public bool WasStuck { get; private set; }

    /// <summary>The application's handler: takes the job's time, and enters the attempt in the ledger.</summary>
    /// <exception cref="JobFailedException">The plan lets this attempt fail.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled, or the member killed.</exception>
    public async Task<Job> HandleAsync(string? value, CancellationToken cancellation = default)
    {
        killed.ThrowIfCancellationRequested();
        var job = run.Plan.Jobs[Job.ParseId(value)];
        var attempt = run.Ledger.BeginAttempt(job, this);
        WasStuck |= attempt.IsStuck;
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(cancellation, killed);
        try
        {
            await Clock.SleepAsync(attempt.IsStuck ? Job.StuckDuration : job.Duration, interrupted.Token);
        }
        catch (OperationCanceledException)
        {
            run.Ledger.EndAttempt(attempt, Outcome.Interrupted);
            throw;
        }

        if (job.IsPoison || attempt.Number <= job.Failures)
        {
            run.Ledger.EndAttempt(attempt, Outcome.Failed);
            throw new JobFailedException(job);
        }

        run.Ledger.EndAttempt(attempt, Outcome.Succeeded);
        return job;
    }
}
