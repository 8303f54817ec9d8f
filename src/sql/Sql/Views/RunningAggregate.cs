using Milena.Sql.Functions;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>
/// The small state of one aggregate function in one group. Each function uses the fields that it needs.
/// </summary>
internal struct AggregateCell
{
    public long Count;
    public Int128 Sum;
    public object? Value;
}

/// <summary>The context in which one aggregate call of a view runs.</summary>
/// <param name="Multiset">
/// Each call owns two multisets in <see cref="GroupValues"/>: the one with this number for sorted values, and the next
/// one for DISTINCT.
/// </param>
internal sealed record AggregateSlot(
    int Multiset, bool IsAppendOnly, ValueCodec Codec, Comparison<object> Compare, Run Run);

/// <summary>An aggregate function that updates its result incrementally as rows are added and removed.</summary>
internal abstract class RunningAggregate
{
    /// <summary>Whether it stores the values of its rows.</summary>
    public virtual bool KeepsValues => false;

    /// <summary>Whether each change reads all values of its group.</summary>
    public virtual bool ReadsAll => false;

    /// <summary>Whether the result can differ if the same rows are added in another order.</summary>
    public virtual bool DependsOnOrder => false;

    /// <param name="arguments">The function may keep the array, but must not change it.</param>
    /// <param name="count">The number of copies of the row to add, or to remove if negative.</param>
    public abstract void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values);

    public abstract object? Result(in AggregateCell cell, GroupValues? values);
}

/// <summary>Counts the rows without a null argument.</summary>
internal sealed class RunningCount : RunningAggregate
{
    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments is not [null])
        {
            cell.Count += count;
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values) => cell.Count;
}

/// <summary>Adds whole numbers without overflow.</summary>
/// <param name="finish">Computes the result from the sum and the count. Not called if there are no values.</param>
internal sealed class RunningIntegerSum(Func<Int128, long, object?> finish) : RunningAggregate
{
    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments[0] is { } value)
        {
            var number = value is int integer ? integer : (long)value;
            cell.Sum += (Int128)number * count;
            cell.Count += count;
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values) =>
        cell.Count == 0 ? null : finish(cell.Sum, cell.Count);
}

/// <summary>The lowest or highest value. If rows can be removed, all values are kept sorted.</summary>
/// <param name="sign">1 for the highest value, -1 for the lowest.</param>
internal sealed class RunningExtreme(int sign, AggregateSlot slot) : RunningAggregate
{
    private readonly RowCodec _format = new(slot.Codec, 1);
    private readonly RowOrder _order =
        new([new SortColumn(0, IsDescending: sign > 0, NullsFirst: false)], slot.Compare);

    public int Sign => sign;

    public override bool KeepsValues => !slot.IsAppendOnly;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments[0] is not { } value)
        {
            return;
        }

        if (!slot.IsAppendOnly)
        {
            values.Sorted(slot.Multiset, _format, _order).Add(arguments, count);
        }
        else if (cell.Value is null || Math.Sign(slot.Compare(value, cell.Value)) == sign)
        {
            cell.Value = value;
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        if (slot.IsAppendOnly)
        {
            return cell.Value;
        }

        var firstRow = values?.Sorted(slot.Multiset, _format, _order).Ascending.FirstOrDefault().Row;
        return firstRow?[0];
    }
}

/// <summary>
/// The fallback for any function: keeps the arguments of all rows, and recomputes the result as a pull query does.
/// </summary>
internal sealed class RecomputedAggregate(Aggregation aggregation, AggregateSlot slot) : RunningAggregate
{
    /// <summary>Treats all rows as ties, so that the multiset orders them by their serialized bytes.</summary>
    private static readonly Comparer<object?[]> ByBytes = Comparer<object?[]>.Create(static (_, _) => 0);

    private readonly RowCodec _format = new(slot.Codec, aggregation.Arguments.Length);

    public override bool KeepsValues => true;

    public override bool ReadsAll => true;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values) =>
        values.Sorted(slot.Multiset, _format, ByBytes).Add(arguments, count);

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        using var reservation = slot.Run.OpenReservation();
        var state = aggregation.Begin();
        foreach (var (arguments, count) in values?.Sorted(slot.Multiset, _format, ByBytes).Ascending ?? [])
        {
            for (var copy = 0; copy < count; copy++)
            {
                state.Add(arguments, reservation);
            }
        }

        return state.Result();
    }
}

/// <summary>The value of one of a group's present rows.</summary>
internal class RunningAnyValue(AggregateSlot slot) : RunningAggregate
{
    /// <summary>Treats all rows as ties, so that the multiset orders them by their serialized bytes.</summary>
    private static readonly Comparer<object?[]> ByBytes = Comparer<object?[]>.Create(static (_, _) => 0);

    private readonly RowCodec _format = new(slot.Codec, 1);

    public override bool KeepsValues => true;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        cell.Count += count;
        values.Sorted(slot.Multiset, _format, ByBytes).Add(arguments, count);
    }

    public override object? Result(in AggregateCell cell, GroupValues? values) =>
        values?.Sorted(slot.Multiset, _format, ByBytes).Ascending.FirstOrDefault().Row?[0];
}

/// <summary>The value of a subquery's only row; an error if it has several.</summary>
internal sealed class RunningSingle(AggregateSlot slot) : RunningAnyValue(slot)
{
    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        if (cell.Count > 1)
        {
            throw SqlError.Of(SqlError.CardinalityViolation, "A query in the place of a value has more than one row.");
        }

        return base.Result(cell, values);
    }
}

/// <summary>
/// Adapts a ksqlDB or user-defined aggregate function, using the same state as in persistent queries.
/// </summary>
internal sealed class RunningFunction(Aggregate function, ValueCodec codec) : RunningAggregate
{
    public override bool DependsOnOrder => true;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        var state = cell.Count == 0 ? codec.Copy(function.Initial) : cell.Value;
        for (var copy = 0; copy < Math.Abs(count); copy++)
        {
            state = count > 0 ? function.Add(state, arguments) : function.Remove!(state, arguments);
        }

        cell.Value = state;
        cell.Count += count;
    }

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        var state = cell.Count == 0 ? function.Initial : cell.Value;
        return function.Finish(codec.Copy(state));
    }
}
