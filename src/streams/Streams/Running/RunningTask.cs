using Milena.Client;
using Milena.Model;
using Milena.Platform;

namespace Milena.Streams;

/// <summary>An active task of this instance. It first restores its state, and then processes records.</summary>
internal sealed class RunningTask
{
    private readonly Dictionary<TopicPartition, CommittedOffset> _committed = [];

    /// <summary>The offsets that the group had committed when the task was assigned to this instance.</summary>
    private readonly Dictionary<TopicPartition, long> _startOffsets = [];
    private readonly CancellationTokenSource _closing;
    private readonly Task _restoring;
    private readonly Action _restoreEnded;
    private Task? _tombstoneSearch;
    private bool _isOpen;

    /// <param name="restoreEnded">Called on any thread when the restore has succeeded or failed.</param>
    public RunningTask(
        ThreadTask task, EmptyPartitions empty, StateRestorer restorer, Action restoreEnded, CancellationToken ending)
    {
        Made = task;
        Empty = empty;
        _restoreEnded = restoreEnded;
        _closing = CancellationTokenSource.CreateLinkedTokenSource(ending);
        _restoring = ServiceThreads.Inherited.Run(
            () => restorer.RestoreAsync(task, _closing.Token), CancellationToken.None);
        _restoring.ConfigureAwait(false).GetAwaiter().OnCompleted(restoreEnded);
    }

    public ThreadTask Made { get; }

    public StreamTask Task => Made.Task;

    public EmptyPartitions Empty { get; }

    /// <summary>Null without <see cref="StreamsOptions.Tables"/>.</summary>
    public MissedTombstones? Tombstones { get; init; }

    /// <summary>Null if the application does not check its state.</summary>
    public TaskMarks? Marks { get; init; }

    /// <summary>Null unless this is a <see cref="SingleTask"/>.</summary>
    public TaskCuts? Cuts { get; init; }

    /// <summary>The partitions that are currently paused in the consumer.</summary>
    public HashSet<TopicPartition> PausedPartitions { get; } = [];

    /// <summary>Whether the task is open and has started to process records.</summary>
    public bool HasStartedProcessing { get; set; }

    /// <summary>Whether an earlier attempt has failed while it read one of the task's partitions.</summary>
    public bool IsRetried { get; set; }

    /// <summary>
    /// Whether the task has used up the time of a turn since it last emptied a queue. It then gets no further records
    /// for a queue that has some, because large records would pile up.
    /// </summary>
    public bool IsSlow { get; set; }

    /// <summary>
    /// Whether the task's commit waits for service calls. Meanwhile, the task runs no records and no scheduled actions.
    /// </summary>
    public bool AwaitsCalls { get; set; }

    /// <summary>Whether its state is restored, so that its stores can be queried.</summary>
    public bool IsRestored => _restoring.IsCompletedSuccessfully;

    /// <exception cref="ClientException">Its state cannot be fetched.</exception>
    public async ValueTask<bool> TryOpenAsync()
    {
        if (_isOpen || !_restoring.IsCompleted)
        {
            return _isOpen;
        }

        await _restoring;
        if (Tombstones is not null)
        {
            _tombstoneSearch ??= StartTombstoneSearch(Tombstones);
            if (!_tombstoneSearch.IsCompleted)
            {
                return false;
            }

            await _tombstoneSearch;
            Tombstones.Repair();
        }

        if (Cuts is not null)
        {
            await Cuts.OpenAsync(_closing.Token);
        }

        Task.Open();
        _isOpen = true;
        return true;
    }

    /// <inheritdoc cref="InputGate.UpdateLimitsAsync"/>
    public ValueTask UpdateLimitsAsync() => Cuts?.Gate?.UpdateLimitsAsync(_closing.Token) ?? ValueTask.CompletedTask;

    /// <summary>
    /// The positions that have changed since the last commit. With a watermark, marks or a note, the metadata counts
    /// too, because windows can close and stores can change without a new record.
    /// </summary>
    public IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> GetUncommittedOffsets() =>
        _isOpen ? GetOffsets().Where(position => !IsCommitted(position.Key, position.Value)) : [];

    /// <summary>All positions, as they would be committed now.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> GetOffsets()
    {
        if (Marks is not { } marks || !_isOpen)
        {
            return Task.Positions;
        }

        return Task.Positions.Select(position => KeyValuePair.Create(position.Key, marks.AddTo(position.Value)));
    }

    public void MarkCommitted(IReadOnlyDictionary<TopicPartition, CommittedOffset> positions)
    {
        foreach (var (partition, position) in positions.Where(position => Task.Partitions.Contains(position.Key)))
        {
            _committed[partition] = position;
        }
    }

    public void SetStartOffset(TopicPartition partition, long committed) => _startOffsets[partition] = committed;

    /// <summary>Call it only after a turn without a failure, because a failed record has left its queue too.</summary>
    public void SkipMarkers()
    {
        foreach (var queue in Task.Queues)
        {
            queue.SkipMarkers(_startOffsets.GetValueOrDefault(queue.Partition));
        }
    }

    /// <summary>
    /// For each partition, the offset up to which all records have reached all stores, inclusive. Call it between two
    /// records.
    /// </summary>
    public Dictionary<TopicPartition, long> GetAppliedOffsets()
    {
        var reached = _startOffsets.ToDictionary();
        // Updates that tables hold back reach later stores only at a commit.
        var positions = Task.Context.HoldsUpdates ? _committed : Task.Positions;
        foreach (var (partition, position) in positions)
        {
            reached[partition] = position.Offset;
        }

        return reached.Where(pair => pair.Value > 0).ToDictionary(pair => pair.Key, pair => pair.Value - 1);
    }

    /// <summary>Removes partitions that were revoked from this instance.</summary>
    /// <returns>The given partitions that belonged to this task.</returns>
    public IReadOnlyList<TopicPartition> RemovePartitions(IEnumerable<TopicPartition> partitions)
    {
        var removed = partitions.Where(Task.Partitions.Contains).ToList();
        foreach (var partition in removed)
        {
            Task.RemovePartition(partition);
            PausedPartitions.Remove(partition);
            _committed.Remove(partition);
            _startOffsets.Remove(partition);
        }

        return removed;
    }

    /// <inheritdoc cref="StreamTask.Close" path="/param"/>
    public async Task CloseAsync(Action saveStores)
    {
        await _closing.CancelAsync();
        await (_tombstoneSearch ?? _restoring).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task.Close(saveStores);
        _closing.Dispose();
    }

    /// <summary>
    /// Runs in the background, like the restore: reading a whole partition may outlast a transaction.
    /// </summary>
    private Task StartTombstoneSearch(MissedTombstones tombstones)
    {
        var committed = Task.Partitions.ToDictionary(
            partition => partition, partition => _startOffsets.GetValueOrDefault(partition));
        var search = ServiceThreads.Inherited.Run(
            () => tombstones.FindAsync(committed, _closing.Token), CancellationToken.None);
        search.ConfigureAwait(false).GetAwaiter().OnCompleted(_restoreEnded);
        return search;
    }

    private bool IsCommitted(TopicPartition partition, CommittedOffset position)
    {
        if (!_committed.TryGetValue(partition, out var lastCommit) || lastCommit.Offset != position.Offset)
        {
            return false;
        }

        var hasOtherEntries = Task.Context.Note?.Entry.Length > 0 || Task.Context.RowTimes.HasReachedTimes;
        var ignoresMetadata = Marks is null && !hasOtherEntries && Task.GetQueue(partition).Watermark is null;
        return ignoresMetadata || lastCommit.Metadata == position.Metadata;
    }
}
