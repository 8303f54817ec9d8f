using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Opens and closes the tasks of one run of a thread, as the group assigns and revokes their partitions.
/// </summary>
/// <remarks>The caller holds the thread's mutex.</remarks>
/// <param name="wake">Called when a task's restore has ended, or a service has responded to a task.</param>
/// <param name="ending">Cancelled when the run's consumer is closed.</param>
internal sealed partial class TaskManager(
    ApplicationSetup setup,
    ThreadClients clients,
    TaskFactory factory,
    StandbyTasks standbys,
    StateRestorer restorer,
    StateCheck stateCheck,
    Action wake,
    CancellationToken ending)
{
    private readonly Dictionary<TaskId, RunningTask> _tasks = [];
    private volatile bool _hasWorkFailed;

    public Dictionary<TaskId, RunningTask>.ValueCollection All => _tasks.Values;

    /// <summary>An immutable snapshot of the current tasks, for readers that do not hold the mutex.</summary>
    public IReadOnlyList<RunningTask> Published { get; private set; } = [];

    /// <summary>
    /// The error of committing or closing tasks during a rebalance. Nothing may be processed or committed after it.
    /// </summary>
    public ExceptionDispatchInfo? RevocationFailure { get; private set; }

    /// <summary>Null if no join waits for a repartitioned table.</summary>
    public TableBarrier? Barrier { get; } = TableBarrier.Create(setup, wake, ending);

    public RunningTask GetTask(TopicPartition partition) => _tasks[setup.GetTaskId(partition)];

    /// <summary>From now on, tasks are closed without a commit. May be called without the mutex.</summary>
    public void MarkWorkFailed() => _hasWorkFailed = true;

    public async Task AssignAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        await stateCheck.EnsureCheckedAsync(ending);
        var newTaskIds = partitions.Select(setup.GetTaskId).Distinct().Where(id => !_tasks.ContainsKey(id)).ToList();
        var promoted = await standbys.TakeCopiesAsync(newTaskIds, ending);
        foreach (var taskPartitions in partitions.GroupBy(setup.GetTaskId))
        {
            if (!_tasks.TryGetValue(taskPartitions.Key, out var running))
            {
                running = StartTask(
                    promoted.GetValueOrDefault(taskPartitions.Key) ?? factory.Create(taskPartitions.Key));
                _tasks.Add(taskPartitions.Key, running);
            }

            foreach (var partition in taskPartitions)
            {
                running.Task.AddPartition(partition);
                var failedAttempt = setup.Retries.FindLastFailure(partition);
                running.Task.GetQueue(partition).LastFailedAttempt = failedAttempt;
                running.IsRetried |= failedAttempt is not null;
            }

            if (!running.HasStartedProcessing)
            {
                // The task takes no record until its state is restored.
                clients.Consumer.Pause(taskPartitions);
                running.PausedPartitions.UnionWith(taskPartitions);
            }
        }

        // Publish the tasks first, so that a query does not report their keys as missing.
        Published = [.. _tasks.Values];
        var committed = await clients.Consumer.CommittedAsync(partitions, ending);
        ResumeAtCommitted(committed);
        setup.Options.Placement?.Restore(committed);
        var committedByTask = committed.ToLookup(offset => setup.GetTaskId(offset.Key), offset => offset.Value);
        newTaskIds.ForEach(id => _tasks[id].Marks?.ResumeAt(committedByTask[id]));
        newTaskIds.ForEach(id => _tasks[id].Cuts?.ResumeAt(committedByTask[id]));
        await SeekUncommittedAsync([.. partitions.Where(partition => !committed.ContainsKey(partition))]);
    }

    /// <summary>
    /// Closes the tasks of revoked partitions. A task that loses only some partitions, for example of a deleted topic,
    /// continues with the rest.
    /// </summary>
    /// <param name="areLost">
    /// Whether other members may already have the partitions, so that nothing may be committed.
    /// </param>
    public async Task RevokeAsync(IReadOnlyCollection<TopicPartition> partitions, bool areLost)
    {
        if (areLost)
        {
            stateCheck.Invalidate();
        }

        try
        {
            var revoked = partitions.Select(setup.GetTaskId)
                .Distinct()
                .Where(_tasks.ContainsKey)
                .Select(id => _tasks[id])
                .ToList();
            Dictionary<TopicPartition, StoreCheckpoint> checkpoints = [];
            if (!areLost && !_hasWorkFailed && RevocationFailure is null)
            {
                checkpoints = await CommitRevokedAsync(revoked);
            }
            else if (revoked.Count > 0 && !ending.IsCancellationRequested)
            {
                await clients.Commits.DropAsync(ending);
            }

            await CloseRevokedTasksAsync(revoked, partitions, checkpoints);
        }
        catch (Exception e)
        {
            RevocationFailure = ExceptionDispatchInfo.Capture(e);
            throw;
        }
    }

    /// <summary>Closes all tasks without a commit.</summary>
    public Task DropAllAsync() =>
        RevokeAsync([.. _tasks.Values.SelectMany(running => running.Task.Partitions)], areLost: true);

    private RunningTask StartTask(ThreadTask task)
    {
        task.Output.AttachToThread(clients.Output, clients.Producer);
        task.Task.Context.Calls.Ended += wake;
        task.Task.Placement = setup.Options.Placement;
        return new RunningTask(
            task, new EmptyPartitions(setup.Options.MaxTaskIdle, setup.Options.Time), restorer, wake, ending)
        {
            Marks = stateCheck.CheckedForkId is { } forkId ? new TaskMarks(setup, task, forkId) : null,
            Cuts = setup.Topology.SingleTask is null ? null : new TaskCuts(setup, task, wake),
            Tombstones = setup.Options.Tables is null ? null : new MissedTombstones(setup, task.Task),
        };
    }

    /// <summary>Restores the committed offsets and times of the tasks.</summary>
    private void ResumeAtCommitted(IReadOnlyDictionary<TopicPartition, CommittedOffset> committed)
    {
        foreach (var (partition, position) in committed)
        {
            var running = GetTask(partition);
            var queue = running.Task.GetQueue(partition);
            running.SetStartOffset(partition, position.Offset);
            running.Task.Context.Note?.Restore(position.Metadata);
            queue.Restore(TaskTimes.Read(position.Metadata, running.Task.Context));
            if (queue.Watermark is not null || setup.Topology.HasOneTask)
            {
                // Set the position now: new times and cuts are committed with this offset, also before the next record.
                queue.BeginAt(position.Offset);
            }
        }
    }

    /// <summary>Starts partitions without a committed offset where their source specifies.</summary>
    /// <remarks>
    /// A start at the end offset is committed with the next commit, so that records that arrive while no instance runs
    /// are not skipped.
    /// </remarks>
    private async Task SeekUncommittedAsync(List<TopicPartition> partitions)
    {
        var atEnd = new List<TopicPartition>();
        IReadOnlyDictionary<TopicPartition, long>? firstOffsets = null;
        if (partitions.Count > 0 && setup.Options.FirstOffsets is { } findFirstOffsets)
        {
            firstOffsets = await findFirstOffsets(ending);
        }

        foreach (var partition in partitions)
        {
            var source = setup.Subtopologies.SelectMany(subtopology => subtopology.Sources)
                .First(source => source.Reads(partition.Topic, setup.Names));
            if (firstOffsets is not null && firstOffsets.TryGetValue(partition, out var offset))
            {
                SeekPartition(partition, offset);
            }
            else if ((source.OffsetReset ?? setup.Options.OffsetReset) == OffsetReset.Latest)
            {
                atEnd.Add(partition);
            }
            else if (source.OffsetReset == OffsetReset.Earliest)
            {
                clients.Consumer.SeekToBeginning(partition);
            }
        }

        if (atEnd.Count > 0)
        {
            foreach (var (partition, end) in await clients.Consumer.EndOffsetsAsync(atEnd, ending))
            {
                SeekPartition(partition, end);
            }
        }
    }

    private void SeekPartition(TopicPartition partition, long offset)
    {
        clients.Consumer.Seek(partition, offset);
        GetTask(partition).Task.GetQueue(partition).BeginAt(offset);
    }

    /// <returns>The changelog positions with which the local state of the revoked tasks may be saved.</returns>
    private async Task<Dictionary<TopicPartition, StoreCheckpoint>> CommitRevokedAsync(List<RunningTask> revoked)
    {
        try
        {
            await clients.Commits.CommitAsync(_tasks.Values, revoked);
            var restored = revoked.Where(running => running.IsRestored).Select(running => running.Made);
            return await restorer.Local.CreateCheckpointsAsync(restored, clients.Membership);
        }
        catch (TasksTakenException e) when (!setup.Options.ExactlyOnce)
        {
            // Other members have resumed at the last commit, and these tasks are being closed here anyway.
            Taken(setup.Logger, e.Message);
            return [];
        }
    }

    /// <summary>Takes the partitions from their tasks, and closes the tasks that have none left.</summary>
    private async Task CloseRevokedTasksAsync(
        List<RunningTask> tasks,
        IReadOnlyCollection<TopicPartition> partitions,
        Dictionary<TopicPartition, StoreCheckpoint> checkpoints)
    {
        ExceptionDispatchInfo? firstFailure = null;
        foreach (var running in tasks)
        {
            var removed = running.RemovePartitions(partitions);
            if (running.Task.Partitions.Count > 0)
            {
                Left(setup.Logger, running.Task.Id, setup.ApplicationId, string.Join(", ", removed));
                continue;
            }

            _tasks.Remove(running.Task.Id);
            // Unpublish the task first, so that a query does not report the keys of a closed store as missing.
            Published = [.. _tasks.Values];
            try
            {
                await running.CloseAsync(() => restorer.Local.Save(running.Made, checkpoints));
            }
            catch (Exception e)
            {
                // Close the other tasks before throwing.
                firstFailure ??= ExceptionDispatchInfo.Capture(e);
            }
        }

        firstFailure?.Throw();
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Reason}")]
    private static partial void Taken(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Warning,
        Message =
            "Task {Task} of the application {Application} goes on without {Partitions}: the topic is deleted, or another one for this application")]
    private static partial void Left(ILogger logger, TaskId task, string application, string partitions);
}
