using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Runs one subtopology for one partition number. Not thread-safe.</summary>
/// <remarks>
/// The task does no I/O itself: the caller adds the input records, and results go to an <see cref="IOutput"/>.
/// </remarks>
internal sealed class StreamTask
{
    private readonly Dictionary<TopicPartition, PartitionQueue> _queues = [];

    /// <summary>The same queues as an array, for fast iteration.</summary>
    private PartitionQueue[] _queueArray = [];
    private readonly List<Node> _nodes = [];
    private readonly Dictionary<string, IManagedStore> _stores = [];

    private readonly List<Changelog> _changelogs = [];
    private readonly Dictionary<SourceDefinition, Node> _sources;
    private readonly Topology _topology;
    private readonly TopicNames _names;
    private readonly ErrorHandling _errors;

    /// <summary>True if some steps buffer changes, but the task must emit its results after each record.</summary>
    private readonly bool _flushesAfterEachRecord;

    /// <summary>The watermark limit that was last passed to the steps.</summary>
    private long _limitMs = -1;

    /// <param name="definitions">The steps of one subtopology.</param>
    public StreamTask(
        Topology topology, IEnumerable<NodeDefinition> definitions, TaskContext context, ErrorHandling errors)
    {
        Context = context;
        _topology = topology;
        _errors = errors;
        context.Errors = errors;
        _names = topology.CreateTopicNames(context.ApplicationId);
        var nodes = definitions.ToDictionary(definition => definition, definition => definition.Create(_names));
        var isGlobal = nodes.Keys.Any(node => node is GlobalTableDefinition);
        bool IsOwnStore(string store) => isGlobal || !topology.Stores[store].IsGlobal;
        var statefulSteps = nodes.Keys.Where(node => node.Stores.Any(IsOwnStore));
        var stepsAfterStores = FindDownstreamSteps(statefulSteps);

        // A store change can cause a service call. If the change were logged before the call has ended, reprocessing
        // the record after a failure would not repeat the call.
        var defersAllChanges = context.IsAtLeastOnce
            && stepsAfterStores.Any(definition => nodes.GetValueOrDefault(definition) is { MakesCalls: true });
        var storeNames = nodes.Keys.SelectMany(node => node.Stores).Distinct().Where(IsOwnStore);
        foreach (var storeName in storeNames)
        {
            CreateStore(topology.Stores[storeName], context, defersAllChanges);
        }

        foreach (var (definition, node) in nodes)
        {
            node.Name = definition.Name;
            node.HasUpstreamStore = stepsAfterStores.Contains(definition);
            definition.Children.ForEach(child => node.Attach(nodes[child]));
            _nodes.Add(node);
        }

        _flushesAfterEachRecord = !context.HoldsUpdates && _nodes.Exists(node => node.HoldsChanges);
        _sources = nodes.Where(node => node.Key is SourceDefinition)
            .ToDictionary(node => (SourceDefinition)node.Key, node => node.Value);
    }

    public TaskId Id => Context.Id;

    public TaskContext Context { get; }

    /// <summary>The task's state stores, by name.</summary>
    public IReadOnlyDictionary<string, IManagedStore> Stores => _stores;

    public IReadOnlyCollection<TopicPartition> Partitions => _queues.Keys;

    /// <summary>The records that wait, by partition.</summary>
    public ReadOnlySpan<PartitionQueue> Queues => _queueArray;

