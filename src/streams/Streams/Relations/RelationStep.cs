namespace Milena.Streams;

/// <summary>Takes the changes of a relation within one task.</summary>
internal interface IRowReceiver<in T>
{
    /// <param name="count">The copies that are added; negative for copies that are removed.</param>
    void Change(T row, long count);

    /// <summary>Announces that all later changes come from records with at least this event time.</summary>
    void Advance(long watermarkMs);
}

/// <summary>A step that can follow a step of a relation.</summary>
internal interface IRowInput<in T>
{
    /// <param name="partitions">The number of tasks in which the upstream step produces rows.</param>
    IRowReceiver<T> Connect(int partitions);
}

/// <summary>Forwards the changes and watermarks of one step to all its child steps.</summary>
internal sealed class RowOutput<T>(int partitions) : IRowReceiver<T>
{
    private IRowReceiver<T>[] _children = [];

    public int Partitions => partitions;

    public void Attach(Node child) => _children = [.. _children, ((IRowInput<T>)child).Connect(partitions)];

    public void Change(T row, long count)
    {
        foreach (var child in _children)
        {
            RowCopies.Current = count;
            child.Change(row, count);
        }
    }

    public void Advance(long watermarkMs)
    {
        foreach (var child in _children)
        {
            child.Advance(watermarkMs);
        }
    }
}

/// <summary>A step that transforms one relation into another.</summary>
internal abstract class RelationStep<TIn, TOut>(RowOutput<TOut> output) : Node, IRowInput<TIn>, IRowReceiver<TIn>
{
    protected RowOutput<TOut> Output { get; } = output;

    public virtual IRowReceiver<TIn> Connect(int partitions) => this;

    public sealed override void Attach(Node child) => Output.Attach(child);

    public abstract void Change(TIn row, long count);

    public virtual void Advance(long watermarkMs) => Output.Advance(watermarkMs);
}

/// <summary>A step that converts records to changes of a relation.</summary>
internal abstract class RelationSource<TKey, TValue, T>(RowOutput<T> output) : Receiver<TKey, TValue>
{
    protected RowOutput<T> Output { get; } = output;

    public sealed override void Attach(Node child) => Output.Attach(child);

    public sealed override void Receive(in Record<TKey, TValue> record)
    {
        try
        {
            Take(record);
        }
        catch (Exception e) when (e is not StreamsException)
        {
            // An error handler must not skip the record: some steps have applied its changes, and the others never
            // would.
            throw new StreamsException($"A change of a relation failed behind {Name}: {e.Message}", e);
        }
    }

    /// <summary>Converts one record to changes, and sends them to the output.</summary>
    protected abstract void Take(in Record<TKey, TValue> record);
}

/// <summary>A step that converts the changes of a relation to records.</summary>
internal abstract class RelationSink<T, TKey, TValue> : Node, IRowInput<T>, IRowReceiver<T>
{
    private Receiver<TKey, TValue>[] _children = [];

    protected TaskContext Context { get; private set; } = null!;

    public IRowReceiver<T> Connect(int partitions) => this;

    public sealed override void Attach(Node child) => _children = [.. _children, (Receiver<TKey, TValue>)child];

    public override void Open(TaskContext context) => Context = context;

    public abstract void Change(T row, long count);

    public virtual void Advance(long watermarkMs)
    {
    }

    protected void Forward(Maybe<TKey> key, Maybe<TValue> value)
    {
        var record = new Record<TKey, TValue>(key, value, Math.Max(0, Context.RecordTimeMs), []);
        foreach (var child in _children)
        {
            child.Receive(record);
        }
    }
}
