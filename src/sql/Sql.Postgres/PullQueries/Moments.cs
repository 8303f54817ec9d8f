using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>The sums from which variances and regressions of doubles follow. The arguments are y, and for pairs also x.</summary>
/// <remarks>Deviations from the running mean are added up (Youngs and Cramer), because sums of squares lose the digits that matter.</remarks>
/// <param name="finish">Is called only if there is a row without nulls.</param>
internal sealed class Moments(Func<Moments, double?> finish) : Accumulator
{
    public double Count { get; private set; }

    public double X { get; private set; }

    public double Y { get; private set; }

    public double Xx { get; private set; }

    public double Yy { get; private set; }

    public double Xy { get; private set; }

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is not double y || arguments[^1] is not double x)
        {
            return;
        }

        Count = Count + 1;
        X = X + x;
        Y = Y + y;

        // For the first row the deviations are 0, or NaN if a value is not finite.
        var dx = (x * Count) - X;
        var dy = (y * Count) - Y;
        var scale = Count > 1 ? 1 / (Count * (Count - 1)) : 0;
        Xx = Xx + (dx * dx * scale);
        Yy = Yy + (dy * dy * scale);
        Xy = Xy + (dx * dy * scale);
    }

    public override void Merge(Accumulator later)
    {
        var other = (Moments)later;
        if (Count > 0 && other.Count > 0)
        {
            var dx = (X / Count) - (other.X / other.Count);
            var dy = (Y / Count) - (other.Y / other.Count);
            var weight = Count * other.Count / (Count + other.Count);
            Xx = Xx + (weight * dx * dx);
            Yy = Yy + (weight * dy * dy);
            Xy = Xy + (weight * dx * dy);
        }

        Count = Count + other.Count;
        X = X + other.X;
        Y = Y + other.Y;
        Xx = Xx + other.Xx;
        Yy = Yy + other.Yy;
        Xy = Xy + other.Xy;
    }

    public override object? Result() => Count == 0 ? null : finish(this);
}

/// <summary>The variance or standard deviation of exact numbers, with as many digits as a quotient has.</summary>
internal sealed class ExactVariance(bool isSample, bool isRoot) : Accumulator
{
    private long _count;
    private object _sum = 0m;
    private object _squares = 0m;

    public override bool IsAssociative => true;

    public override void Add(object?[] arguments, Run.Holding held)
    {
        if (arguments[0] is { } value)
        {
            Add(1, value, PgNumbers.Multiply(value, value));
        }
    }

    public override void Merge(Accumulator later) => Add(((ExactVariance)later)._count, ((ExactVariance)later)._sum, ((ExactVariance)later)._squares);

    public override object? Result()
    {
        if (_count <= (isSample ? 1 : 0))
        {
            return null;
        }

        var spread = PgNumbers.Subtract(PgNumbers.Multiply(_count, _squares), PgNumbers.Multiply(_sum, _sum));
        if (Decimals.Compare(spread, 0m) <= 0)
        {
            return 0m;
        }

        var variance = PgNumbers.Divide(spread, PgNumbers.Multiply(_count, isSample ? _count - 1 : _count));
        var (unscaled, scale) = Decimals.PartsOf(variance);

        // Compute one extra digit, and round by it.
        return isRoot ? Decimals.Of((PgPowers.IntegerSqrt(unscaled * Decimals.Power(scale + 2)) + 5) / 10, scale) : variance;
    }

    private void Add(long count, object sum, object squares) =>
        (_count, _sum, _squares) = (_count + count, PgNumbers.Add(_sum, sum), PgNumbers.Add(_squares, squares));
}
