using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// Computes a row's window frame: the range of the partition over which a window function is evaluated.
/// </summary>
internal sealed class WindowFrame
{
    private const string InvalidOffset = "22013";

    private static readonly Frame DefaultFrame =
        new(FrameUnit.Range, new FrameBound(BoundKind.UnboundedPreceding, null), new FrameBound(
            BoundKind.CurrentRow, null));

    private readonly Func<WindowPartition, int, int> _start;
    private readonly Func<WindowPartition, int, int> _end;

    /// <exception cref="SqlException">An offset does not fit the frame or its ORDER BY.</exception>
    public WindowFrame(Over over, PgCompiler compiler)
    {
        var frame = over.Frame ?? DefaultFrame;
        if (frame.Unit == FrameUnit.Groups && over.OrderBy.Count == 0)
        {
            throw SqlError.Of(
                SqlError.WindowingError, "a GROUPS frame counts rows that sort alike; add ORDER BY to the window");
        }

        _start = CompileBound(over, frame.Unit, frame.Start, endShift: 0, compiler);
        _end = CompileBound(over, frame.Unit, frame.End, endShift: 1, compiler);
    }

    /// <returns>The inclusive start index and the exclusive end index, which are equal for an empty frame.</returns>
    public (int Start, int End) GetBounds(WindowPartition partition, int index)
    {
        var start = _start(partition, index);
        return (start, Math.Max(start, _end(partition, index)));
    }

    /// <param name="endShift">1 for the end of a frame, which is exclusive; 0 for its start.</param>
    private static Func<WindowPartition, int, int> CompileBound(
        Over over, FrameUnit unit, FrameBound bound, int endShift, PgCompiler compiler)
    {
        if (bound.Kind == BoundKind.UnboundedPreceding)
        {
            return (_, _) => 0;
        }

        if (bound.Kind == BoundKind.UnboundedFollowing)
        {
            return (partition, _) => partition.Count;
        }

        if (bound.Offset is not null && Names.GetColumnReferences(bound.Offset).Count > 0)
        {
            throw SqlError.Of(SqlError.InvalidColumnReference,
                $"the offset of a {unit.ToString().ToUpperInvariant()} frame is the same for all rows, so it cannot name a column");
        }

        var offset = compiler.Compile(bound.Offset ?? new Literal(0));
        if (unit == FrameUnit.Range && bound.Offset is not null)
        {
            return CompileRangeBound(over, bound, offset, endShift, compiler);
        }

        var count = compiler.Assign(offset, SqlType.Bigint);
        var sign = bound.Kind == BoundKind.Preceding ? -1 : 1;
        Int128 GetDistance() => ((Int128)(long)CheckOffset(count.Evaluate([])) * sign) + endShift;
        if (unit == FrameUnit.Rows)
        {
            return (partition, index) => (int)Int128.Clamp(index + GetDistance(), 0, partition.Count);
        }

        return (partition, index) => partition.GetGroupStart(partition.GetPeerGroup(index) + GetDistance());
    }

    /// <summary>
    /// Compiles a RANGE bound that has an offset. If a row's ORDER BY value is null, the bound is the edge of the row's
    /// peer group.
    /// </summary>
    private static Func<WindowPartition, int, int> CompileRangeBound(
        Over over, FrameBound bound, Compiled offset, int endShift, PgCompiler compiler)
    {
        if (over.OrderBy is not [var ordering])
        {
            throw SqlError.Of(
                SqlError.WindowingError,
                "a RANGE frame measures its offset along one column; order the window by exactly one");
        }

        var key = compiler.Compile(ordering.Value);
        if (PgTypes.IsInteger(key.Type ?? SqlType.String))
        {
            // Integers are converted to numeric, so that they cannot overflow.
            key = compiler.CastTo(key, PgTypes.Numeric);
        }

        offset = compiler.Assign(offset, GetOffsetType(key.Type ?? SqlType.String));
        var isTowardSmallerKeys = (bound.Kind == BoundKind.Preceding) != ordering.IsDescending;
        var sign = isTowardSmallerKeys ? "-" : "+";
        var unified = compiler.Unify([key, compiler.CompileOperator(sign, key, offset)], "RANGE").Values;
        var rowKey = unified[0];
        var shiftedKey = unified[1];
        var order =
            new RowOrder([new SortColumn(0, ordering.IsDescending, ordering.NullsFirst == true)], PgOrder.Compare);
        return (partition, index) =>
        {
            CheckOffset(offset.Evaluate([]));
            object?[] limit = [shiftedKey.Evaluate(partition.Rows[index])];

            // Binary search: the frame starts at the first row that reaches the limit, and ends at the first beyond it.
            var low = 0;
            var high = partition.Count;
            while (low < high)
            {
                var middle = low + ((high - low) / 2);
                if (order.Compare([rowKey.Evaluate(partition.Rows[middle])], limit) < endShift)
                {
                    low = middle + 1;
                }
                else
                {
                    high = middle;
                }
            }

            return low;
        };
    }

    private static SqlType GetOffsetType(SqlType keyType)
    {
        if (keyType == SqlType.Date || PgTypes.IsTimestamp(keyType) || keyType == PgTypes.Interval)
        {
            return PgTypes.Interval;
        }

        if (keyType is DecimalType)
        {
            return PgTypes.Numeric;
        }

        if (keyType == SqlType.Double || keyType == PgTypes.Real)
        {
            return SqlType.Double;
        }

        throw SqlError.Of(
            SqlError.FeatureNotSupported,
            $"a RANGE frame cannot measure an offset in values of type {PgTypes.Display(keyType)}; use ROWS or GROUPS");
    }

    private static object CheckOffset(object? offset) => offset switch
    {
        null => throw SqlError.Of(SqlError.NullValueNotAllowed, "frame offset must not be null"),
        long and >= 0 or double and >= 0 => offset,
        Interval span when span.CompareTo(new Interval(0, 0, 0)) >= 0 => offset,
        decimal or WideDecimal when Decimals.Compare(offset, 0m) >= 0 => offset,
        _ => throw SqlError.Of(InvalidOffset, "frame offset must not be negative"),
    };
}
