using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Identifies a task by its subtopology and its partition number.</summary>
internal readonly record struct TaskId(int Subtopology, int Partition)
{
    public override string ToString() => $"{Subtopology}_{Partition}";
}

/// <summary>The state and services that the steps of one task share.</summary>
internal sealed class TaskContext(
    string applicationId,
    TaskId id,
    IOutput output,
    TimeProvider time,
    IReadOnlyDictionary<string, IStateStore> globalStores,
    DroppedRecords dropped)
{
    private static readonly AsyncLocal<TaskContext?> Ambient = new();

    private readonly Dictionary<string, IStateStore> _stores = [];
    private ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>? _borrowedRecord;
    private ConsumedRecord<byte[], byte[]>? _currentRecord;

    /// <summary>
    /// The task that the calling thread is running. Gives steps that are plain functions access to their context.
    /// </summary>
    public static TaskContext? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    public string ApplicationId => applicationId;

    public TaskId Id => id;

    public IOutput Output => output;

    public TimeProvider Time => time;

    /// <summary>The number of dropped records, by reason.</summary>
    public IReadOnlyDictionary<string, long> DroppedCounts => dropped.Counts;

    /// <summary>Null for global tables, and outside a running application.</summary>
    public ApplicationWarnings? Warnings { get; init; }

    /// <summary>Provides the storage for the entries of the task's stores.</summary>
    public StateMemory Memory { get; init; } = new(disk: null, maxBytes: 0);

    /// <summary>The maximum size of the changes that a store may buffer until the next commit.</summary>
    public long MaxWaitingBytes { get; init; }

    /// <summary>Whether tables hold back updates until a commit, and then emit only the last one of each key.</summary>
    public bool HoldsUpdates { get; init; }

    /// <summary>
    /// Whether records may be read again although the changes that they have made to the stores were logged.
    /// </summary>
    public bool IsAtLeastOnce { get; init; }

    /// <summary>Whether the changes that one record makes to the changelogs can be taken back.</summary>
    public bool CanUndo { get; init; }

    public Punctuations Punctuations { get; } = new(time);

    public ServiceCalls Calls { get; } = new();

    /// <summary>
    /// The retries of failed service calls. Unlike <see cref="Punctuations"/>, they also run during a commit or a
    /// pause.
    /// </summary>
    public Punctuations CallRetries { get; } = new(time);

    public IEnumerable<IStateStore> Stores => _stores.Values;

    /// <summary>The partition and offset of the current record; null within a punctuation.</summary>
    public (TopicPartition Partition, long Offset)? Source { get; set; }

    /// <summary>The timestamp that the current record has in its topic, whatever its event time is.</summary>
    public long SourceTimestampMs => (_borrowedRecord?.Timestamp ?? _currentRecord!.Timestamp).ToUnixTimeMilliseconds();

    /// <summary>The queues of the partitions that the task reads.</summary>
    public PartitionQueue[] Queues
    {
        get;
        set
        {
            field = value;
            QueueOrder.Invalidate();
        }
    } = [];

    public QueueOrder QueueOrder { get; } = new();

    /// <summary>True while a table step evaluates the old value, which the current record replaces.</summary>
    public bool IsOnOldValue { get; set; }

    /// <summary>
    /// The raw record being processed, copied out of the consumer's shared buffer; null within a punctuation.
    /// </summary>
    public ConsumedRecord<byte[], byte[]>? CurrentRecord
    {
        get
        {
            CopyBorrowed();
            return _currentRecord;
        }

        set
        {
            _currentRecord = value;
            _borrowedRecord = null;
        }
    }

    /// <summary>The timestamp of the current record, or within a punctuation, the time of the punctuation.</summary>
    public long RecordTimeMs { get; set; }

    /// <summary>The latest time of all records so far; -1 before the first.</summary>
    public long StreamTimeMs { get; set; } = -1;

    /// <summary>
    /// For each store, the time up to which closed windows were emitted. It is committed with the offsets, so that a
    /// task that moves emits no window twice.
    /// </summary>
    public Dictionary<string, long> EmittedUntilMs { get; } = [];

    /// <summary>
    /// The highest timestamp that each step has seen. These times are also committed with the offsets.
    /// </summary>
    public StepTimes StepTimes { get; } = new();

    public Watermarks Watermarks { get; init; } = new([]);

    public RowTimes RowTimes { get; } = new();

    /// <summary>Null unless the host has set <see cref="StreamsOptions.CreateNote"/>.</summary>
    public ITaskNote? Note { get; init; }

    /// <inheritdoc cref="StreamsOptions.FormatCommitEntry"/>
    public Func<string?>? FormatCommitEntry { get; init; }

    /// <summary><see cref="StreamsOptions.MaxTimeAhead"/>; null for no limit.</summary>
    public long? MaxTimeAheadMs { get; init; }

    /// <summary>Decides about records whose processing fails. The task sets it.</summary>
    public ErrorHandling Errors { get; set; } = ErrorHandling.AlwaysFail;

    /// <summary>
    /// Skips work that has failed, if the error handler allows it. Steps call it for buffered records, so that the
    /// current record, which did not cause the error, continues.
    /// </summary>
    /// <exception cref="StreamsException">The task has to stop.</exception>
    public void SkipOrThrow(Exception error)
    {
        if (CurrentRecord is null || !Errors.TrySkipUnprocessed(new FailedRecord(CurrentRecord, error)))
        {
            throw new StreamsException(
                $"The record of {Source?.Partition} at offset {Source?.Offset} cannot be processed: {error.Message}",
                error)
            {
                IsCausedByRecord = CurrentRecord is not null && ErrorClassifier.IsCausedByRecord(error),
            };
        }

        Drop("processing it failed");
    }

    /// <summary>
    /// Sets <see cref="CurrentRecord"/> without copying its bytes. The copy is made on demand, because only error
    /// handling and service calls need it.
    /// </summary>
    public void SetBorrowedRecord(ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>> record) =>
        _borrowedRecord = record;

    /// <summary>Copies the current record out of the consumer's shared buffer.</summary>
    public void CopyBorrowed()
    {
        if (_borrowedRecord is not null)
        {
            CurrentRecord = BorrowedBytes.Copy(_borrowedRecord);
        }
    }

    /// <summary>Counts a dropped record.</summary>
    public void Drop(string reason)
    {
        dropped.CountDrop(reason, Source);
        WarnOfFutureTime(reason);
    }

    /// <inheritdoc cref="DroppedRecords.ReportLoss"/>
    public void ReportLoss(string reason)
    {
        dropped.ReportLoss(reason, Source);
        WarnOfFutureTime(reason);
    }

    /// <summary>Whether the current record is dropped only because another one lies far in the future.</summary>
    public bool IsCausedByFutureTime(string reason) =>
        reason is DroppedRecords.WindowClosed or DroppedRecords.PartnersExpired
        && FutureTimes.IsFarAhead(StreamTimeMs)
        && !FutureTimes.IsFarAhead(RecordTimeMs);

    public void Add(string name, IStateStore store) => _stores.Add(name, store);

    /// <exception cref="StreamsException">The step is not connected to such a store.</exception>
    public T Store<T>(string name)
        where T : class, IStateStore =>
        (_stores.GetValueOrDefault(name) ?? globalStores.GetValueOrDefault(name)) switch
        {
            T store => store,
            null => throw new StreamsException(
                $"There is no state store '{name}' here. Name it where the processor that uses it is added."),
            var other => throw new StreamsException(
                $"The state store '{name}' is a {other.GetType().Name} and no {typeof(T).Name}."),
        };

    private void WarnOfFutureTime(string reason)
    {
        // A host that keeps a note reports the drops itself, with its own advice.
        if (Note is null && IsCausedByFutureTime(reason))
        {
            Warnings?.RaiseWarning(
                WarningKind.FutureTime,
                subject: "",
                "Current records are dropped as late, because a time far in the future has closed their windows. Set "
                    + "MaxTimeAhead, or correct the time with a TimestampExtractor. Then reset the application.");
        }
    }
}
