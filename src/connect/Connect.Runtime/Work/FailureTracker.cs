namespace Milena.Connect.Runtime;

/// <summary>Why a running job is making no progress, and since when.</summary>
/// <param name="HasFailed">
/// True if the job failed and was restarted. The reason is then the exception's text without the stack frames.
/// </param>
internal sealed record Retrying(DateTimeOffset Since, string Reason, bool HasFailed);

/// <summary>
/// Tracks the ongoing failures of this worker's jobs, and shows each job's oldest one in its status. A job has at most
/// one failure per subject, which is a key that names the failing activity.
/// </summary>
/// <remarks>
/// Kafka has no state for this: a task whose database is unreachable stays RUNNING. So the status gets an additional
/// member.
/// </remarks>
internal sealed class FailureTracker(StatusPublisher publisher, TimeProvider time)
{
    /// <summary>A failure that passes sooner is not shown: one failed call is normal.</summary>
    private static readonly TimeSpan DefaultReportDelay = TimeSpan.FromSeconds(5);

    /// <summary>The subject for a job that failed and restarts automatically. It persists across restarts.</summary>
    /// <remarks>
    /// The worker's subjects begin with a NUL character, so that they cannot collide with a plug-in's.
    /// </remarks>
    public const string Restarts = "\0restarts";

    /// <summary>The subject for a poll or put that is being retried.</summary>
    public const string Calls = "\0calls";

    /// <summary>The subject for a conversion or transform that is being retried.</summary>
    public const string Records = "\0records";

    /// <summary>The subject for a sink that cannot read its topics.</summary>
    public const string Reads = "\0reads";

    /// <summary>The subject for a sink that cannot flush before a commit.</summary>
    public const string Commits = "\0commits";

    /// <summary>The subject for a batch or plug-in call that takes too long.</summary>
    public const string Hangs = "\0hangs";

    /// <summary>The subject for a poll that takes longer than its source allows.</summary>
    public const string Polls = "\0polls";

    /// <summary>The subject of records that the brokers have not acknowledged.</summary>
    public const string Writes = "\0writes";

    private const int MaxReasonLength = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<JobId, Dictionary<string, TrackedFailure>> _jobs = [];

    /// <summary>Begins a failure, or changes its reason.</summary>
    /// <param name="reason">Null ends the failure.</param>
    /// <param name="timeout">
    /// How long the failure must last before it is shown; null for <see cref="DefaultReportDelay"/>.
    /// </param>
    public void Set(JobId job, string subject, string? reason, TimeSpan? timeout = null)
    {
        if (reason is null)
        {
            EndFailure(job, subject);
            return;
        }

        reason = publisher.Secrets.Of(job).Hide(reason);
        if (reason.Length > MaxReasonLength)
        {
            reason = reason[..MaxReasonLength];
        }

        lock (_lock)
        {
            if (!_jobs.TryGetValue(job, out var failures))
            {
                failures = [];
                _jobs[job] = failures;
            }

            if (!failures.TryGetValue(subject, out var failure))
            {
                failure = new TrackedFailure(time.GetUtcNow());
                failures[subject] = failure;
                failure.Timer = time.CreateTimer(
                    _ => ShowIfStillActive(job, failure),
                    state: null,
                    timeout ?? DefaultReportDelay,
                    Timeout.InfiniteTimeSpan);
            }

            failure.Reason = reason;
            if (failure.IsShown)
            {
                PublishRetrying(job);
            }
        }
    }

    /// <summary>
    /// Clears a job's failures and their status notes when a run ends. The next run does not know about them, so it
    /// would never clear them.
    /// </summary>
    public void EndRun(JobId job)
    {
        lock (_lock)
        {
            if (!_jobs.TryGetValue(job, out var failures))
            {
                return;
            }

            foreach (var subject in failures.Keys.Where(subject => subject != Restarts).ToList())
            {
                EndFailure(job, subject);
                publisher.SetNote(job, subject, null);
            }
        }
    }

    private void EndFailure(JobId job, string subject)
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
                    PublishRetrying(job);
                }
            }
        }
    }

    private void ShowIfStillActive(JobId job, TrackedFailure failure)
    {
        lock (_lock)
        {
            if (_jobs.TryGetValue(job, out var failures) && failures.ContainsValue(failure))
            {
                failure.IsShown = true;
                PublishRetrying(job);
            }
        }
    }

    private void PublishRetrying(JobId job)
    {
        var failures = _jobs.GetValueOrDefault(job) ?? [];
        var oldestFirst = failures.Where(pair => pair.Value.IsShown).OrderBy(pair => pair.Value.Since).ToList();
        if (oldestFirst.Count == 0)
        {
            publisher.SetRetrying(job, null);
            return;
        }

        // Restarts and hanging calls sort last, because any other failure of the current run is more informative.
        var (subject, failure) = oldestFirst.OrderBy(pair => pair.Key is Restarts or Hangs or Polls).First();
        var since = oldestFirst[0].Value.Since;
        publisher.SetRetrying(job, new Retrying(since, failure.Reason, HasFailed: subject == Restarts));
    }

    private sealed class TrackedFailure(DateTimeOffset since)
    {
        public DateTimeOffset Since => since;

        public string Reason { get; set; } = "";

        public bool IsShown { get; set; }

        public ITimer? Timer { get; set; }
    }
}
