namespace Milena.Streams;

/// <summary>A custom step. Each task has its own instance, which only the task's thread uses.</summary>
public abstract class Processor<TKeyIn, TValueIn, TKeyOut, TValueOut>
{
    /// <summary>Available from <see cref="Open"/> on.</summary>
    protected internal ProcessorContext<TKeyOut, TValueOut> Context { get; internal set; } = null!;

    /// <summary>Called before the first record: the place to look up stores and to schedule actions.</summary>
    public virtual void Open()
    {
    }

    /// <summary>
    /// Called for each record. If it throws, <see cref="StreamsOptions.OnUnprocessed"/> decides whether the record is
    /// skipped.
    /// </summary>
    public abstract void Process(Record<TKeyIn, TValueIn> record);

    /// <summary>
    /// Called when the task ends or moves to another thread: the place to release what <see cref="Open"/> has taken.
    /// </summary>
    public virtual void Close()
    {
    }
}

/// <summary>Lets a processor forward records, access state stores and schedule actions.</summary>
public sealed class ProcessorContext<TKeyOut, TValueOut>
{
    private readonly TaskContext _task;
    private readonly Action<Record<TKeyOut, TValueOut>, string?> _forward;

    internal ProcessorContext(TaskContext task, Action<Record<TKeyOut, TValueOut>, string?> forward)
    {
        _task = task;
        _forward = forward;
    }

    /// <summary>The id that the application was started with.</summary>
    public string ApplicationId => _task.ApplicationId;

    /// <summary>The topic and partition of the current record; null within a scheduled action.</summary>
    public Model.TopicPartition? Partition => _task.Source?.Partition;

    /// <summary>The offset of the current record; null within a scheduled action.</summary>
    public long? Offset => _task.Source?.Offset;

    /// <summary>
    /// The stream time: the highest timestamp of this task's records so far; null before the first record.
    /// </summary>
    public DateTimeOffset? StreamTime =>
        _task.StreamTimeMs < 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(_task.StreamTimeMs);

    /// <summary>The time of the application's clock, <see cref="StreamsOptions.Time"/>.</summary>
    public DateTimeOffset Now => _task.Time.GetUtcNow();

    /// <summary>Forwards a record to the child steps.</summary>
    /// <param name="child">The name of one of them; null for all.</param>
    /// <exception cref="StreamsException">No child step has that name.</exception>
    public void Forward(Record<TKeyOut, TValueOut> record, string? child = null) => _forward(record, child);

    /// <summary>This task's part of a store, to read and write.</summary>
    /// <exception cref="StreamsException">
    /// The processor was added without this store, or it has other types.
    /// </exception>
    public IKeyValueStore<TKey, TValue> KeyValueStore<TKey, TValue>(string name) =>
        _task.Store<KeyValueStore<TKey, TValue>>(name);

    /// <summary>This task's part of a store that keeps earlier values, to read and write.</summary>
    /// <exception cref="StreamsException">
    /// The processor was added without this store, it has other types, or it keeps no history.
    /// </exception>
    public IVersionedKeyValueStore<TKey, TValue> VersionedKeyValueStore<TKey, TValue>(string name) =>
        _task.Store<VersionedStore<TKey, TValue>>(name);

    /// <summary>This task's part of a table with windows, to read.</summary>
    /// <exception cref="StreamsException">The task has no window store with this name and these types.</exception>
    public IReadOnlyWindowStore<TKey, TValue> WindowStore<TKey, TValue>(string name) =>
        _task.Store<WindowStore<TKey, TValue>>(name);

    /// <summary>This task's part of a table with sessions, to read.</summary>
    /// <exception cref="StreamsException">The task has no session store with this name and these types.</exception>
    public IReadOnlySessionStore<TKey, TValue> SessionStore<TKey, TValue>(string name) =>
        _task.Store<SessionStore<TKey, TValue>>(name);

    /// <summary>Schedules a periodic action (a punctuation). It runs between two records.</summary>
    /// <param name="action">Receives the current stream time or clock time, as <paramref name="by"/> selects.</param>
    /// <param name="start">
    /// The time of the first call. Later calls follow at whole intervals from it, even if it is in the past. Null for
    /// one interval from now (clock time) or for the next record (stream time).
    /// </param>
    /// <returns>Disposing it ends the calls.</returns>
    public IDisposable Schedule(
        TimeSpan interval, PunctuationTime by, Action<DateTimeOffset> action, DateTimeOffset? start = null)
    {
        void RunAction(DateTimeOffset now)
        {
            _task.RecordTimeMs = now.ToUnixTimeMilliseconds();
            action(now);
        }

        return _task.Punctuations.Add(interval, by, _task.StreamTimeMs, RunAction, start);
    }
}

internal sealed class ProcessorNode<TKeyIn, TValueIn, TKeyOut, TValueOut>(
    Processor<TKeyIn, TValueIn, TKeyOut, TValueOut> processor)
    : Operator<TKeyIn, TValueIn, TKeyOut, TValueOut>
{
    public override void Open(TaskContext context)
    {
        processor.Context = new ProcessorContext<TKeyOut, TValueOut>(context, Forward);
        processor.Open();
    }

    public override void Receive(in Record<TKeyIn, TValueIn> record) => processor.Process(record);

    public override void Close() => processor.Close();

    private void Forward(Record<TKeyOut, TValueOut> record, string? name)
    {
        if (name is null)
        {
            Forward(record);
            return;
        }

        foreach (var child in Children)
        {
            if (child.Name == name)
            {
                child.Receive(record);
                return;
            }
        }

        throw new StreamsException($"{Name} forwards a record to '{name}', and no step behind it has that name.");
    }
}
