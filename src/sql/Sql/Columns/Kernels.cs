using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Lanes = System.Numerics.Vector<long>;

namespace Milena.Sql.Columns;

/// <summary>Vectorized operations on whole columns. Boolean operations use SQL's three-valued logic.</summary>
/// <remarks>
/// A kernel never throws or rounds. Instead, it returns null if it does not support the layouts of its operands, or if
/// a result might overflow.
/// </remarks>
internal static class Kernels
{
    private interface IOperation
    {
        static abstract Lanes Apply(Lanes left, Lanes right);
    }

    private static Lanes Nulls => new(Layout.Null);

    /// <param name="sign">=, &lt;&gt;, &lt;, &lt;=, &gt; or &gt;=.</param>
    public static ColumnVector? Compare(string sign, ColumnVector left, ColumnVector right, ColumnBatch batch)
    {
        if (AlignLayouts(left, right, batch) is not { } aligned)
        {
            return null;
        }

        // All six comparisons reduce to = and <, by swapping the operands and negating the result.
        var (first, second) = aligned;
        if (sign is ">" or "<=")
        {
            (first, second) = (second, first);
        }

        var flags = sign switch
        {
            "=" or "<>" => Map<Strict<Equal>>(first, second, Layout.Boolean, batch),
            _ when first.Layout.Kind == ValueKind.Double =>
                Map<Strict<LessDouble>>(first, second, Layout.Boolean, batch),
            _ => Map<Strict<Less>>(first, second, Layout.Boolean, batch),
        };
        return sign is "=" or "<" or ">" ? flags : Not(flags, batch);
    }

    /// <param name="kind">The kind of the result: an integer or a decimal.</param>
    public static ColumnVector? Calculate(
        char sign, ColumnVector left, ColumnVector right, ValueKind kind, ColumnBatch batch)
    {
        if (!left.Layout.IsExact || !right.Layout.IsExact)
        {
            return null;
        }

        // A product adds the scales of its operands. The other operations need equal scales.
        var operands = sign == '*' ? (left, right) : AlignLayouts(left, right, batch);
        if (operands is null)
        {
            return null;
        }

        var (first, second) = operands.Value;
        var scale = sign == '*' ? first.Layout.Scale + second.Layout.Scale : first.Layout.Scale;
        var layout = new Layout(kind, scale);
        var firstMagnitude = (Int128)FindMaxMagnitude(first, batch);
        var secondMagnitude = (Int128)FindMaxMagnitude(second, batch);
        var result = sign switch
        {
            '+' when firstMagnitude + secondMagnitude <= long.MaxValue =>
                Map<Strict<Sum>>(first, second, layout, batch),
            '-' when firstMagnitude + secondMagnitude <= long.MaxValue =>
                Map<Strict<Difference>>(first, second, layout, batch),
            '*' when firstMagnitude * secondMagnitude <= long.MaxValue && layout.Scale <= Layout.MaxDigits =>
                Map<Strict<Product>>(first, second, layout, batch),
            '/' or '%' when layout.IsInteger => Divide(sign, first, second, layout, batch),
            _ => null,
        };
        var overflowsInt32 = result is not null
            && kind == ValueKind.Int32
            && FindMaxMagnitude(result, batch) > int.MaxValue;
        return overflowsInt32 ? null : result;
    }

    /// <param name="sign">+, -, * or /.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ColumnVector? CalculateDoubles(char sign, ColumnVector left, ColumnVector right, ColumnBatch batch)
    {
        if (left.Layout.Kind != ValueKind.Double || right.Layout.Kind != ValueKind.Double)
        {
            return null;
        }

        var codes = batch.Rent();
        for (var row = 0; row < batch.Count; row++)
        {
            if (left.Codes[row] == Layout.Null || right.Codes[row] == Layout.Null)
            {
                codes[row] = Layout.Null;
                continue;
            }

            var x = BitConverter.Int64BitsToDouble(left.Codes[row]);
            var y = BitConverter.Int64BitsToDouble(right.Codes[row]);
            var result = sign switch
            {
                '+' => x + y,
                '-' => x - y,
                '*' => x * y,
                _ => x / y,
            };
            codes[row] = Layout.EncodeDouble(result);
            if (codes[row] == Layout.Null)
            {
                // NaN, the infinities and negative zero cannot be encoded in a column.
                return null;
            }
        }

        return new ColumnVector(left.Layout, codes);
    }

