namespace Milena.Connect.Runtime;

/// <summary>Why a job that runs moves no records, and since when.</summary>
/// <param name="HasFailed">
/// Whether the reason is the failure after which the job has restarted: its trace, without the stack frames.
/// </param>
internal sealed record Retrying(DateTimeOffset Since, string Reason, bool HasFailed);

/// <summary>
/// Tracks what holds up this worker's jobs, and shows the oldest lasting failure of each job in its status.
/// </summary>
/// <remarks>
/// Kafka has no state for this: a task whose database is unreachable stays RUNNING. So the status gets an additional
/// member.
/// </remarks>
internal sealed class FailureTracker(StatusPublisher publisher, TimeProvider time)
{
    /// <summary>A failure that passes sooner is not shown: one failed call is normal.</summary>
    private static readonly TimeSpan DefaultReportDelay = TimeSpan.FromSeconds(5);

    /// <summary>The subject of a job that has failed and restarts by itself. It outlasts the job's runs.</summary>
    /// <remarks>The worker's own subjects begin with a zero, so that no plug-in has the same.</remarks>
    public const string Restarts = "\0restarts";

    /// <summary>The worker's subjects for what a task repeats, or waits for.</summary>
    public const string Calls = "\0calls", Records = "\0records", Reads = "\0reads", Commits = "\0commits", Hangs =
        "\0hangs";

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
                    null,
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
    /// Ends the failures of a run that has ended, with their notes: the next run does not know them, and could not end
    /// them.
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
        var (subject, failure) = oldestFirst.OrderBy(pair => pair.Key is Restarts or Hangs).First();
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
