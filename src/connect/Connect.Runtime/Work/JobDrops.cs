using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>Keeps the counts of dropped records of this worker's jobs, and copies them into their statuses.</summary>
/// <remarks>Each status update writes a record to a topic, so the counts are published on a timer.</remarks>
internal sealed class JobDrops : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<JobId, DropCounter> _counters = [];
    private readonly StatusPublisher _publisher;
    private readonly ConnectStore _store;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public JobDrops(StatusPublisher publisher, ConnectStore store, TimeProvider time)
    {
        _publisher = publisher;
        _store = store;
        _time = time;
        _timer = time.CreateTimer(_ => PublishAll(), null, Interval, Interval);
    }

    /// <summary>
    /// Begins to count for a job that has come to this worker. The counts continue those of the job's last status.
    /// </summary>
    public void Begin(JobId job)
    {
        lock (_lock)
        {
            _counters[job] = new DropCounter(_time, _store.Statuses.Find(job.Connector, job.Task)?.Dropped);
        }
    }

    /// <returns>Null if this worker does not have the job.</returns>
    public DropCounter? Find(JobId job)
    {
        lock (_lock)
        {
            return _counters.GetValueOrDefault(job);
        }
    }

    /// <summary>Resets a job's count of recent drops, which ends its alert.</summary>
    public void ClearRecent(JobId job)
    {
        lock (_lock)
        {
            Find(job)?.ClearRecent();
            PublishReport(job);
        }
    }

    /// <summary>
    /// Publishes a job's final count and stops tracking it, so that this worker cannot overwrite the status that the
    /// job's next worker writes.
    /// </summary>
    public void End(JobId job)
    {
        lock (_lock)
        {
            if (job.Task is null)
            {
                // A stopped connector keeps its status, in which nothing would ever end the alert.
                Find(job)?.ClearRecent();
            }

            PublishReport(job);
            _counters.Remove(job);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void PublishAll()
    {
        lock (_lock)
        {
            foreach (var job in _counters.Keys)
            {
                PublishReport(job);
            }
        }
    }

    private void PublishReport(JobId job)
    {
        if (Find(job)?.Report() is not { } report)
        {
            return;
        }

        if (report.Recent == 0)
        {
            // Omit the read count, so that a healthy job's status is not rewritten whenever it reads records.
            report = report with { RecentRead = 0 };
        }

        _publisher.SetDropped(job, report.Total == 0 ? null : report);
    }
}
