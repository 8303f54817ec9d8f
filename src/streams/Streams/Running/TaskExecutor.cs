using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Feeds records to the tasks of one run of a thread, runs the tasks, and commits their work.</summary>
/// <remarks>The caller holds the thread's mutex.</remarks>
/// <param name="changed">Called when a task has been restored and begins to process.</param>
internal sealed partial class TaskExecutor(
    ApplicationSetup setup,
    ThreadClients clients,
    TaskManager tasks,
    Throughput processed,
    Throughput committed,
    Action changed)
{
    /// <summary>The most records that one task processes before the other tasks get their turn.</summary>
    private const int MaxRecordsPerTurn = 2000;

    /// <summary>
    /// Ends the turn of a task with slow steps. The thread must read again in time to stay in its group, and to notice
    /// a rebalance or a shutdown.
    /// </summary>
    private static readonly TimeSpan MaxTurnTime = TimeSpan.FromSeconds(1);

    private readonly Commits _commits = clients.Commits;
    private readonly Func<TopicPartition, long?> _getLag = clients.Consumer.Lag;
    private readonly Func<TopicPartition, long?> _getPosition = clients.Consumer.Position;

    /// <summary>
    /// False if each record needs all checks: its changes are written at once, or it may advance a test's clock.
    /// </summary>
    private readonly bool _allowsBursts = setup.Options.CacheBytes > 0 && setup.Options.Time == TimeProvider.System;

    /// <summary>How many tasks have had their turn in a round that a slow task has interrupted.</summary>
    private int _finishedTurns;

    public void Enqueue(IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> records)
    {
        setup.Options.Traffic?.CountReadRecords(records, setup.Options.OnRead);
        setup.KeyPlacement.SampleRecords(records);
        setup.Options.Placement?.Observe(records, setup.Client.Cluster.View);
        // Records of one partition are adjacent, so the queue is looked up only when the partition changes.
        PartitionQueue? queue = null;
        foreach (var record in records)
        {
            if (queue is null || queue.Partition.Partition != record.Partition || queue.Partition.Topic != record.Topic)
            {
                queue = tasks.GetTask(record.TopicPartition).Task.GetQueue(record.TopicPartition);
            }

            queue.AddBorrowed(record);
            queue.ReceivedCount++;
        }

        if (setup.TopicsReadPastMarkers is { } topics)
        {
            RecordReadEnds(topics);
        }
    }

    /// <summary>Gives each restored task one turn.</summary>
    /// <param name="read">The consumer's read whose records have not been queued yet; null for none.</param>
    /// <returns>Whether there is more to process at once.</returns>
    public async Task<bool> ProcessAsync(Task? read)
    {
        var hasMoreWork = _finishedTurns > 0;
        foreach (var running in tasks.All.Skip(_finishedTurns))
        {
            _finishedTurns++;
            if (!await running.TryOpenAsync())
            {
                continue;
            }

            if (!running.HasStartedProcessing)
            {
                ResumePartitions(running, running.Task.Partitions);
                running.HasStartedProcessing = true;
                changed();
            }

            await running.UpdateLimitsAsync();
            TaskContext.Current = running.Task.Context;
            // Handle finished service calls even while the task may not take a record.
            running.Task.CompleteCalls();
            var (count, isOutOfTime) = await ProcessRecordsAsync(running, read);
            running.SkipMarkers();
            RunScheduledActions(running);
            await _commits.EnsureCapacityAsync(running);
            if (count > 0)
            {
                setup.Changed.Notify();
            }

            ResumeDrainedPartitions(running);
            if (isOutOfTime)
            {
                // Read before the next turn, because the turns of many slow tasks would outlast the poll interval.
                running.IsSlow = true;
                clients.Output.CountTraffic();
                return true;
            }

            var isCommitUnblocked = running.AwaitsCalls && !running.Task.Context.Calls.HasUnrepeatableCalls;
            hasMoreWork |= count == MaxRecordsPerTurn || isCommitUnblocked;
        }

        _finishedTurns = 0;
        clients.Output.CountTraffic();
        return hasMoreWork;
    }

    /// <summary>
    /// Copies the queued records, because the next read overwrites their bytes. Pauses partitions whose queue is full.
    /// </summary>
    public void PrepareRead()
    {
        foreach (var running in tasks.All)
        {
            running.Task.CopyBorrowed();
            foreach (var queue in running.Task.Queues)
            {
                if (IsQueueFull(running, queue) && !running.PausedPartitions.Contains(queue.Partition))
                {
                    running.PausedPartitions.Add(queue.Partition);
                    clients.Consumer.Pause(queue.Partition);
                }
            }
        }
    }

    public Task CommitIfDueAsync() => _commits.IsCommitDue ? CommitAllTasksAsync() : _commits.ReportAsync(tasks.All);

    /// <summary>
    /// If a record has caused the failure, prepares the next attempt as <see cref="Retries"/> describes.
    /// </summary>
    public async Task HandleFailureAsync(Exception error)
    {
        var mayRecur = ErrorClassifier.IsCausedByRecord(error) || ErrorClassifier.IsMemoryLimit(error);
        var needsOnlyRestart = error is TasksTakenException or MissedTombstonesException
            || TransactionalCommits.IsTransient(error);
        if (needsOnlyRestart || !mayRecur)
        {
            return;
        }

        foreach (var running in tasks.All)
        {
            setup.Retries.RecordFailure(running.Task, wasRejected: error is ClientException);
        }

        if (CanCommitAtFailure(error))
        {
            await CommitAtFailureAsync();
        }
    }

    /// <summary>Call it between two reads, when all records before the consumer's positions are queued.</summary>
    private void RecordReadEnds(IReadOnlySet<string> topics)
    {
        foreach (var running in tasks.All)
        {
            foreach (var queue in running.Task.Queues)
            {
                if (topics.Contains(queue.Partition.Topic))
                {
                    queue.ReadEndOffset = clients.Consumer.Position(queue.Partition);
                }
            }
        }
    }

    /// <returns>The number of records that the task has processed, and whether its time has ended the turn.</returns>
    private async ValueTask<(int Count, bool IsOutOfTime)> ProcessRecordsAsync(RunningTask running, Task? read)
    {
        var time = setup.Options.Time;
        var startedAt = time.GetTimestamp();
        var count = 0;
        while (count < MaxRecordsPerTurn && CanBeginBurst(running, read))
        {
            if (setup.Options.CacheBytes == 0)
            {
                // Without a cache, state changes are written at once, so check the membership first.
                await _commits.EnsureAsync();
            }

            var burst = GetBurstStamp(running);
            var hasProcessed = running.IsRetried ? await ReprocessRecordAsync(running) : running.Task.Process();
            if (!hasProcessed)
            {
                break;
            }

            count++;
            processed.Add();
            if (_allowsBursts && !running.IsRetried)
            {
                count += ProcessBurst(running, read, burst, MaxRecordsPerTurn - count);
            }

            if (NeedsCapacity(running))
            {
                await _commits.EnsureCapacityAsync(running);
            }

            var now = time.GetTimestamp();
            if (_commits.IsCommitDueAt(now))
            {
                // Commit between records too, because slow records could otherwise exceed the transaction timeout.
                await CommitAllTasksAsync();
            }

            if (time.GetElapsedTime(startedAt, now) >= MaxTurnTime)
            {
                return (count, IsOutOfTime: true);
            }
        }

        return (count, IsOutOfTime: false);
    }

    /// <summary>
    /// Processes further records without reading the precise clock and the lags of empty partitions, which can cost as
    /// much as a record. The burst ends when the system's coarse clock ticks, or a queue runs empty.
    /// </summary>
    /// <returns>The number of records.</returns>
    private int ProcessBurst(RunningTask running, Task? read, BurstStamp start, int maxRecords)
    {
        var count = 0;
        while (count < maxRecords && TryContinueBurst(running, read, start))
        {
            count++;
        }

        return count;
    }

    private bool TryContinueBurst(RunningTask running, Task? read, BurstStamp start)
    {
        var mayContinue = GetBurstStamp(running) == start && !NeedsCapacity(running) && CanTakeRecord(running, read);
        if (!mayContinue || !running.Task.Process())
        {
            return false;
        }

        processed.Add();
        return true;
    }

    private static BurstStamp GetBurstStamp(RunningTask running) =>
        new(Environment.TickCount64, running.Task.EmptiedQueueCount);

    private bool NeedsCapacity(RunningTask running) => clients.Output.IsFull || running.Task.NeedsFlush;

    private bool IsQueueFull(RunningTask running, PartitionQueue queue) =>
        queue.Count >= (running.IsSlow ? 1 : setup.Options.MaxWaitingRecords);

    private void ResumeDrainedPartitions(RunningTask running)
    {
        if (running.PausedPartitions.Count == 0)
        {
            running.IsSlow = false;
            return;
        }

        var drained = running.PausedPartitions
            .Where(partition => !IsQueueFull(running, running.Task.GetQueue(partition)))
            .ToList();
        ResumePartitions(running, drained);
        running.IsSlow &= drained.Count == 0;
    }

    private bool CanBeginBurst(RunningTask running, Task? read) =>
        !IsHalted(running) && running.Empty.MayProceed(running.Task, _getLag) && CanTakeRecord(running, read);

    private bool IsHalted(RunningTask running) => setup.IsPaused || running.AwaitsCalls;

    private bool CanTakeRecord(RunningTask running, Task? read)
    {
        if (IsHalted(running))
        {
            return false;
        }

        // The task's new owner processes the queued records, and its results must not be followed by older ones.
        if (clients.Consumer.IsRemovedFromGroup)
        {
            return false;
        }

        if (tasks.Barrier?.MayProceed(running, _getPosition) == false)
        {
            return false;
        }

        // A batch that has arrived must be queued first: the lag already counts its records as read, and they may be
        // earlier than the queued ones.
        if (read is { IsCompleted: true })
        {
            return false;
        }

        return !running.Task.Context.Watermarks.AwaitLookahead;
    }

    /// <summary>
    /// Runs what is due by the clock. A task that may not take records only retries its service calls.
    /// </summary>
    private void RunScheduledActions(RunningTask running)
    {
        if (IsHalted(running))
        {
            running.Task.RetryCalls();
        }
        else if (running.IsRetried)
        {
            RunWithBufferedOutput(running, running.Task.Punctuate);
        }
        else
        {
            running.Task.Punctuate();
        }
    }

    private void ResumePartitions(RunningTask running, IReadOnlyCollection<TopicPartition> partitions)
    {
        if (partitions.Count > 0)
        {
            clients.Consumer.Resume(partitions);
            running.PausedPartitions.ExceptWith(partitions);
        }
    }

    private async Task CommitAllTasksAsync()
    {
        await _commits.CommitAsync(tasks.All);
        committed.Add();
        setup.Changed.Notify();
    }

    private bool CanCommitAtFailure(Exception error)
    {
        // After a failure in a rebalance callback, the tasks may belong to another instance.
        if (!setup.Options.CommitsAtFailure || tasks.RevocationFailure is not null)
        {
            return false;
        }

        if (error is StreamsException || ErrorClassifier.IsMemoryLimit(error))
        {
            return true;
        }

        return error is ClientException && tasks.All.Any(running => running.Made.Output.MayHaveLostRecords);
    }

    /// <summary>
    /// Commits the work before the record that has failed, so that the next attempt does not write its results again.
    /// </summary>
    /// <remarks>
    /// If the cluster has rejected a result, the tasks that write to other topics still commit. Otherwise they would
    /// write to their repartition topics again, and the downstream aggregates would count each record twice.
    /// </remarks>
    private async Task CommitAtFailureAsync()
    {
        await clients.Producer.FlushIgnoringFailuresAsync(CancellationToken.None);

        // Exclude tasks with buffered output: their committed times could mark windows as emitted that were never sent.
        var intact = tasks.All.Where(running => running.Made.Output is { IsHolding: false, MayHaveLostRecords: false })
            .ToList();
        intact.ForEach(running => running.Task.Undo());
        try
        {
            await _commits.CommitAsync(intact);
        }
        catch (Exception e) when (e is ClientException or TasksTakenException)
        {
            NotCommitted(setup.Logger, setup.ApplicationId, e.Message);
        }
    }

    /// <summary>Processes a record as <see cref="Retries"/> describes.</summary>
    private async ValueTask<bool> ReprocessRecordAsync(RunningTask running)
    {
        var task = running.Task;
        if (task.FindNext() is not { LastFailedAttempt: { } failedAttempt } next
            || next.HeadOffset > failedAttempt.Offset)
        {
            return task.Process();
        }

        var offset = next.HeadOffset;
        var isFailedRecord = offset == failedAttempt.Offset;
        if (isFailedRecord)
        {
            await _commits.CommitAsync(tasks.All);
            if (running.AwaitsCalls)
            {
                // The commit was postponed for service calls. It must complete before this record is processed.
                return false;
            }
        }

        var hasProcessed = isFailedRecord ? RunWithBufferedOutput(running, task.Process) : task.Process();
        task.EmitHeldUpdates();
        if (failedAttempt.ShouldCommitAfter(offset))
        {
            await _commits.CommitAsync(tasks.All);
        }

        return hasProcessed;
    }

    /// <summary>Runs work that may fail again midway. Buffers its results, and sends them only on success.</summary>
    private bool RunWithBufferedOutput(RunningTask running, Func<bool> work)
    {
        if (!setup.Options.CommitsAtFailure)
        {
            return work();
        }

        running.Made.Output.Hold();
        var result = work();
        try
        {
            running.Made.Output.Release();
        }
        catch (ClientException e)
        {
            // Handle the error as if the step had sent the result directly, for example one that is too large.
            running.Task.Context.SkipOrThrow(e);
        }

        return result;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} could not commit before its failure: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string application, string reason);

    /// <summary>What must stay the same during a burst.</summary>
    private readonly record struct BurstStamp(long TickMs, long EmptiedQueueCount);
}
