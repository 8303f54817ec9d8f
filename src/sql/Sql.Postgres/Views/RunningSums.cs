using System.Numerics;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Postgres.Views;

/// <summary>The sum or average of numerics.</summary>
/// <remarks>A sum has the largest scale of its current values, so there is a sum and a count for each scale.</remarks>
internal sealed class RunningNumericSum(bool isAverage) : RunningAggregate
{
    private const int Scale = 0, Count = 1, Sum = 2;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments[0] is not { } value)
        {
            return;
        }

        var parts = (List<object?>)(cell.Value ??= new List<object?>());
        var scale = PgNumbers.ScaleOf(value);
        if (parts.Find(part => (int)((object?[])part!)[Scale]! == scale) is not object?[] same)
        {
            parts.Add(same = [scale, 0L, 0m]);
        }

        same[Sum] = PgNumbers.Add(same[Sum]!, count == 1 ? value : PgNumbers.Multiply(value, (decimal)count));
        same[Count] = (long)same[Count]! + count;
        cell.Count += count;
        if (same[Count] is 0L)
        {
            parts.Remove(same);
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        var sum = cell.Count == 0 ? null : ((List<object?>)cell.Value!).Select(part => ((object?[])part!)[Sum]!).Aggregate(PgNumbers.Add);
        return isAverage && sum is not null ? PgNumbers.Divide(sum, cell.Count) : sum;
    }
}

/// <summary>The sum or average of doubles.</summary>
/// <remarks>If rows can be removed, the sum is exact: otherwise a large value would leave its rounding behind.</remarks>
internal sealed class RunningFloatSum(bool isAverage, bool isAppendOnly) : RunningAggregate
{
    private const int FractionBits = 52, ExponentBias = 1075;

    /// <summary>The exact state: the sum is the first times two to the power of the second.</summary>
    /// <remarks>Three counts of values that are not finite follow.</remarks>
    private const int Digits = 0, Exponent = 1, NotFinite = 2;

    private static readonly double[] Special = [double.NaN, double.PositiveInfinity, double.NegativeInfinity];

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments[0] is not double value)
        {
            return;
        }

        cell.Count += count;
        if (isAppendOnly)
        {
            cell.Value = (cell.Value as double? ?? double.NegativeZero) + (value * count);
            return;
        }

        var state = (object?[])(cell.Value ??= new object?[] { Array.Empty<byte>(), 0, 0L, 0L, 0L });
        if (Array.IndexOf(Special, value) is >= 0 and var kind)
        {
            state[NotFinite + kind] = (long)state[NotFinite + kind]! + count;
        }
        else if (value != 0)
        {
            var bits = BitConverter.DoubleToInt64Bits(Math.Abs(value));
            var biased = (int)(bits >> FractionBits);
            var digits = (bits & ((1L << FractionBits) - 1)) | (biased == 0 ? 0 : 1L << FractionBits);
            var exponent = Math.Max(biased, 1) - ExponentBias;
            var known = (int)state[Exponent]!;
            var lowest = Math.Min(exponent, known);
            var sum = (new BigInteger((byte[])state[Digits]!) << (known - lowest))
                + (((BigInteger)digits * Math.Sign(value) * count) << (exponent - lowest));
            (state[Digits], state[Exponent]) = (sum.ToByteArray(), lowest);
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values) =>
        cell.Count == 0 ? null : (cell.Value as double? ?? Rounded((object?[])cell.Value!)) / (isAverage ? cell.Count : 1);

    private static double Rounded(object?[] state)
    {
        const int KeptBits = 62;
        var sum = new BigInteger((byte[])state[Digits]!);
        var size = BigInteger.Abs(sum);
        var dropped = (int)Math.Max(0, size.GetBitLength() - KeptBits);
        // The lowest kept bit remembers the dropped ones, so that the conversion rounds as if it had them all.
        var kept = (long)(size >> dropped) | (dropped > 0 && BigInteger.TrailingZeroCount(size) < dropped ? 1L : 0);
        var finite = Math.ScaleB(sum.Sign * (double)kept, (int)state[Exponent]! + dropped);
        return Special.Where((_, kind) => state[NotFinite + kind] is not 0L).Aggregate(finite, (total, value) => total + value);
    }
}
