using System.Numerics;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Postgres.Views;

/// <summary>The sum or average of numerics.</summary>
/// <remarks>
/// The result must have the largest scale among the values currently in the group. Values can be removed, so a separate
/// sum and count are kept for each scale.
/// </remarks>
internal sealed class RunningNumericSum(bool isAverage) : RunningAggregate
{
    private const int ScaleIndex = 0, CountIndex = 1, SumIndex = 2;

    public override void Add(ref AggregateCell cell, object?[] arguments, long count, GroupValues values)
    {
        if (arguments[0] is not { } value)
        {
            return;
        }

        cell.Value ??= new List<object?>();
        var parts = (List<object?>)cell.Value;
        var scale = PgNumbers.ScaleOf(value);
        if (parts.Find(part => (int)((object?[])part!)[ScaleIndex]! == scale) is not object?[] subtotal)
        {
            subtotal = [scale, 0L, 0m];
            parts.Add(subtotal);
        }

        var addend = count == 1 ? value : PgNumbers.Multiply(value, (decimal)count);
        subtotal[SumIndex] = PgNumbers.Add(subtotal[SumIndex]!, addend);
        subtotal[CountIndex] = (long)subtotal[CountIndex]! + count;
        cell.Count += count;
        if (subtotal[CountIndex] is 0L)
        {
            parts.Remove(subtotal);
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        if (cell.Count == 0)
        {
            return null;
        }

        var parts = (List<object?>)cell.Value!;
        var sum = parts.Select(part => ((object?[])part!)[SumIndex]!).Aggregate(PgNumbers.Add);
        return isAverage ? PgNumbers.Divide(sum, cell.Count) : sum;
    }
}

/// <summary>The sum or average of doubles.</summary>
/// <remarks>
/// If rows can be removed, the sum is kept exactly. With plain doubles, adding and then removing a large value would
/// leave a rounding error in the sum.
/// </remarks>
internal sealed class RunningFloatSum(bool isAverage, bool isAppendOnly) : RunningAggregate
{
    private const int FractionBits = 52, ExponentBias = 1075;

    // The exact state is an array. The sum of the finite values is significand × 2^exponent.
    //   0     significand, as the bytes of a BigInteger
    //   1     exponent
    //   2..4  counts of NaN, +Infinity and -Infinity
    private const int SignificandIndex = 0, ExponentIndex = 1, NonFiniteCountsIndex = 2;

    private static readonly double[] NonFiniteValues = [double.NaN, double.PositiveInfinity, double.NegativeInfinity];

    public override bool DependsOnOrder => isAppendOnly;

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

        cell.Value ??= new object?[] { Array.Empty<byte>(), 0, 0L, 0L, 0L };
        var state = (object?[])cell.Value;
        var kind = Array.IndexOf(NonFiniteValues, value);
        if (kind >= 0)
        {
            state[NonFiniteCountsIndex + kind] = (long)state[NonFiniteCountsIndex + kind]! + count;
        }
        else if (value != 0)
        {
            AddExactly(state, value, count);
        }
    }

    public override object? Result(in AggregateCell cell, GroupValues? values)
    {
        if (cell.Count == 0)
        {
            return null;
        }

        var sum = cell.Value as double? ?? RoundToDouble((object?[])cell.Value!);
        return isAverage ? sum / cell.Count : sum;
    }

    private static void AddExactly(object?[] state, double value, long count)
    {
        var bits = BitConverter.DoubleToInt64Bits(Math.Abs(value));
        var biasedExponent = (int)(bits >> FractionBits);
        var significand = bits & ((1L << FractionBits) - 1);
        if (biasedExponent != 0)
        {
            // Every double but a subnormal one has an implicit leading 1.
            significand |= 1L << FractionBits;
        }

        var exponent = Math.Max(biasedExponent, 1) - ExponentBias;
        var sumExponent = (int)state[ExponentIndex]!;
        var commonExponent = Math.Min(exponent, sumExponent);
        var sum = new BigInteger((byte[])state[SignificandIndex]!) << (sumExponent - commonExponent);
        var addend = ((BigInteger)significand * Math.Sign(value) * count) << (exponent - commonExponent);
        state[SignificandIndex] = (sum + addend).ToByteArray();
        state[ExponentIndex] = commonExponent;
    }

    private static double RoundToDouble(object?[] state)
    {
        const int KeptBits = 62;
        var sum = new BigInteger((byte[])state[SignificandIndex]!);
        var magnitude = BigInteger.Abs(sum);
        var droppedBits = (int)Math.Max(0, magnitude.GetBitLength() - KeptBits);
        var leadingBits = (long)(magnitude >> droppedBits);
        if (droppedBits > 0 && BigInteger.TrailingZeroCount(magnitude) < droppedBits)
        {
            // Set a sticky bit to record that nonzero bits were dropped, so that the conversion to double rounds
            // correctly.
            leadingBits |= 1;
        }

        var finite = Math.ScaleB(sum.Sign * (double)leadingBits, (int)state[ExponentIndex]! + droppedBits);
        return NonFiniteValues.Where((_, kind) => state[NonFiniteCountsIndex + kind] is not 0L)
            .Aggregate(finite, (total, value) => total + value);
    }
}
