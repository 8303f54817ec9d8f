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

/// <summary>A step whose function makes new values of a record's value.</summary>
internal abstract class Mapper<TKey, TValue, TNewKey, TNewValue> : Operator<TKey, TValue, TNewKey, TNewValue>
{
    private ApplicationWarnings? _warnings;
    private bool _hasWarned;

    public override void Open(TaskContext context) => _warnings = context.Warnings;

    /// <summary>Warns if the function has made a value of a null that it could not tell from 0.</summary>
    protected void ForwardResult(in Record<TKey, TValue> input, in Record<TNewKey, TNewValue> result)
    {
        // Reference types and nullable types show the function a null, so they need no warning.
        if (default(TValue) is not null && !input.HasValue && result.HasValue && !_hasWarned)
        {
            WarnOfMappedNull();
        }

        Forward(result);
    }

    private void WarnOfMappedNull()
    {
        _hasWarned = true;
        _warnings?.RaiseWarning(
            WarningKind.MappedNull,
            Name,
            $"The step '{Name}' has made a value of a null, such as a table's deletion, which it got as "
                + $"default({typeof(TValue).Name}). Use a nullable type, or a processor that checks HasValue.");
    }
}

internal sealed class MapValues<TKey, TValue, TNewValue>(Func<TKey, TValue, TNewValue> map)
    : Mapper<TKey, TValue, TKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record) =>
        ForwardResult(record, record.With(Maybe.Of(map(record.Key, record.Value))));
}

internal sealed class SelectKey<TKey, TValue, TNewKey>(Func<TKey, TValue, TNewKey> select)
    : Operator<TKey, TValue, TNewKey, TValue>
{
    public override void Receive(in Record<TKey, TValue> record) =>
        Forward(record.WithKey(select(record.Key, record.Value)));
}

internal sealed class Map<TKey, TValue, TNewKey, TNewValue>(Func<TKey, TValue, (TNewKey Key, TNewValue Value)> map)
    : Mapper<TKey, TValue, TNewKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        var (key, value) = map(record.Key, record.Value);
        ForwardResult(record, new(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers));
    }
}

internal sealed class FlatMap<TKey, TValue, TNewKey, TNewValue>(
    Func<TKey, TValue, IEnumerable<(TNewKey Key, TNewValue Value)>> map)
    : Mapper<TKey, TValue, TNewKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        foreach (var (key, value) in map(record.Key, record.Value))
        {
            ForwardResult(record, new(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers));
        }
    }
}

internal sealed class FlatMapValues<TKey, TValue, TNewValue>(Func<TKey, TValue, IEnumerable<TNewValue>> map)
    : Mapper<TKey, TValue, TKey, TNewValue>
{
    public override void Receive(in Record<TKey, TValue> record)
    {
        foreach (var value in map(record.Key, record.Value))
        {
            ForwardResult(record, record.With(Maybe.Of(value)));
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
    private ApplicationWarnings? _warnings;
    private bool _hasWarned;

    public override void Open(TaskContext context) => _warnings = context.Warnings;

    public override void Receive(in Record<TKey, TValue> record)
    {
        // Reference types and nullable types show the action a null, so they need no warning.
        if (default(TValue) is not null && !record.HasValue && !_hasWarned)
        {
            WarnOfNull();
        }

        action(record.Key, record.Value);
    }

    private void WarnOfNull()
    {
        _hasWarned = true;
        _warnings?.RaiseWarning(
            WarningKind.MappedNull,
            Name,
            $"The action of the step '{Name}' has got a null, such as a table's deletion, as "
                + $"default({typeof(TValue).Name}). Use a nullable type, or a processor that checks HasValue.");
    }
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
