namespace Milena.Sql.Functions;

/// <summary>Arithmetic aggregate functions.</summary>
internal static class NumberAggregates
{
    public static Aggregate Count() => new(
        SqlType.Bigint, SqlType.Bigint, 0L, (state, row) => row is [null] ? state : (long)state! + 1,
        (state, row) => row is [null] ? state : (long)state! - 1, state => state, (left, right) => (long)left! + (long)right!);

    /// <summary>SUM. Integers wrap around on overflow. A decimal overflow fails the query.</summary>
    public static Aggregate Sum(SqlType type) => new(
        type, type, Zero(type), (state, row) => row[0] is null ? state : Plus(state!, row[0]!, 1, type),
        (state, row) => row[0] is null ? state : Plus(state!, row[0]!, -1, type), state => state, (left, right) => Plus(left!, right!, 1, type));

    public static Aggregate SumOfLists(ArrayType type)
    {
        Func<object?, object?[], object?> Change(int sign) => (state, row) => row[0] is null
            ? state
            : CollectionFunctions.Items(row[0]).OfType<object>().Aggregate(state!, (sum, item) => Plus(sum, item, sign, type.Item));
        return new Aggregate(
            type.Item, type.Item, Zero(type.Item), Change(1), Change(-1), state => state, (left, right) => Plus(left!, right!, 1, type.Item));
    }

    public static Aggregate Average(SqlType type)
    {
        // Sum integers as BIGINT, so that the sum stays exact.
        var sum = type == SqlType.Integer || type == SqlType.Bigint ? SqlType.Bigint : SqlType.Double;
        var convert = Casts.Find(type, sum)!;
        Func<object?, object?[], object?> Change(int sign) =>
            (state, row) => row[0] is null ? state : new[] { Plus(Field(state, 0), convert(row[0]!)!, sign, sum), (long)Field(state, 1) + sign };
        return new Aggregate(
            new StructType([("SUM", sum), ("COUNT", SqlType.Bigint)]),
            SqlType.Double,
            new[] { Zero(sum), 0L },
            Change(1),
            Change(-1),
            state => Field(state, 1) is 0L ? 0.0 : Decimals.ToDouble(Field(state, 0)) / (long)Field(state, 1),
            (left, right) => new[] { Plus(Field(left, 0), Field(right, 0), 1, sum), (long)Field(left, 1) + (long)Field(right, 1) });
    }

    /// <summary>
    /// Updates the sum of squared deviations from the mean with each row. Unlike a plain sum of squares, this stays accurate for large numbers.
    /// </summary>
    /// <param name="finish">Computes the result from the variance.</param>
    public static Aggregate Deviation(Func<double, double> finish)
    {
        static double Distance(object? state, double value, long count) => Math.Pow((value * count) - ((double)Field(state, 0) + value), 2);
        return new Aggregate(
            new StructType([("SUM", SqlType.Double), ("COUNT", SqlType.Bigint), ("M2", SqlType.Double)]),
            SqlType.Double,
            new object[] { 0.0, 0L, 0.0 },
            (state, row) =>
            {
                if (row[0] is null)
                {
                    return state;
                }

                var value = Decimals.ToDouble(row[0]!);
                var count = (long)Field(state, 1) + 1;
                return new object[]
                {
                    (double)Field(state, 0) + value,
                    count,
                    (double)Field(state, 2) + (count > 1 ? Distance(state, value, count) / ((double)count * (count - 1)) : 0)
                };
            },
            (state, row) =>
            {
                if (row[0] is null)
                {
                    return state;
                }

                var value = Decimals.ToDouble(row[0]!);
                var count = (long)Field(state, 1) - 1;
                var without = new object[] { (double)Field(state, 0) - value, count, 0.0 };
                without[2] = count > 1 ? (double)Field(state, 2) - (Distance(without, value, count + 1) / ((double)count * (count + 1))) : 0.0;
                return without;
            },
            state => (long)Field(state, 1) < 2 ? 0.0 : finish((double)Field(state, 2) / ((long)Field(state, 1) - 1)),
            MergeDeviations);
    }

    public static Aggregate Correlation()
    {
        Func<object?, object?[], object?> Change(int sign) => (state, row) =>
        {
            if (row[0] is null || row[1] is null)
            {
                return state;
            }

            var x = Decimals.ToDouble(row[0]!);
            var y = Decimals.ToDouble(row[1]!);
            var sums = new[] { x, y, x * x, y * y, x * y }.Select((number, index) => (object?)((double)Field(state, index) + (sign * number)));
            return (object?[])[.. sums, (long)Field(state, 5) + sign];
        };
        return new Aggregate(
            new StructType(
                [
                    ("X_SUM", SqlType.Double),
                    ("Y_SUM", SqlType.Double),
                    ("X_SQUARED_SUM", SqlType.Double),
                    ("Y_SQUARED_SUM", SqlType.Double),
                    ("XY_SUM", SqlType.Double),
                    ("COUNT", SqlType.Bigint)
                ]),
            SqlType.Double,
            new object[] { 0.0, 0.0, 0.0, 0.0, 0.0, 0L },
            Change(1),
            Change(-1),
            state =>
            {
                var x = (double)Field(state, 0);
                var y = (double)Field(state, 1);
                var count = (long)Field(state, 5);
                return ((count * (double)Field(state, 4)) - (x * y))
                    / Math.Sqrt(((count * (double)Field(state, 2)) - (x * x)) * ((count * (double)Field(state, 3)) - (y * y)));
            },
            (first, second) => ((object?[])first!)
                .Zip((object?[])second!, (left, right) => left is long count ? count + (long)right! : (object?)((double)left! + (double)right!))
                .ToArray());
    }

    /// <summary>Merges two states. The combined sum of squared deviations also includes a term for the difference of the two means.</summary>
    private static object MergeDeviations(object? left, object? right)
    {
        var first = (long)Field(left, 1);
        var second = (long)Field(right, 1);
        var distance = first == 0 || second == 0 ? 0 : ((double)Field(left, 0) / first) - ((double)Field(right, 0) / second);
        return new object[]
        {
            (double)Field(left, 0) + (double)Field(right, 0),
            first + second,
            (double)Field(left, 2) + (double)Field(right, 2) + (distance is 0 ? 0 : distance * distance * first * second / (first + second)),
        };
    }

    private static object Field(object? state, int index) => ((object?[])state!)[index]!;

    private static object Zero(SqlType type) =>
        type is DecimalType digits ? Decimals.Fit(0, digits) : type == SqlType.Double ? 0.0 : type == SqlType.Bigint ? 0L : (object)0;

    private static object Plus(object state, object value, int sign, SqlType type) => state switch
    {
        int sum => unchecked(sum + (sign * (int)value)),
        long sum => unchecked(sum + (sign * (long)value)),
        double sum => sum + (sign * (double)value),
        _ => PlusDecimal(state, value, sign, (DecimalType)type),
    };

    private static object PlusDecimal(object state, object value, int sign, DecimalType type)
    {
        try
        {
            return Decimals.Calculate(sign < 0 ? "-" : "+", state, value, type);
        }
        catch (ArithmeticException e)
        {
            // Twenty more digits hold the sum of as many values as a BIGINT counts.
            var wider = new DecimalType(type.Precision + 20, type.Scale);
            throw new ArithmeticException($"{e.Message} A sum has the type of its values: CAST them to {wider}.", e);
        }
    }
}
