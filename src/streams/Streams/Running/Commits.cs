using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Writes what the tasks of one thread have held back, and stores how far they have read.</summary>
internal abstract class Commits(ApplicationSetup setup, ProducerOutput output, ProcessedRecords processed)
{
    private long _committedAt = setup.Options.Time.GetTimestamp();

    public bool AreDue => setup.Options.Time.GetElapsedTime(_committedAt) >= setup.Options.CommitInterval;

    /// <summary>Called before the first task processes anything.</summary>
    public virtual Task BeginAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Called before a task processes a record whose changes of the state do not wait for a commit.</summary>
    /// <exception cref="TasksTakenException">Others may have the task.</exception>
    public virtual ValueTask EnsureAsync() => ValueTask.CompletedTask;

    /// <summary>Waits until the task may write more, and writes the changes of its stores where too many wait.</summary>
    public async Task MakeRoomAsync(RunningTask running)
    {
        if (output.IsFull)
        {
            await output.RoomAsync();
        }

        if (running.Task.HasToWrite)
        {
            await WriteAsync([running]);
        }
    }

    /// <summary>First all that tasks have written, then how far they have read.</summary>
    /// <param name="all">The tasks of the thread.</param>
    /// <param name="ending">Those of them that others get next; null where none are.</param>
    public Task CommitAsync(IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending = null)
    {
        _committedAt = setup.Options.Time.GetTimestamp();
        return CommitNowAsync(all, ending);
    }

    /// <summary>Commits the tasks that others wait for to close their windows, where that is due before the next commit of all.</summary>
    public virtual Task ReportAsync(IReadOnlyCollection<RunningTask> all) => Task.CompletedTask;

    /// <summary>Drops what tasks have written since the last commit, as far as that can be done. The thread has lost all of them.</summary>
    public virtual Task DropAsync(CancellationToken cancellation) => Task.CompletedTask;

    protected abstract Task CommitNowAsync(IReadOnlyCollection<RunningTask> all, IReadOnlyCollection<RunningTask>? ending);

    protected abstract Task WriteAsync(List<RunningTask> tasks);

    protected void Committed(IReadOnlyCollection<RunningTask> tasks, IReadOnlyDictionary<TopicPartition, CommittedOffset> positions)
    {
        foreach (var task in tasks)
        {
            task.Committed(positions);
        }

        processed.Delete(tasks, positions);
    }
}
