namespace Milena.Streams;

internal sealed class PassThrough<TKey, TValue> : Operator<TKey, TValue, TKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record) => Forward(record);
}

/// <summary>Drops records without a key, because they cannot be partitioned by key.</summary>
internal sealed class WithKeys<TKey, TValue> : Operator<TKey, TValue, TKey, TValue>
{
    private TaskContext _context = null!;

    public override void Open(TaskContext context) => _context = context;

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (record.HasKey)
        {
            Forward(record);
        }
        else
        {
            _context.Drop("repartitioning needs keys");
        }
    }
}

/// <param name="keeps">True to forward the records that match the predicate; false to forward the others.</param>
internal sealed class Filter<TKey, TValue>(Func<TKey, TValue, bool> predicate, bool keeps)
    : Operator<TKey, TValue, TKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        if (predicate(record.Key, record.Value) == keeps)
        {
            Forward(record);
        }
    }
}

internal sealed class MapValues<TKey, TValue, TNewValue>(Func<TKey, TValue, TNewValue> map)
    : Operator<TKey, TValue, TKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record) =>
        Forward(record.With(Maybe.Of(map(record.Key, record.Value))));
}

internal sealed class SelectKey<TKey, TValue, TNewKey>(Func<TKey, TValue, TNewKey> select)
    : Operator<TKey, TValue, TNewKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record) =>
        Forward(record.WithKey(select(record.Key, record.Value)));
}

internal sealed class Map<TKey, TValue, TNewKey, TNewValue>(Func<TKey, TValue, (TNewKey Key, TNewValue Value)> map)
    : Operator<TKey, TValue, TNewKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        var (key, value) = map(record.Key, record.Value);
        Forward(new Record<TNewKey, TNewValue>(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers));
    }
}

internal sealed class FlatMap<TKey, TValue, TNewKey, TNewValue>(
    Func<TKey, TValue, IEnumerable<(TNewKey Key, TNewValue Value)>> map)
    : Operator<TKey, TValue, TNewKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        foreach (var (key, value) in map(record.Key, record.Value))
        {
            Forward(new Record<TNewKey, TNewValue>(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers));
        }
    }
}

internal sealed class FlatMapValues<TKey, TValue, TNewValue>(Func<TKey, TValue, IEnumerable<TNewValue>> map)
    : Operator<TKey, TValue, TKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        foreach (var value in map(record.Key, record.Value))
        {
            Forward(record.With(Maybe.Of(value)));
        }
    }
}

internal sealed class Peek<TKey, TValue>(Action<TKey, TValue> action) : Operator<TKey, TValue, TKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        action(record.Key, record.Value);
        Forward(record);
    }
}

internal sealed class ForEach<TKey, TValue>(Action<TKey, TValue> action) : Receiver<TKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record) => action(record.Key, record.Value);
}

/// <summary>
/// Forwards a record to the first child whose condition holds. A null condition is the default branch, which always
/// matches.
/// </summary>
internal sealed class Branch<TKey, TValue>(IReadOnlyList<Func<TKey, TValue, bool>?> conditions)
    : Operator<TKey, TValue, TKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        for (var i = 0; i < conditions.Count; i++)
        {
            if (conditions[i] is not { } condition || condition(record.Key, record.Value))
            {
                Children[i].Receive(record);
                return;
            }
        }
    }
}
