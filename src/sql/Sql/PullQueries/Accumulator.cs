using System.Collections;
using Milena.Sql.Functions;

namespace Milena.Sql.PullQueries;

/// <summary>The state of one aggregate function for one group or frame.</summary>
internal abstract class Accumulator
{
    /// <summary>
    /// Whether merging takes constant time, and gives exactly the result of adding the rows one by one.
    /// </summary>
    public virtual bool IsAssociative => false;

    /// <param name="arguments">The caller reuses the array.</param>
    /// <param name="reservation">Accounts for the memory that the state retains.</param>
    public abstract void Add(object?[] arguments, Run.Holding reservation);

    /// <summary>Adds several rows to a count, sum or average of exact numbers.</summary>
    /// <param name="sum">The unscaled sum of their values. For a count, each row has the value 1.</param>
    /// <param name="scale">The scale of a decimal sum.</param>
    /// <param name="count">The number of rows, at least one. Rows with a null argument are not included.</param>
    public virtual void AddSum(Int128 sum, int scale, long count) =>
        throw new NotSupportedException($"{GetType().Name} is no sum.");

    /// <summary>Merges in another accumulator, whose rows come after this accumulator's rows.</summary>
    public abstract void Merge(Accumulator later);

    /// <summary>The result so far. Rows may be added afterwards.</summary>
    public abstract object? Result();
}

/// <summary>Counts the rows without a null argument.</summary>
internal sealed class CountAccumulator : Accumulator
{
    private long _count;

    public override bool IsAssociative => true;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments is not [null])
        {
            _count++;
        }
    }

    public override void AddSum(Int128 sum, int scale, long count) => _count += count;

    public override void Merge(Accumulator later) => _count += ((CountAccumulator)later)._count;

    public override object? Result() => _count;
}

/// <summary>Adds whole numbers without overflow.</summary>
/// <param name="finish">Computes the result from the sum and the count. Not called if there are no values.</param>
internal sealed class IntegerSum(Func<Int128, long, object?> finish) : Accumulator
{
    private Int128 _sum;
    private long _count;

    public override bool IsAssociative => true;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is { } value)
        {
            _sum += value is int integer ? integer : (long)value;
            _count++;
        }
    }

    public override void AddSum(Int128 sum, int scale, long count)
    {
        _sum += sum;
        _count += count;
    }

    public override void Merge(Accumulator later)
    {
        var other = (IntegerSum)later;
        _sum += other._sum;
        _count += other._count;
    }

    public override object? Result() => _count == 0 ? null : finish(_sum, _count);
}

/// <summary>ksqlDB's SUM and SUM_LIST of whole numbers, whose result wraps around in the type of its values.</summary>
/// <remarks>It wraps only the result, so that the order of the rows cannot cause a warning.</remarks>
internal sealed class WrappingSum(SqlType type, Run run) : Accumulator
{
    private Int128 _sum;

    public override void Add(object?[] arguments, Run.Holding held) => AddValue(arguments[0]);

    public override void AddSum(Int128 sum, int scale, long count) => _sum += sum;

    public override void Merge(Accumulator later) => _sum += ((WrappingSum)later)._sum;

    public override object? Result()
    {
        var isInteger = type == SqlType.Integer;
        var wrapped = unchecked(isInteger ? (int)_sum : (long)_sum);
        if (wrapped != _sum)
        {
            run.ReportWrappedSum();
        }

        return isInteger ? (object)(int)wrapped : wrapped;
    }

    private void AddValue(object? value)
    {
        switch (value)
        {
            case int integer:
                _sum += integer;
                break;
            case long bigint:
                _sum += bigint;
                break;
            case IList items:
                foreach (var item in items)
                {
                    AddValue(item);
                }

                break;
        }
    }
}

/// <summary>ksqlDB's AVG of whole numbers. Unlike a stream's, its sum cannot wrap around.</summary>
internal sealed class IntegerAverage : Accumulator
{
    private readonly IntegerSum _sum = new((sum, count) => (double)sum / count);

