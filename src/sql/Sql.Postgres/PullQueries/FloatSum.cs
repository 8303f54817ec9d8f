using Milena.Sql.Postgres.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// The sum or average of floating-point numbers. Its last digits depend on the order of the additions.
/// </summary>
/// <param name="isSingle">Whether each addition is rounded to a <c>real</c>.</param>
internal sealed class FloatSum(bool isSingle, bool isAverage) : Accumulator
{
    // Negative zero is the identity of floating-point addition. Starting at +0 would turn a sum of -0 into +0.
    private double _sum = double.NegativeZero;
    private long _count;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is double value)
        {
            Add(value, 1);
        }
    }

    public override void Merge(Accumulator later) => Add(((FloatSum)later)._sum, ((FloatSum)later)._count);

    public override object? Result()
    {
        if (_count == 0)
        {
            return null;
        }

        return isAverage ? _sum / _count : _sum;
    }

    private void Add(double value, long count)
    {
        _sum = isSingle ? (float)_sum + (float)value : PgArithmetic.CheckOverflow(_sum + value, _sum, value);
        _count += count;
    }
}
