namespace Milena.Streams;

/// <summary>A step of one task. Only its task's thread uses it.</summary>
internal abstract class Node
{
    public string Name { get; set; } = "";

    /// <summary>
    /// Whether an upstream step of the task has a store. If so, reprocessing the same input may send this step
    /// different records.
    /// </summary>
    public bool HasUpstreamStore { get; set; }

    /// <summary>Whether the step calls a service asynchronously, and forwards the result later.</summary>
    public virtual bool MakesCalls => false;

    /// <summary>
    /// Whether the step always buffers changes until <see cref="Flush"/>, even if the task's tables do not.
    /// </summary>
    public virtual bool HoldsChanges => false;

    /// <summary>Makes this step forward its records to <paramref name="child"/>.</summary>
    public virtual void Attach(Node child) =>
        throw new StreamsException($"{Name} ends a topology: {child.Name} cannot follow it.");

    public virtual void Open(TaskContext context)
    {
    }

    /// <summary>Emits the results that waited for windows that are now closed.</summary>
    /// <param name="limitMs">What <see cref="Watermarks.LimitMs"/> becomes when all steps have been called.</param>
    public virtual void CloseDue(long limitMs)
    {
    }

    /// <summary>Forwards the updates that this step has held back.</summary>
    /// <returns>Whether any update was forwarded.</returns>
    public virtual bool Flush() => false;

    public virtual void Close()
    {
    }
}

internal abstract class Receiver<TKey, TValue> : Node
{
    public abstract void Receive(in Record<TKey, TValue> record);
}

/// <summary>A step that has child steps. Records are forwarded by plain calls, without boxing.</summary>
internal abstract class Operator<TKeyIn, TValueIn, TKeyOut, TValueOut> : Receiver<TKeyIn, TValueIn>
{
    private Receiver<TKeyOut, TValueOut>[] _children = [];

    /// <summary>In the order in which they were added.</summary>
    protected ReadOnlySpan<Receiver<TKeyOut, TValueOut>> Children => _children;

    public sealed override void Attach(Node child)
    {
        if (child is not Receiver<TKeyOut, TValueOut> receiver)
        {
            throw new StreamsException(
                $"{child.Name} does not take what {Name} gives: keys of {typeof(TKeyOut).Name} and values of {typeof(TValueOut).Name}.");
        }

        _children = [.. _children, receiver];
    }

    protected void Forward(in Record<TKeyOut, TValueOut> record)
    {
        foreach (var child in _children)
        {
            child.Receive(record);
        }
    }
}
