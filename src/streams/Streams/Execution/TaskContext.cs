using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>What one task may run: a part of the topology, for the partitions of one number.</summary>
internal readonly record struct TaskId(int Part, int Partition)
{
    public override string ToString() => $"{Part}_{Partition}";
}

/// <summary>What the steps of one task share.</summary>
internal sealed class TaskContext(string applicationId, TaskId id, IOutput output, TimeProvider time, IReadOnlyDictionary<string, IStateStore> globalStores, DroppedRecords dropped)
{
    private readonly Dictionary<string, IStateStore> _stores = [];

    public string ApplicationId => applicationId;

    public TaskId Id => id;

    public IOutput Output => output;

    public TimeProvider Time => time;

    /// <summary>Records that went no further, by reason.</summary>
    public IReadOnlyDictionary<string, long> DroppedCounts => dropped.Counts;

    /// <summary>Where its stores keep their entries.</summary>
    public StateMemory Memory { get; init; } = new(null, 0);

    /// <summary>Bytes of changes of a store that may wait for a commit.</summary>
    public long MaxWaitingBytes { get; init; }

    /// <summary>Whether tables tell of their changes only at a commit, and of the last one of each key.</summary>
    public bool HoldsUpdates { get; init; }

    public Punctuations Punctuations { get; } = new(time);

    public ServiceCalls Calls { get; } = new();

    public IEnumerable<IStateStore> Stores => _stores.Values;

    /// <summary>Where the record in hand comes from; null for what a punctuation writes.</summary>
    public (TopicPartition Partition, long Offset)? Source { get; set; }

    /// <summary>The record that the task works on, as it was read; null within a punctuation.</summary>
    public ConsumedRecord<byte[], byte[]>? InHand { get; set; }

    /// <summary>The time of the record in hand; that of the call, for what a punctuation writes.</summary>
    public long RecordTimeMs { get; set; }

    /// <summary>The latest time of all records so far; -1 before the first.</summary>
    public long StreamTimeMs { get; set; } = -1;

    /// <summary>By store, the time up to which its closed windows have been emitted. Kept with the offsets that the task commits, so that a task that moves emits none twice.</summary>
    public Dictionary<string, long> EmittedUntilMs { get; } = [];

    /// <summary>The latest times that steps have seen, each of its own records. They are kept with the offsets too.</summary>
    public StepTimes StepTimes { get; } = new();

    public Watermarks Watermarks { get; init; } = new([]);

    /// <summary>Decides about records whose processing fails. The task sets it.</summary>
    public ErrorHandling Errors { get; set; } = ErrorHandling.Fails;

    /// <summary>Leaves out what could not be processed, if that may be. Steps call it for what has waited in them: the record in hand is not to blame, and goes on.</summary>
    /// <exception cref="StreamsException">The task has to stop.</exception>
    public void LeaveOut(Exception error)
    {
        if (InHand is null || !Errors.LeaveOutUnprocessed(new FailedRecord(InHand, error)))
        {
            throw new StreamsException($"The record of {Source?.Partition} at offset {Source?.Offset} cannot be processed: {error.Message}", error);
        }

        Drop("processing it failed");
    }

    /// <summary>Counts a record that goes no further.</summary>
    public void Drop(string reason) => dropped.Note(reason, Source);

    public void Add(string name, IStateStore store) => _stores.Add(name, store);

    /// <exception cref="StreamsException">The step is not connected to such a store.</exception>
    public T Store<T>(string name)
        where T : class, IStateStore =>
        (_stores.GetValueOrDefault(name) ?? globalStores.GetValueOrDefault(name)) switch
        {
            T store => store,
            null => throw new StreamsException($"There is no state store '{name}' here. Name it where the processor that uses it is added."),
            var other => throw new StreamsException($"The state store '{name}' is a {other.GetType().Name} and no {typeof(T).Name}."),
        };
}
