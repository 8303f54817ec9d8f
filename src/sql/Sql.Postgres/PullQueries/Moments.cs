using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// Accumulates the sums needed for variances and regressions of doubles. Two-argument functions pass (y, x); a single
/// argument is used as both y and x.
/// </summary>
/// <remarks>
/// Uses the Youngs-Cramer algorithm, which sums squared deviations from the running mean. Plain sums of squares would
/// lose significant digits.
/// </remarks>
/// <param name="finish">
/// Computes the result from the sums. It is called only if at least one row had non-null arguments.
/// </param>
internal sealed class Moments(Func<Moments, double?> finish) : Accumulator
{
    public double Count { get; private set; }

    /// <summary>The sum of x.</summary>
    public double X { get; private set; }

    /// <summary>The sum of y.</summary>
    public double Y { get; private set; }

    /// <summary>The sum of the squared deviations of x from its mean.</summary>
    public double Xx { get; private set; }

    /// <summary>The sum of the squared deviations of y from its mean.</summary>
    public double Yy { get; private set; }

    /// <summary>The sum of the products of both deviations.</summary>
    public double Xy { get; private set; }

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is not double y || arguments[^1] is not double x)
        {
            return;
        }

        Count++;
        X += x;
        Y += y;

        // For the first row the deviations are 0, or NaN if a value is not finite.
        var dx = (x * Count) - X;
        var dy = (y * Count) - Y;
        var scale = Count > 1 ? 1 / (Count * (Count - 1)) : 0;
        Xx += dx * dx * scale;
        Yy += dy * dy * scale;
        Xy += dx * dy * scale;
    }

    public override void Merge(Accumulator later)
    {
        var other = (Moments)later;
        if (Count > 0 && other.Count > 0)
        {
            var dx = (X / Count) - (other.X / other.Count);
            var dy = (Y / Count) - (other.Y / other.Count);
            var weight = Count * other.Count / (Count + other.Count);
            Xx += weight * dx * dx;
            Yy += weight * dy * dy;
            Xy += weight * dx * dy;
        }

        Count += other.Count;
        X += other.X;
        Y += other.Y;
        Xx += other.Xx;
        Yy += other.Yy;
        Xy += other.Xy;
    }

    public override object? Result() => Count == 0 ? null : finish(this);
}

/// <summary>
/// Computes the variance or standard deviation of integers or numerics. The result has the scale of a numeric division.
/// </summary>
/// <param name="isRoot">True for the standard deviation, false for the variance.</param>
internal sealed class ExactVariance(bool isSample, bool isRoot) : Accumulator
{
    private long _count;
    private object _sum = 0m;
    private object _sumOfSquares = 0m;

    public override bool IsAssociative => true;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is { } value)
        {
            Add(1, value, PgNumbers.Multiply(value, value));
        }
    }

    public override void Merge(Accumulator later)
    {
        var other = (ExactVariance)later;
        Add(other._count, other._sum, other._sumOfSquares);
    }

    public override object? Result()
    {
        var degreesOfFreedom = isSample ? _count - 1 : _count;
        if (degreesOfFreedom <= 0)
        {
            return null;
        }

        var numerator = PgNumbers.Subtract(PgNumbers.Multiply(_count, _sumOfSquares), PgNumbers.Multiply(_sum, _sum));
        if (Decimals.Compare(numerator, 0m) <= 0)
        {
            return 0m;
        }

        var variance = PgNumbers.Divide(numerator, PgNumbers.Multiply(_count, degreesOfFreedom));
        if (!isRoot)
        {
            return variance;
        }

        // Compute the square root with one extra digit, then round half up.
        var (unscaled, scale) = Decimals.Decompose(variance);
        var root = PgPowers.IntegerSqrt(unscaled * Decimals.PowerOfTen(scale + 2));
        return Decimals.Of((root + 5) / 10, scale);
    }

    private void Add(long count, object sum, object squares)
    {
        // An overflow in either addition leaves the state unchanged.
        var newSum = PgNumbers.Add(_sum, sum);
        _sumOfSquares = PgNumbers.Add(_sumOfSquares, squares);
        _sum = newSum;
        _count += count;
    }
}
