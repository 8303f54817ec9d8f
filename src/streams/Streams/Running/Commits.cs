using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Writes the buffered output of one thread's tasks, and commits their offsets.</summary>
internal abstract class Commits(ApplicationSetup setup, ProducerOutput output, ProcessedRecords processed)
{
    /// <summary>
    /// How often to poll for finished service calls. Polling is needed because retries are scheduled by the clock.
    /// </summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private long _committedAt = setup.Options.Time.GetTimestamp();

    public bool IsCommitDue => IsCommitDueAt(setup.Options.Time.GetTimestamp());

    protected TimeSpan TimeSinceCommit => setup.Options.Time.GetElapsedTime(_committedAt);

    public bool IsCommitDueAt(long timestamp) =>
        setup.Options.Time.GetElapsedTime(_committedAt, timestamp) >= setup.Options.CommitInterval;

    /// <summary>Called before the first task processes anything.</summary>
    public virtual Task BeginAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Called before a task processes a record, if state changes are written at once instead of at a commit.
    /// </summary>
    /// <exception cref="TasksTakenException">The task may now belong to another instance.</exception>
    public virtual ValueTask EnsureAsync() => ValueTask.CompletedTask;

    /// <summary>
    /// Waits until the output has free capacity, and flushes the task's stores if they buffer too many changes.
    /// </summary>
    public async Task EnsureCapacityAsync(RunningTask running)
    {
        if (output.IsFull)
        {
            await output.WaitForCapacityAsync();
        }

        if (running.Task.NeedsFlush)
        {
            await WriteAsync([running]);
        }
    }

    /// <summary>Writes all output of the tasks first, and then commits their offsets.</summary>
    /// <param name="allTasks">The tasks of the thread.</param>
    /// <param name="ending">The tasks that are being revoked; null for none.</param>
    public async Task CommitAsync(
        IReadOnlyCollection<RunningTask> allTasks, IReadOnlyCollection<RunningTask>? ending = null)
    {
        await CommitNowAsync(allTasks, ending);
        // Start the interval after the commit. Otherwise, if a commit took longer than the interval, the next commit
        // would be due after a single record.
        _committedAt = setup.Options.Time.GetTimestamp();
    }

    /// <summary>
    /// Commits single tasks between the usual commits: those that have waited for their calls, and those whose offsets
    /// other tasks need to advance their watermarks.
    /// </summary>
    public virtual Task ReportAsync(IReadOnlyCollection<RunningTask> all) => Task.CompletedTask;

    /// <summary>
    /// Discards the output since the last commit, as far as possible. Call it when the thread has lost all its tasks.
    /// </summary>
    public virtual Task DropAsync(CancellationToken cancellation) => Task.CompletedTask;

    protected abstract Task CommitNowAsync(
        IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending);

    protected abstract Task WriteAsync(List<RunningTask> tasks);

    /// <summary>
    /// Waits for the tasks' service calls, then emits their buffered updates and waits for any calls that result.
    /// </summary>
    /// <returns>False if calls are still unfinished at the timeout.</returns>
    protected async Task<bool> TryFinishCallsAsync(List<RunningTask> tasks, TimeSpan timeout)
    {
        bool HasUnfinishedCalls() => tasks.Exists(running => running.Task.Context.Calls.HasUnfinishedCalls);
        var time = setup.Options.Time;
        var startedAt = time.GetTimestamp();
        while (time.GetElapsedTime(startedAt) <= timeout)
        {
            foreach (var running in tasks.Where(running => running.Task.Context.Calls.HasUnfinishedCalls))
            {
                running.Task.CompleteCalls();
                running.Task.RetryCalls();
                await EnsureCapacityAsync(running);
            }

            if (!HasUnfinishedCalls())
            {
                tasks.ForEach(running => running.Task.EmitHeldUpdates());
                if (!HasUnfinishedCalls())
                {
                    return true;
                }
            }

            await Task.Delay(PollInterval, time);
        }

        return false;
    }

    /// <summary>Call it when there is nothing to commit, because the last commit may have put its purge off.</summary>
    protected void ResumePurging() => processed.PurgeIfDue();

    protected void OnCommitted(
        IReadOnlyCollection<RunningTask> tasks, IReadOnlyDictionary<TopicPartition, CommittedOffset> positions)
    {
        foreach (var task in tasks)
        {
            task.MarkCommitted(positions);
        }

        processed.PurgeIfDue(tasks, positions);
    }
}
