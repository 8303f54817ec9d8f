namespace Milena.Connect.Runtime;

/// <summary>Why a job that runs moves no records, and since when.</summary>
/// <param name="HasFailed">Whether the reason is the failure after which the job has restarted: its trace, without the stack frames.</param>
internal sealed record Retrying(DateTimeOffset Since, string Reason, bool HasFailed);

/// <summary>Tracks what holds up this worker's jobs, and shows the oldest lasting failure of each job in its status.</summary>
/// <remarks>Kafka has no state for this: a task whose database is away stays RUNNING. So the status gets a member beside its state.</remarks>
internal sealed class FailureTracker(StatusPublisher publisher, TimeProvider time)
{
    /// <summary>A failure that passes sooner is not shown: one failed call is normal.</summary>
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(5);

    /// <summary>The subject of a job that has failed and restarts by itself. It outlasts the job's runs.</summary>
    /// <remarks>The worker's own subjects begin with a zero, so that no plug-in has the same.</remarks>
    public const string Restarts = "\0restarts";

    /// <summary>The worker's subjects for what a task repeats, or waits for.</summary>
    public const string Calls = "\0calls", Records = "\0records", Reads = "\0reads", Commits = "\0commits", Hangs = "\0hangs";

    /// <summary>The subject of records that the brokers have not acknowledged.</summary>
    public const string Writes = "\0writes";

    private const int MaxReason = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<JobId, Dictionary<string, TrackedFailure>> _jobs = [];

    /// <summary>Begins a failure, or changes its reason.</summary>
    /// <param name="reason">Null ends the failure.</param>
    /// <param name="timeout">How long the failure must last before it is shown; null for <see cref="Brief"/>.</param>
    public void Set(JobId job, string subject, string? reason, TimeSpan? timeout = null)
    {
        if (reason is null)
        {
            End(job, subject);
            return;
        }

        reason = publisher.Secrets.Of(job).Hide(reason);
        reason = reason.Length > MaxReason ? reason[..MaxReason] : reason;
        lock (_lock)
        {
            var failures = _jobs.TryGetValue(job, out var known) ? known : _jobs[job] = [];
            if (!failures.TryGetValue(subject, out var failure))
            {
                failures[subject] = failure = new TrackedFailure(time.GetUtcNow());
                failure.Timer = time.CreateTimer(_ => Lasts(job, failure), null, timeout ?? Brief, Timeout.InfiniteTimeSpan);
            }

            failure.Reason = reason;
            if (failure.IsShown)
            {
                Show(job);
            }
        }
    }

    /// <summary>Ends the failures of a run that has ended, with their notes: the next run does not know them, and could not end them.</summary>
    public void EndRun(JobId job)
    {
        lock (_lock)
        {
            foreach (var subject in _jobs.GetValueOrDefault(job)?.Keys.Where(subject => subject != Restarts).ToList() ?? [])
            {
                End(job, subject);
                publisher.SetNote(job, subject, null);
            }
        }
    }

    private void End(JobId job, string subject)
    {
        lock (_lock)
        {
            if (_jobs.TryGetValue(job, out var failures) && failures.Remove(subject, out var failure))
            {
                failure.Timer!.Dispose();
                if (failures.Count == 0)
                {
                    _jobs.Remove(job);
                }

                if (failure.IsShown)
                {
                    Show(job);
                }
            }
        }
    }

    private void Lasts(JobId job, TrackedFailure failure)
    {
        lock (_lock)
        {
            if (_jobs.GetValueOrDefault(job)?.ContainsValue(failure) == true)
            {
                failure.IsShown = true;
                Show(job);
            }
        }
    }

    /// <summary>A failure of the job's present run says more than the one that ended the run before, or than a call that hangs.</summary>
    private void Show(JobId job)
    {
        var shown = _jobs.GetValueOrDefault(job)?.Where(pair => pair.Value.IsShown).OrderBy(pair => pair.Value.Since).ToList() ?? [];
        var reported = shown.OrderBy(pair => pair.Key is Restarts or Hangs).FirstOrDefault();
        publisher.SetRetrying(
            job, reported.Value is null ? null : new Retrying(shown[0].Value.Since, reported.Value.Reason, reported.Key == Restarts));
    }

    private sealed class TrackedFailure(DateTimeOffset since)
    {
        public DateTimeOffset Since => since;

        public string Reason { get; set; } = "";

        public bool IsShown { get; set; }

        public ITimer? Timer { get; set; }
    }
}
