using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>Finds the rows of a partition that a window function sees for a row.</summary>
internal sealed class WindowFrame
{
    private const string InvalidOffset = "22013";

    private static readonly Frame Usual =
        new(FrameUnit.Range, new FrameBound(BoundKind.UnboundedPreceding, null), new FrameBound(BoundKind.CurrentRow, null));

    private readonly Func<WindowPartition, int, int> _start;
    private readonly Func<WindowPartition, int, int> _end;

    /// <exception cref="SqlException">An offset does not fit the frame or its ORDER BY.</exception>
    public WindowFrame(Over over, PgCompiler compiler)
    {
        var frame = over.Frame ?? Usual;
        if (frame.Unit == FrameUnit.Groups && over.OrderBy.Count == 0)
        {
            throw SqlError.Of(SqlError.WindowingError, "a GROUPS frame counts rows that sort alike; add ORDER BY to the window");
        }

        _start = Bound(over, frame.Unit, frame.Start, 0, compiler);
        _end = Bound(over, frame.Unit, frame.End, 1, compiler);
    }

    /// <returns>The index of the first row, and that after the last. They are equal for an empty frame.</returns>
    public (int Start, int End) Of(WindowPartition partition, int index)
    {
        var start = _start(partition, index);
        return (start, Math.Max(start, _end(partition, index)));
    }

    /// <param name="past">1 for the end of a frame, which is exclusive; 0 for its start.</param>
    private static Func<WindowPartition, int, int> Bound(Over over, FrameUnit unit, FrameBound bound, int past, PgCompiler compiler)
    {
        if (bound.Kind is BoundKind.UnboundedPreceding or BoundKind.UnboundedFollowing)
        {
            return (partition, _) => bound.Kind == BoundKind.UnboundedPreceding ? 0 : partition.Count;
        }

        if (bound.Offset is not null && Names.ColumnsOf(bound.Offset).Count > 0)
        {
            throw SqlError.Of(SqlError.InvalidColumnReference,
                $"the offset of a {unit.ToString().ToUpperInvariant()} frame is the same for all rows, so it cannot name a column");
        }

        var offset = compiler.Compile(bound.Offset ?? new Literal(0));
        if (unit == FrameUnit.Range && bound.Offset is not null)
        {
            return ByValue(over, bound, offset, past, compiler);
        }

        var count = compiler.Assign(offset, SqlType.Bigint);
        var sign = bound.Kind == BoundKind.Preceding ? -1 : 1;
        Int128 Distance() => ((Int128)(long)Checked(count.Evaluate([])) * sign) + past;
        return unit == FrameUnit.Rows
            ? (partition, index) => (int)Int128.Clamp(index + Distance(), 0, partition.Count)
            : (partition, index) => partition.StartOf(partition.GroupOf(index) + Distance());
    }

    /// <summary>A bound of RANGE with an offset. The frame of a row whose value is null has its peers.</summary>
    private static Func<WindowPartition, int, int> ByValue(Over over, FrameBound bound, Compiled offset, int past, PgCompiler compiler)
    {
        if (over.OrderBy is not [var by])
        {
            throw SqlError.Of(SqlError.WindowingError, "a RANGE frame measures its offset along one column; order the window by exactly one");
        }

        // Integers are converted to numeric, so that they cannot overflow.
        var key = compiler.Compile(by.Value);
        var isWhole = PgTypes.IsInteger(key.Type ?? SqlType.String);
        var isTime = key.Type == SqlType.Date || key.Type == SqlType.Timestamp || key.Type == PgTypes.TimestampTz || key.Type == PgTypes.Interval;
        if (!isWhole && !isTime && key.Type is not DecimalType && key.Type != SqlType.Double && key.Type != PgTypes.Real)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                $"a RANGE frame cannot measure an offset in values of type {PgTypes.Display(key.Type ?? SqlType.String)}; use ROWS or GROUPS");
        }

        key = isWhole ? compiler.Cast(key, PgTypes.Numeric) : key;
        offset = compiler.Assign(offset, isTime ? PgTypes.Interval : key.Type is DecimalType ? PgTypes.Numeric : SqlType.Double);
        var sign = (bound.Kind == BoundKind.Preceding) != by.IsDescending ? "-" : "+";
        var both = compiler.Unify([key, compiler.Operator(sign, key, offset)], "RANGE").Values;
        var order = new RowOrder([new SortColumn(0, by.IsDescending, by.NullsFirst == true)], PgOrder.Compare);
        return (partition, index) =>
        {
            Checked(offset.Evaluate([]));
            object?[] limit = [both[1].Evaluate(partition.Rows[index])];
            var low = 0;
            var high = partition.Count;
            while (low < high)
            {
                var middle = low + ((high - low) / 2);
                (low, high) = order.Compare([both[0].Evaluate(partition.Rows[middle])], limit) < past ? (middle + 1, high) : (low, middle);
            }

            return low;
        };
    }

    private static object Checked(object? offset) => offset switch
    {
        null => throw SqlError.Of(SqlError.NullValueNotAllowed, "frame offset must not be null"),
        long and >= 0 or double and >= 0 => offset,
        Interval span when span.CompareTo(new Interval(0, 0, 0)) >= 0 => offset,
        decimal or WideDecimal when Decimals.Compare(offset, 0m) >= 0 => offset,
        _ => throw SqlError.Of(InvalidOffset, "frame offset must not be negative"),
    };
}
