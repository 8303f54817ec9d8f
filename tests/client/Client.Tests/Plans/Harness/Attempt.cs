namespace Milena.Client.Tests.Plans;

internal enum Outcome
{
    Running,
    Succeeded,
    Failed,
    Interrupted,
}

/// <summary>One call of the handler.</summary>
/// <param name="Number">Counts the attempts of the job, from 1.</param>
internal sealed record Attempt(Job Job, int Number, Member Member, TimeSpan StartedAt)
{
    /// <summary>The job's previous attempt, if that had succeeded or was still running when this one began.</summary>
    public Attempt? Repeated { get; init; }

    public Outcome Outcome { get; set; }

    public TimeSpan? EndedAt { get; set; }

    public bool IsStuck => Job.GetsStuck && Number == 1;

    public bool FinishesJob => Outcome == (Job.IsPoison ? Outcome.Failed : Outcome.Succeeded);

    public override string ToString() =>
        $"job {Job.Id} ({Job.Key}), attempt {Number} by {Member.Name}, "
        + $"{StartedAt.TotalSeconds:F3} to {EndedAt?.TotalSeconds:F3}: {Outcome}";
}
