namespace Milena.Sql.Functions;

/// <summary>Arithmetic aggregate functions.</summary>
internal static class NumberAggregates
{
    public static Aggregate Count()
    {
        return new Aggregate(
            SqlType.Bigint,
            SqlType.Bigint,
            Initial: 0L,
            Add: (state, row) => UpdateCount(state, row, sign: 1),
            Remove: (state, row) => UpdateCount(state, row, sign: -1),
            Finish: state => state,
            Merge: (left, right) => (long)left! + (long)right!);

        static object? UpdateCount(object? state, object?[] row, int sign) =>
            row is [null] ? state : (long)state! + sign;
    }

    /// <summary>SUM. Integers wrap around on overflow, which is reported. A decimal overflow fails the query.</summary>
    public static Aggregate Sum(SqlType type)
    {
        return new Aggregate(
            type,
            type,
            Initial: GetZero(type),
            Add: (state, row) => UpdateSum(state, row[0], 1),
            Remove: (state, row) => UpdateSum(state, row[0], -1),
            Finish: state => state,
            Merge: (left, right) => AddSigned(left!, right!, 1, type));

        object? UpdateSum(object? sum, object? value, int sign) =>
            value is null ? sum : AddSigned(sum!, value, sign, type);
    }

    public static Aggregate SumOfLists(ArrayType type)
    {
        return new Aggregate(
            type.Item,
            type.Item,
            Initial: GetZero(type.Item),
            Add: (state, row) => UpdateSum(state, row[0], 1),
            Remove: (state, row) => UpdateSum(state, row[0], -1),
            Finish: state => state,
            Merge: (left, right) => AddSigned(left!, right!, 1, type.Item));

        object? UpdateSum(object? sum, object? items, int sign)
        {
            if (items is null)
            {
                return sum;
            }

            foreach (var item in CollectionFunctions.AsList(items).OfType<object>())
            {
                sum = AddSigned(sum!, item, sign, type.Item);
            }

            return sum;
        }
    }

    public static Aggregate Average(SqlType type)
    {
        // Sum integers as BIGINT, so that the sum stays exact.
        var sumType = type == SqlType.Integer || type == SqlType.Bigint ? SqlType.Bigint : SqlType.Double;
        var convert = Casts.Find(type, sumType)!;
        return new Aggregate(
            State: new StructType([("SUM", sumType), ("COUNT", SqlType.Bigint)]),
            Result: SqlType.Double,
            Initial: new[] { GetZero(sumType), 0L },
            Add: (state, row) => UpdateState(state, row[0], 1),
            Remove: (state, row) => UpdateState(state, row[0], -1),
            Finish: state => GetCount(state) == 0 ? 0.0 : Decimals.ToDouble(GetSum(state)) / GetCount(state),
            Merge: (left, right) =>
                new[] { AddSigned(GetSum(left), GetSum(right), 1, sumType), GetCount(left) + GetCount(right) });

        object? UpdateState(object? state, object? value, int sign)
        {
            if (value is null)
            {
                return state;
            }

            return new[] { AddSigned(GetSum(state), convert(value)!, sign, sumType), GetCount(state) + sign };
        }

        static object GetSum(object? state) => GetField(state, 0);

        static long GetCount(object? state) => (long)GetField(state, 1);
    }

    /// <summary>
    /// Updates the sum of squared deviations from the mean with each row. Unlike a plain sum of squares, this stays
    /// accurate for large numbers.
    /// </summary>
    /// <param name="finish">Computes the result from the variance.</param>
    public static Aggregate Deviation(Func<double, double> finish)
    {
        return new Aggregate(
            State: new StructType([("SUM", SqlType.Double), ("COUNT", SqlType.Bigint), ("M2", SqlType.Double)]),
            Result: SqlType.Double,
            Initial: new object[] { 0.0, 0L, 0.0 },
            Add: AddToDeviation,
            Remove: RemoveFromDeviation,
            Finish: ComputeResult,
            Merge: MergeDeviations);

        object ComputeResult(object? state)
        {
            var (_, count, m2) = ReadDeviationState(state);
            return count < 2 ? 0.0 : finish(m2 / (count - 1));
        }
    }

    public static Aggregate Correlation()
    {
        var stateType = new StructType(
        [
            ("X_SUM", SqlType.Double),
            ("Y_SUM", SqlType.Double),
            ("X_SQUARED_SUM", SqlType.Double),
            ("Y_SQUARED_SUM", SqlType.Double),
            ("XY_SUM", SqlType.Double),
            ("COUNT", SqlType.Bigint),
        ]);
        return new Aggregate(
            stateType,
            Result: SqlType.Double,
            Initial: new object[] { 0.0, 0.0, 0.0, 0.0, 0.0, 0L },
            Add: (state, row) => UpdateCorrelation(state, row, 1),
            Remove: (state, row) => UpdateCorrelation(state, row, -1),
            Finish: state => ComputeCorrelation(state),
            Merge: (left, right) => ((object?[])left!).Zip((object?[])right!, AddFields).ToArray());

        static object? AddFields(object? left, object? right)
        {
            if (left is long count)
            {
                return count + (long)right!;
            }

            return (double)left! + (double)right!;
        }
    }