    public static ColumnVector? ToDoubles(ColumnVector integers, ColumnBatch batch) =>
        integers.Layout.IsInteger
            ? Map<Strict<AsDouble>>(integers, integers, new Layout(ValueKind.Double), batch)
            : null;

    public static ColumnVector? CombineFlags(bool isOr, ColumnVector left, ColumnVector right, ColumnBatch batch)
    {
        if (left.Layout != Layout.Boolean || right.Layout != Layout.Boolean)
        {
            return null;
        }

        return isOr ? Map<Or>(left, right, Layout.Boolean, batch) : Map<And>(left, right, Layout.Boolean, batch);
    }

    public static ColumnVector? Not(ColumnVector flags, ColumnBatch batch) =>
        flags.Layout == Layout.Boolean ? Map<Strict<Negation>>(flags, flags, Layout.Boolean, batch) : null;

    /// <summary>Turns null into false.</summary>
    public static ColumnVector IsTrue(ColumnVector flags, ColumnBatch batch) =>
        Map<LowestBit>(flags, flags, Layout.Boolean, batch);

    public static ColumnVector IsNull(ColumnVector values, ColumnBatch batch) =>
        Map<NullTest>(values, values, Layout.Boolean, batch);

    /// <summary>Takes the first value where a condition is true, and otherwise the second.</summary>
    /// <param name="otherwise">
    /// Must have the same layout and dictionary as <paramref name="then"/>, or contain only nulls.
    /// </param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ColumnVector Choose(
        ColumnVector condition, ColumnVector then, ColumnVector otherwise, ColumnBatch batch)
    {
        var codes = batch.Rent();
        var result = AsLanes(codes, batch);
        var flags = AsLanes(condition.Codes, batch);
        var first = AsLanes(then.Codes, batch);
        var second = AsLanes(otherwise.Codes, batch);
        for (var i = 0; i < result.Length; i++)
        {
            result[i] = Vector.ConditionalSelect(Vector.Equals(flags[i], Lanes.One), first[i], second[i]);
        }

        return then with { Codes = codes };
    }

    /// <summary>Copies the values at the given row indexes to the start of <paramref name="target"/>.</summary>
    /// <param name="rows">
    /// A negative index yields null. The indexes must be ascending if source and target are the same array.
    /// </param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Gather(long[] source, ReadOnlySpan<long> rows, long[] target)
    {
        for (var i = 0; i < rows.Length; i++)
        {
            target[i] = rows[i] < 0 ? Layout.Null : source[(int)rows[i]];
        }
    }

    /// <returns>The smallest and largest non-null codes. Min is greater than Max if all codes are null.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static (long Min, long Max) FindRange(ReadOnlySpan<long> codes)
    {
        // The minimum is taken over code - 1: null, which is long.MinValue, then wraps around to the largest number.
        var lows = new Lanes(long.MaxValue);
        var highs = Nulls;
        var fullVectors = MemoryMarshal.Cast<long, Lanes>(codes);
        foreach (var lanes in fullVectors)
        {
            lows = Vector.Min(lows, lanes - Lanes.One);
            highs = Vector.Max(highs, lanes);
        }

        var low = long.MaxValue;
        var high = Layout.Null;
        for (var lane = 0; lane < Lanes.Count; lane++)
        {
            low = Math.Min(low, lows[lane]);
            high = Math.Max(high, highs[lane]);
        }

        foreach (var code in codes[(fullVectors.Length * Lanes.Count)..])
        {
            low = Math.Min(low, code - 1);
            high = Math.Max(high, code);
        }

        return (low == long.MaxValue ? low : low + 1, high);
    }

    private static long FindMaxMagnitude(ColumnVector values, ColumnBatch batch)
    {
        var (min, max) = FindRange(values.Codes.AsSpan(0, batch.Count));
        return min <= max ? Math.Max(-min, max) : 0;
    }

    /// <summary>
    /// Converts two columns to the same scale, so that their codes are comparable; null if that is impossible.
    /// </summary>
    private static (ColumnVector, ColumnVector)? AlignLayouts(ColumnVector left, ColumnVector right, ColumnBatch batch)
    {
        if (!left.Layout.IsExact || !right.Layout.IsExact)
        {
            var areComparable = left.Layout == right.Layout && left.Layout.Kind != ValueKind.Object;
            return areComparable ? (left, right) : null;
        }

        var scale = Math.Max(left.Layout.Scale, right.Layout.Scale);
        if (Rescale(left, scale, batch) is not { } first || Rescale(right, scale, batch) is not { } second)
        {
            return null;
        }

        return (first, second);
    }

    private static ColumnVector? Rescale(ColumnVector values, int scale, ColumnBatch batch)
    {
        var factor = Layout.PowersOfTen[scale - values.Layout.Scale];
        if (factor == 1)
        {
            return values;
        }

        if (FindMaxMagnitude(values, batch) > long.MaxValue / factor)
        {
            return null;
        }

        return Map<Strict<Product>>(
            values, batch.CreateConstant(factor, default), new Layout(ValueKind.Decimal, scale), batch);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ColumnVector? Divide(
        char sign, ColumnVector left, ColumnVector right, Layout layout, ColumnBatch batch)
    {
        if (right.Codes.AsSpan(0, batch.Count).Contains(0))
        {
            return null;
        }

        var codes = batch.Rent();
        for (var row = 0; row < batch.Count; row++)
        {
            var x = left.Codes[row];
            var y = right.Codes[row];
            if (x == Layout.Null || y == Layout.Null)
            {
                codes[row] = Layout.Null;
            }
            else
            {
                codes[row] = sign == '/' ? x / y : x % y;
            }
        }

        return new ColumnVector(layout, codes);
    }

    /// <summary>Views the codes as SIMD vectors, rounding up into the buffer's padding.</summary>
    private static Span<Lanes> AsLanes(long[] codes, ColumnBatch batch) =>
        MemoryMarshal.Cast<long, Lanes>(codes.AsSpan(0, batch.Count + Lanes.Count - 1));

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ColumnVector Map<TOperation>(ColumnVector left, ColumnVector right, Layout layout, ColumnBatch batch)
        where TOperation : struct, IOperation
    {
        var codes = batch.Rent();
        var result = AsLanes(codes, batch);
        var first = AsLanes(left.Codes, batch);
        var second = AsLanes(right.Codes, batch);
        for (var i = 0; i < result.Length; i++)
        {
            result[i] = TOperation.Apply(first[i], second[i]);
        }

        return new ColumnVector(layout, codes);
    }

    /// <summary>Gives null if an operand is null.</summary>
    private readonly struct Strict<TOperation> : IOperation
        where TOperation : struct, IOperation
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Lanes Apply(Lanes left, Lanes right) =>
            Vector.ConditionalSelect(
                Vector.Equals(left, Nulls) | Vector.Equals(right, Nulls), Nulls, TOperation.Apply(left, right));
    }

    private readonly struct Sum : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => left + right;
    }

    private readonly struct Difference : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => left - right;
    }

    private readonly struct Product : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => left * right;
    }

    private readonly struct AsDouble : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => Vector.AsVectorInt64(Vector.ConvertToDouble(left));
    }

    private readonly struct Equal : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => Vector.Equals(left, right) & Lanes.One;
    }

    private readonly struct Less : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => Vector.LessThan(left, right) & Lanes.One;
    }

    private readonly struct LessDouble : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) =>
            Vector.LessThan(Vector.AsVectorDouble(left), Vector.AsVectorDouble(right)) & Lanes.One;
    }

    private readonly struct Negation : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => left ^ Lanes.One;
    }

    private readonly struct LowestBit : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => left & Lanes.One;
    }

    private readonly struct NullTest : IOperation
    {
        public static Lanes Apply(Lanes left, Lanes right) => Vector.Equals(left, Nulls) & Lanes.One;
    }

    /// <summary>
    /// False if either operand is false. Otherwise the minimum of the operands, because the code for null is less than
    /// the code for true.
    /// </summary>
    private readonly struct And : IOperation
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Lanes Apply(Lanes left, Lanes right) =>
            Vector.AndNot(Vector.Min(left, right), Vector.Equals(left, Lanes.Zero) | Vector.Equals(right, Lanes.Zero));
    }

    /// <summary>
    /// True if either operand is true. Otherwise the minimum of the operands, because the code for null is less than
    /// the code for false.
    /// </summary>
    private readonly struct Or : IOperation
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static Lanes Apply(Lanes left, Lanes right) =>
            Vector.ConditionalSelect(
                Vector.Equals((left | right) & Lanes.One, Lanes.One), Lanes.One, Vector.Min(left, right));
    }
}