    /// <summary>
    /// Whether a store has buffered more changes than it may, so that they must be written before the next commit.
    /// </summary>
    public bool NeedsFlush
    {
        get
        {
            foreach (var changelog in _changelogs)
            {
                if (changelog.IsFull)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>Whether changes of its stores wait to be written.</summary>
    public bool HasChanges => _changelogs.Exists(changelog => changelog.HasChanges);

    /// <summary>
    /// The offsets to commit, with the task's times, for each partition with a processed record. An offset never passes
    /// a record that waits for a service call.
    /// </summary>
    public IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> Positions => _queues.Values
        .Where(queue => queue.ProcessedEndOffset is not null)
        .Select(queue => KeyValuePair.Create(queue.Partition, AddPlacement(queue, GetOffsetToCommit(queue))));

    /// <inheritdoc cref="StreamsOptions.Placement"/>
    public PlacementEvidence? Placement { get; set; }

    /// <summary>A queue that goes first while it has records, whatever their timestamps; null for none.</summary>
    public PartitionQueue? Preferred { get; set; }

    /// <summary>How often the task has processed the last record of a queue.</summary>
    public long EmptiedQueueCount { get; private set; }

    /// <summary>Called once, after the stores were restored.</summary>
    public void Open()
    {
        Context.Watermarks.Open(Context.StepTimes);
        _nodes.ForEach(node => node.Open(Context));
    }

    /// <returns>Whether a source reads that topic.</returns>
    public bool Reads(string topic) => FindSource(topic) is not null;

    /// <summary>Adds an input partition to the task.</summary>
    public void AddPartition(TopicPartition partition)
    {
        var source = FindSource(partition.Topic)
            ?? throw new StreamsException($"No source of task {Id} reads the topic {partition.Topic}.");
        if (!_queues.ContainsKey(partition))
        {
            var guard = new PlaintextGuard(_topology, source, Context.ApplicationId);
            _queues.Add(partition, source.CreateQueue(_sources[source], partition, Context, _errors, guard));
            _queues[partition].Watermark = Context.Watermarks.Add(source, partition);
            _queueArray = [.. _queues.Values];
            Context.Queues = _queueArray;
        }
    }

    /// <summary>Removes one partition from the task, which continues with the others.</summary>
    public void RemovePartition(TopicPartition partition)
    {
        _queues.Remove(partition);
        _queueArray = [.. _queues.Values];
        Context.Queues = _queueArray;
    }

    public PartitionQueue GetQueue(TopicPartition partition) => _queues[partition];

    public void Add(ConsumedRecord<byte[], byte[]> record) => _queues[record.TopicPartition].Add(record);

    /// <summary>Copies the <see cref="BorrowedBytes"/> that the task still needs.</summary>
    public void CopyBorrowed()
    {
        Context.CopyBorrowed();
        foreach (var queue in _queueArray)
        {
            queue.CopyBorrowed();
        }
    }

    /// <summary>
    /// Handles the results of finished service calls. May also be called while the task waits for records.
    /// </summary>
    /// <returns>Whether there were any.</returns>
    public bool CompleteCalls() => Context.Calls.RunContinuations(Context);

    /// <summary>Handles the results of finished service calls, and processes the earliest waiting record.</summary>
    /// <returns>
    /// False when there is nothing to do, or too many calls run. <see cref="ServiceCalls.Ended"/> says when one has
    /// ended.
    /// </returns>
    public bool Process()
    {
        var hasCompletedCalls = CompleteCalls();
        if (Context.Calls.IsAnyStepFull)
        {
            return hasCompletedCalls;
        }

        var next = FindNext();
        next?.Process();
        if (next is { Count: 0 })
        {
            EmptiedQueueCount++;
        }

        var hasEmitted = false;
        if (_flushesAfterEachRecord)
        {
            hasEmitted = EmitHeldUpdates();
        }

        ConfirmChanges();
        return hasCompletedCalls || hasEmitted || next is not null;
    }

    /// <returns>The queue with the earliest waiting record; null if none waits.</returns>
    public PartitionQueue? FindNext()
    {
        if (Preferred is { Count: > 0 })
        {
            Context.QueueOrder.Invalidate();
            return Preferred;
        }

        return Context.QueueOrder.FindEarliest(_queueArray);
    }

    /// <summary>
    /// Runs the time-driven work: closes the windows that the watermark has passed, retries service calls, and runs
    /// scheduled actions.
    /// </summary>
    /// <returns>Whether a scheduled action was called.</returns>
    public bool Punctuate()
    {
        AdvanceWatermarks();
        var hasRetried = RetryCalls();
        var hasPunctuated = Context.Punctuations.RunDueActions(Context.StreamTimeMs);
        ConfirmChanges();
        return hasRetried || hasPunctuated;
    }

    /// <summary>
    /// Rolls back the changelog entries of a failed <see cref="Process"/> or <see cref="Punctuate"/>. Afterwards, the
    /// task may only be committed.
    /// </summary>
    /// <remarks>
    /// The task's times are not rolled back: the failed record is processed next, and would advance them again. Closed
    /// windows count as emitted only after all of them were emitted.
    /// </remarks>
    public void Undo() => _changelogs.ForEach(changelog => changelog.Undo());

    /// <summary>Clears the current record, and begins the service calls whose retry is due.</summary>
    /// <returns>Whether there were any.</returns>
    public bool RetryCalls()
    {
        Context.CurrentRecord = null;
        Context.Source = null;
        return Context.CallRetries.RunDueActions(Context.StreamTimeMs);
    }

    /// <summary>
    /// Forwards the updates that tables have held back. The output must be written before <see cref="WriteStores"/> is
    /// called.
    /// </summary>
    /// <returns>Whether there were any.</returns>
    public bool EmitHeldUpdates()
    {
        if (Context.Note is null)
        {
            return FlushUntilEmpty();
        }

        // A commit calls this outside of the task's turn, and the host finds the note through the current task.
        var previous = TaskContext.Current;
        TaskContext.Current = Context;
        try
        {
            return FlushUntilEmpty();
        }
        finally
        {
            TaskContext.Current = previous;
        }
    }

    /// <summary>Writes the buffered changes of all stores to their changelogs.</summary>
    public void WriteStores() => _changelogs.ForEach(changelog => changelog.Flush());

    /// <param name="saveStores">
    /// Called just before the stores are closed. Skipped if a store has unwritten changes, or if closing the steps
    /// changed a store.
    /// </param>
    public void Close(Action? saveStores = null)
    {
        var writtenBeforeClose = _changelogs.Sum(changelog => changelog.WrittenRecordCount);
        try
        {
            _nodes.ForEach(node => node.Close());
            if (!HasChanges && writtenBeforeClose == _changelogs.Sum(changelog => changelog.WrittenRecordCount))
            {
                saveStores?.Invoke();
            }
        }
        finally
        {
            // Their memory and files may belong to a budget that outlives the application.
            CloseStores();
        }
    }

    /// <summary>Ends a task that was never opened.</summary>
    public void CloseStores()
    {
        foreach (var store in _stores.Values)
        {
            store.Close();
        }
    }

    private void CreateStore(StoreDefinition definition, TaskContext context, bool defersAllChanges)
    {
        Changelog? changelog = null;
        if (definition.IsLogged)
        {
            var topic = _names.GetChangelogTopic(definition.Name);
            changelog = new Changelog(
                context.Output,
                topic,
                context.Id.Partition,
                context.MaxWaitingBytes,
                defersAllChanges,
                context.CanUndo);
            _changelogs.Add(changelog);
        }

        try
        {
            var store = definition.Create(context, changelog);
            _stores.Add(definition.Name, store);
            context.Add(definition.Name, store);
        }
        catch
        {
            // The constructor fails, so its caller cannot close the stores that are open already.
            CloseStores();
            throw;
        }
    }

    private CommittedOffset AddPlacement(PartitionQueue queue, CommittedOffset offset) =>
        Placement?.AddTo(queue.Partition, offset) ?? offset;

    private CommittedOffset GetOffsetToCommit(PartitionQueue queue)
    {
        if (Context.Calls.GetFirstPendingOffset(queue.Partition) is { } pendingOffset)
        {
            var partitionTimeMs = Math.Min(queue.MaxProcessedTimeMs, Context.Calls.EarliestPendingTimeMs);
            return new CommittedOffset(
                pendingOffset, TaskTimes.Write(Context, queue.Partition.Partition, partitionTimeMs));
        }

        return new CommittedOffset(
            queue.ProcessedEndOffset!.Value,
            TaskTimes.Write(Context, queue.Partition.Partition, queue.MaxProcessedTimeMs),
            queue.ProcessedLeaderEpoch);
    }

    private bool FlushUntilEmpty()
    {
        // Repeat, because a forwarded update may be held back again by a downstream table.
        var hasEmitted = false;
        while (FlushNodes())
        {
            hasEmitted = true;
        }

        return hasEmitted;
    }

    /// <returns>Whether any step has forwarded an update.</returns>
    private bool FlushNodes()
    {
        var hasForwarded = false;
        foreach (var node in _nodes)
        {
            hasForwarded |= node.Flush();
        }

        return hasForwarded;
    }

    /// <summary>
    /// Each step closes windows by the new watermark, but judges lateness by the old one. So the results that one step
    /// releases are not late in the next.
    /// </summary>
    private void AdvanceWatermarks()
    {
        PartitionQueue? timedQueue = null;
        var nextMs = long.MaxValue;
        foreach (var queue in _queueArray)
        {
            if (queue.Watermark is { } watermark)
            {
                watermark.ApplyReports(GetProcessedEndOffset(queue));
                timedQueue = queue;
                nextMs = Math.Min(nextMs, watermark.NextMs);
            }
        }

        if (timedQueue is not null && nextMs > _limitMs)
        {
            _limitMs = nextMs;
            // Use a placeholder as the current record, so that a failing result can be skipped as if a record had
            // closed its window. Its dead letter has no key or value.
            var partition = timedQueue.Partition;
            var offset = timedQueue.ProcessedEndOffset ?? 0;
            var time = DateTimeOffset.FromUnixTimeMilliseconds(_limitMs);
            var placeholder =
                new ConsumedRecord<byte[], byte[]>(partition.Topic, partition.Partition, offset, time, null, null, []);
            Context.CurrentRecord = placeholder;
            Context.Source = null;
            Context.RecordTimeMs = _limitMs;
            _nodes.ForEach(node => node.CloseDue(_limitMs));
        }

        foreach (var queue in _queueArray)
        {
            queue.Watermark?.PublishNextTime(GetProcessedEndOffset(queue), Context.StreamTimeMs);
        }
    }

    /// <summary>All steps that get records from the given ones, directly or not.</summary>
    private static HashSet<NodeDefinition> FindDownstreamSteps(IEnumerable<NodeDefinition> steps)
    {
        var found = new HashSet<NodeDefinition>();
        var waiting = new Stack<NodeDefinition>(steps);
        while (waiting.TryPop(out var step))
        {
            foreach (var child in step.Children)
            {
                if (found.Add(child))
                {
                    waiting.Push(child);
                }
            }
        }

        return found;
    }

    private void ConfirmChanges()
    {
        if (Context.CanUndo)
        {
            foreach (var changelog in _changelogs)
            {
                changelog.ClearUndoLog();
            }
        }
    }

    private long GetProcessedEndOffset(PartitionQueue queue) =>
        Context.Calls.GetFirstPendingOffset(queue.Partition) ?? queue.ProcessedEndOffset ?? 0;

    private SourceDefinition? FindSource(string topic) =>
        _sources.Keys.FirstOrDefault(source => source.Reads(topic, _names));
}