    public override void Add(object?[] arguments, Run.Holding held) => _sum.Add(arguments, held);

    public override void Merge(Accumulator later) => _sum.Merge(((IntegerAverage)later)._sum);

    public override object? Result() => _sum.Result() ?? 0.0;
}

/// <summary>Combines the values that are not null into one.</summary>
/// <param name="combine">Must be associative.</param>
/// <param name="finish">
/// Computes the result from the combined value and the count. Not called if there are no values. If null, the combined
/// value is the result.
/// </param>
internal sealed class FoldAccumulator(Func<object, object, object> combine, Func<object, long, object?>? finish = null)
    : Accumulator
{
    private object? _value;
    private long _count;

    public override bool IsAssociative => true;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        var before = _value;
        FoldValue(arguments[0], 1);
        if (!ReferenceEquals(before, _value))
        {
            held.Grow(Sizes.Of(_value) - Sizes.Of(before));
        }
    }

    public override void AddSum(Int128 sum, int scale, long count) => FoldValue(Decimals.Of(sum, scale), count);

    public override void Merge(Accumulator later)
    {
        var other = (FoldAccumulator)later;
        FoldValue(other._value, other._count);
    }

    public override object? Result() => _value is null || finish is null ? _value : finish(_value, _count);

    private void FoldValue(object? value, long count)
    {
        if (value is not null)
        {
            _value = _value is null ? value : combine(_value, value);
            _count += count;
        }
    }
}

/// <summary>Keeps the arguments of all rows, or the distinct ones, in arrival order.</summary>
/// <param name="distinctBy">Null to keep all rows.</param>
internal sealed class ListAccumulator(
    IEqualityComparer<object?[]>? distinctBy, Func<IReadOnlyCollection<object?[]>, object?> finish) : Accumulator
{
    // A set without removals keeps its insertion order.
    private readonly ICollection<object?[]> _rows = distinctBy is null
        ? new List<object?[]>()
        : new HashSet<object?[]>(distinctBy);

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (distinctBy is null || !_rows.Contains(arguments))
        {
            held.Add(arguments);
            _rows.Add([.. arguments]);
        }
    }

    public override void Merge(Accumulator later)
    {
        foreach (var row in ((ListAccumulator)later)._rows)
        {
            _rows.Add(row);
        }
    }

    public override object? Result() => finish((IReadOnlyCollection<object?[]>)_rows);
}

/// <summary>Adapts a ksqlDB or user-defined aggregate function to an accumulator.</summary>
internal sealed class StreamAggregate(Aggregate aggregate) : Accumulator
{
    private object? _state = aggregate.Initial;
    private long _addedBytes;
    private long _reservedBytes;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        try
        {
            _state = aggregate.Add(_state, [.. arguments]);
        }
        catch (ArithmeticException e)
        {
            // The data caused the error, for example a decimal sum that overflows its type, so report it to the client.
            throw new SqlException(e.Message, e);
        }

        // Measuring takes time proportional to the state's size. So 1.5 times the size is reserved, and the state is
        // measured again only when the added arguments may have used up that headroom.
        _addedBytes += Sizes.Of(arguments);
        if (_addedBytes > _reservedBytes / 3)
        {
            var bytes = Sizes.Of(_state) * 3 / 2;
            held.Grow(bytes - _reservedBytes);
            _reservedBytes = bytes;
            _addedBytes = 0;
        }
    }

    /// <remarks>Only COUNT gets here, because sums of whole numbers use <see cref="WrappingSum"/>.</remarks>
    public override void AddSum(Int128 sum, int scale, long count) => _state = aggregate.Merge(_state, count);

    public override void Merge(Accumulator later) => _state = aggregate.Merge(_state, ((StreamAggregate)later)._state);

    public override object? Result() => aggregate.Finish(_state);
}