    private static object? UpdateCorrelation(object? state, object?[] row, int sign)
    {
        if (row[0] is null || row[1] is null)
        {
            return state;
        }

        var x = Decimals.ToDouble(row[0]!);
        var y = Decimals.ToDouble(row[1]!);
        double[] terms = [x, y, x * x, y * y, x * y];
        var updated = new object?[terms.Length + 1];
        for (var i = 0; i < terms.Length; i++)
        {
            updated[i] = (double)GetField(state, i) + (sign * terms[i]);
        }

        var count = (long)GetField(state, terms.Length);
        updated[^1] = count + sign;
        return updated;
    }

    private static double ComputeCorrelation(object? state)
    {
        var xSum = (double)GetField(state, 0);
        var ySum = (double)GetField(state, 1);
        var xSquaredSum = (double)GetField(state, 2);
        var ySquaredSum = (double)GetField(state, 3);
        var xySum = (double)GetField(state, 4);
        var count = (long)GetField(state, 5);

        // All three are scaled by the square of the count, which cancels out.
        var covariance = (count * xySum) - (xSum * ySum);
        var xVariance = (count * xSquaredSum) - (xSum * xSum);
        var yVariance = (count * ySquaredSum) - (ySum * ySum);
        return covariance / Math.Sqrt(xVariance * yVariance);
    }

    /// <returns>M2 is the sum of squared deviations from the mean.</returns>
    private static (double Sum, long Count, double M2) ReadDeviationState(object? state) =>
        ((double)GetField(state, 0), (long)GetField(state, 1), (double)GetField(state, 2));

    private static object? AddToDeviation(object? state, object?[] row)
    {
        if (row[0] is null)
        {
            return state;
        }

        var value = Decimals.ToDouble(row[0]!);
        var (sum, count, m2) = ReadDeviationState(state);
        var increase = count > 0 ? ComputeM2Increase(sum, count, value) : 0;
        return new object[] { sum + value, count + 1, m2 + increase };
    }

    private static object? RemoveFromDeviation(object? state, object?[] row)
    {
        if (row[0] is null)
        {
            return state;
        }

        var value = Decimals.ToDouble(row[0]!);
        var (sum, count, m2) = ReadDeviationState(state);
        var remainingSum = sum - value;
        var remainingCount = count - 1;
        var remainingM2 = remainingCount > 1 ? m2 - ComputeM2Increase(remainingSum, remainingCount, value) : 0.0;
        return new object[] { remainingSum, remainingCount, remainingM2 };
    }

    /// <summary>How much M2 grows when a value is added to a sample with this sum and count.</summary>
    private static double ComputeM2Increase(double sum, long count, double value)
    {
        var newCount = count + 1;
        return Math.Pow((value * newCount) - (sum + value), 2) / ((double)newCount * count);
    }

    /// <summary>
    /// Merges two states. The combined sum of squared deviations also includes a term for the difference of the two
    /// means.
    /// </summary>
    private static object MergeDeviations(object? left, object? right)
    {
        var (leftSum, leftCount, leftM2) = ReadDeviationState(left);
        var (rightSum, rightCount, rightM2) = ReadDeviationState(right);
        var count = leftCount + rightCount;
        var isEitherEmpty = leftCount == 0 || rightCount == 0;
        var meanDifference = isEitherEmpty ? 0 : (leftSum / leftCount) - (rightSum / rightCount);
        var meanTerm = meanDifference is 0 ? 0 : meanDifference * meanDifference * leftCount * rightCount / count;
        return new object[] { leftSum + rightSum, count, leftM2 + rightM2 + meanTerm };
    }

    private static object GetField(object? state, int index) => ((object?[])state!)[index]!;

    private static object GetZero(SqlType type) => type switch
    {
        DecimalType decimalType => Decimals.Fit(0, decimalType),
        _ when type == SqlType.Double => 0.0,
        _ when type == SqlType.Bigint => 0L,
        _ => (object)0,
    };

    private static object AddSigned(object state, object value, int sign, SqlType type) => state switch
    {
        int sum => WrapToInteger(sum + (sign * (long)(int)value)),
        long sum => WrapToBigint(sign < 0 ? (Int128)sum - (long)value : (Int128)sum + (long)value),
        double sum => sum + (sign * (double)value),
        _ => AddSignedDecimal(state, value, sign, (DecimalType)type),
    };

    private static int WrapToInteger(long exact)
    {
        var wrapped = unchecked((int)exact);
        if (wrapped != exact)
        {
            RowProblems.ReportWrappedSum();
        }

        return wrapped;
    }

    private static long WrapToBigint(Int128 exact)
    {
        var wrapped = unchecked((long)exact);
        if (wrapped != exact)
        {
            RowProblems.ReportWrappedSum();
        }

        return wrapped;
    }

    private static object AddSignedDecimal(object state, object value, int sign, DecimalType type)
    {
        try
        {
            return Decimals.Calculate(sign < 0 ? "-" : "+", state, value, type);
        }
        catch (ArithmeticException e)
        {
            // A BIGINT row count is below 10^20, so twenty more digits are enough for any sum.
            var wider = new DecimalType(type.Precision + 20, type.Scale);
            throw new ArithmeticException($"{e.Message} A sum has the type of its values: CAST them to {wider}.", e);
        }
    }
}
