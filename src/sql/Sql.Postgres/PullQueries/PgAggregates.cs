using System.Numerics;
using System.Text;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>
/// PostgreSQL's aggregate functions, with its result types. All but <c>count</c> give null for no rows.
/// </summary>
internal sealed class PgAggregates
{
    /// <summary>
    /// The factory for each function name. A factory returns null if the function does not accept the arguments.
    /// </summary>
    private static readonly Dictionary<string, Func<PgAggregates, Aggregation?>> Factories = new()
    {
        ["COUNT"] = call => call.CreateCount(),
        ["SUM"] = call => call.CreateSum(),
        ["AVG"] = call => call.CreateAverage(),
        ["MIN"] = call => call.CreateMinOrMax(sign: -1),
        ["MAX"] = call => call.CreateMinOrMax(sign: 1),
        ["ANY_VALUE"] = call => call.CreateFold(call.SingleArgumentType, (item, _) => item),
        ["BOOL_AND"] = call => call.CreateBooleanFold((left, right) => left && right),
        ["EVERY"] = call => call.CreateBooleanFold((left, right) => left && right),
        ["BOOL_OR"] = call => call.CreateBooleanFold((left, right) => left || right),
        ["BIT_AND"] = call => call.CreateBitwiseFold((left, right) => left & right),
        ["BIT_OR"] = call => call.CreateBitwiseFold((left, right) => left | right),
        ["BIT_XOR"] = call => call.CreateBitwiseFold((left, right) => left ^ right),
        ["ARRAY_AGG"] = call => call.CreateArrayAgg(),
        ["STRING_AGG"] = call => call.CreateStringAgg(),
        ["JSON_AGG"] = call => call.CreateJsonAgg(PgTypes.Json),
        ["JSONB_AGG"] = call => call.CreateJsonAgg(PgTypes.Jsonb),
        ["JSON_OBJECT_AGG"] = call => call.CreateJsonObjectAgg(PgTypes.Json),
        ["JSONB_OBJECT_AGG"] = call => call.CreateJsonObjectAgg(PgTypes.Jsonb),
        ["VARIANCE"] = call => call.CreateVarianceOrStddev(isSample: true, isRoot: false),
        ["VAR_SAMP"] = call => call.CreateVarianceOrStddev(isSample: true, isRoot: false),
        ["VAR_POP"] = call => call.CreateVarianceOrStddev(isSample: false, isRoot: false),
        ["STDDEV"] = call => call.CreateVarianceOrStddev(isSample: true, isRoot: true),
        ["STDDEV_SAMP"] = call => call.CreateVarianceOrStddev(isSample: true, isRoot: true),
        ["STDDEV_POP"] = call => call.CreateVarianceOrStddev(isSample: false, isRoot: true),
        ["CORR"] = call => call.CreateBivariateStatistic(ComputeCorrelation),
        ["COVAR_POP"] = call => call.CreateBivariateStatistic(sums => sums.Xy / sums.Count),
        ["COVAR_SAMP"] = call => call.CreateBivariateStatistic(ComputeSampleCovariance),
        ["REGR_SLOPE"] = call => call.CreateBivariateStatistic(ComputeSlope),
        ["REGR_INTERCEPT"] = call => call.CreateBivariateStatistic(ComputeIntercept),
        ["REGR_R2"] = call => call.CreateBivariateStatistic(ComputeRSquared),
        ["PERCENTILE_CONT"] = call => call.CreatePercentile(isContinuous: true),
        ["PERCENTILE_DISC"] = call => call.CreatePercentile(isContinuous: false),
        ["MODE"] = call => call.CreateMode(),
    };

    private readonly Call _call;
    private readonly PgCompiler _compiler;
    private readonly PgContext _context;
    private readonly Compiled[] _arguments;

    private PgAggregates(Call call, PgCompiler compiler, PgContext context)
    {
        _call = call;
        _compiler = compiler;
        _context = context;
        _arguments = [.. call.Arguments.Where(argument => argument is not Star).Select(compiler.Compile)];
    }

    /// <summary>The type of the argument; null unless there is exactly one.</summary>
    private SqlType? SingleArgumentType => _arguments is [var only] ? only.Type ?? SqlType.String : null;

    public static IEnumerable<string> FunctionNames => Factories.Keys;

    public static bool Has(string name) => Factories.ContainsKey(name);

    /// <exception cref="SqlException">The function does not accept these arguments.</exception>
    public static Aggregation CreateAggregation(Call call, PgCompiler compiler, PgContext context)
    {
        var isOrderedSet = call.Name is "PERCENTILE_CONT" or "PERCENTILE_DISC" or "MODE";
        if (call.IsWithinGroup && !isOrderedSet)
        {
            throw CreateNotOrderedSetError(call);
        }

        if (isOrderedSet && !call.IsWithinGroup)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType,
                $"{call.Name.ToLowerInvariant()} works on sorted values; add WITHIN GROUP (ORDER BY …)");
        }

        var bound = new PgAggregates(call, compiler, context);
        return Factories[call.Name](bound)
            ?? throw PgCompiler.CreateUndefinedFunctionError(call.Name, bound._arguments);
    }

    public static SqlException CreateNotOrderedSetError(Call call) =>
        SqlError.Of(
            SqlError.WrongObjectType,
            $"{call.Name.ToLowerInvariant()} takes no WITHIN GROUP; an ORDER BY goes inside its parentheses");

    /// <exception cref="SqlException">The sum does not fit.</exception>
    public static long NarrowToBigint(Int128 sum)
    {
        if (sum < long.MinValue || sum > long.MaxValue)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "bigint out of range");
        }

        return (long)sum;
    }

    private static bool IsInteger(SqlType? type) => type is not null && PgTypes.IsInteger(type);

    private static bool IsFloat(SqlType? type) => type == SqlType.Double || type == PgTypes.Real;

    private static bool IsNumber(Compiled value) => value.IsUntyped || PgTypes.IsNumber(value.Type!);

    private static object ToNumeric(Int128 integer) => Decimals.Of((BigInteger)integer, 0);

    private static double? ComputeCorrelation(Moments sums) =>
        sums.Xx == 0 || sums.Yy == 0 ? null : sums.Xy / Math.Sqrt(sums.Xx * sums.Yy);

    private static double? ComputeSampleCovariance(Moments sums) => sums.Count < 2 ? null : sums.Xy / (sums.Count - 1);

    private static double? ComputeSlope(Moments sums) => sums.Xx == 0 ? null : sums.Xy / sums.Xx;

    private static double? ComputeIntercept(Moments sums) =>
        sums.Xx == 0 ? null : (sums.Y - (sums.X * sums.Xy / sums.Xx)) / sums.Count;

    private static double? ComputeRSquared(Moments sums)
    {
        if (sums.Xx == 0)
        {
            return null;
        }

        return sums.Yy == 0 ? 1 : sums.Xy * sums.Xy / (sums.Xx * sums.Yy);
    }

    private static Aggregation CreateCollectingAggregate(
        SqlType result, Compiled[] arguments, Func<IReadOnlyCollection<object?[]>, object?> finish)
    {
        var growth = PgTypes.IsJson(result) ? Growth.Usual : Growth.Copy;
        var guarded = CallGuard.GuardConversion(
            new ArrayType(result), rows => finish((IReadOnlyCollection<object?[]>)rows), growth);
        Func<IReadOnlyCollection<object?[]>, object?> unlessEmpty = rows => rows.Count == 0 ? null : guarded(rows);
        return new Aggregation(result, arguments, () => new ListAccumulator(distinctBy: null, unlessEmpty));
    }

    private Aggregation? CreateCount()
    {
        if (_call.Arguments.Count != 1)
        {
            return null;
        }

        return new Aggregation(SqlType.Bigint, _arguments, () => new CountAccumulator());
    }

    private Aggregation? CreateArrayAgg()
    {
        if (SingleArgumentType is not { } type)
        {
            return null;
        }

        return CreateCollectingAggregate(new ArrayType(type), _arguments, rows => rows.Select(row => row[0]).ToList());
    }

    private Aggregation? CreateFold(
        SqlType? result, Func<object, object, object> combine, Func<object, long, object?>? finish = null) =>
        result is null ? null : new Aggregation(result, _arguments, () => new FoldAccumulator(combine, finish));

    private Aggregation CreateIntegerSum(SqlType result, Func<Int128, long, object?> finish) =>
        new(result, _arguments, () => new IntegerSum(finish));

    private Aggregation CreateFloatSum(SqlType result, bool isAverage) =>
        new(result, _arguments, () => new FloatSum(result == PgTypes.Real, isAverage));

    private Aggregation? CreateSum() => SingleArgumentType switch
    {
        var type when type == SqlType.Bigint => CreateIntegerSum(PgTypes.Numeric, (sum, _) => ToNumeric(sum)),
        var type when IsInteger(type) => CreateIntegerSum(SqlType.Bigint, (sum, _) => NarrowToBigint(sum)),
        DecimalType => CreateFold(PgTypes.Numeric, PgNumbers.Add),
        var type when type == SqlType.Double => CreateFloatSum(SqlType.Double, isAverage: false),
        var type when type == PgTypes.Real => CreateFloatSum(PgTypes.Real, isAverage: false),
        var type when type == PgTypes.Interval => CreateFold(type, (left, right) => (Interval)left + (Interval)right),
        _ => null,
    };

    private Aggregation? CreateAverage() => SingleArgumentType switch
    {
        var type when IsInteger(type) =>
            CreateIntegerSum(PgTypes.Numeric, (sum, count) => PgNumbers.Divide(ToNumeric(sum), count)),
        DecimalType => CreateFold(PgTypes.Numeric, PgNumbers.Add, (sum, count) => PgNumbers.Divide(sum, count)),
        var type when IsFloat(type) => CreateFloatSum(SqlType.Double, isAverage: true),
        var type when type == PgTypes.Interval =>
            CreateFold(
                type,
                (left, right) => (Interval)left + (Interval)right,
                (sum, count) => ((Interval)sum).DividedBy(count)),
        _ => null,
    };

    /// <param name="sign">1 for the largest value, -1 for the smallest.</param>
    private Aggregation? CreateMinOrMax(int sign)
    {
        var type = SingleArgumentType;
        if (type is null or MapType or StructType || type == SqlType.Boolean || PgTypes.IsJson(type))
        {
            return null;
        }

        var resultType = type == PgTypes.Varchar ? SqlType.String : type;
        Func<object, object, int> compare = PgOrder.Compare;
        if (JsonbOrder.FindConversion(type) is { ToKey: var toKey })
        {
            compare = (left, right) => PgOrder.Compare(toKey(left)!, toKey(right)!);
        }

        return CreateFold(resultType, (left, right) => Math.Sign(compare(left, right)) == sign ? left : right);
    }

    private Aggregation? CreateBooleanFold(Func<bool, bool, bool> combine)
    {
        if (SingleArgumentType != SqlType.Boolean && _arguments is not [{ IsUntyped: true }])
        {
            return null;
        }

        var fold = CreateFold(SqlType.Boolean, (left, right) => combine((bool)left, (bool)right))!;
        return fold with { Arguments = [_arguments[0].As(SqlType.Boolean)] };
    }

    private Aggregation? CreateBitwiseFold(Func<long, long, long> combine)
    {
        if (!IsInteger(SingleArgumentType))
        {
            return null;
        }

        if (SingleArgumentType == SqlType.Bigint)
        {
            return CreateFold(SingleArgumentType, (left, right) => combine((long)left, (long)right));
        }

        return CreateFold(SingleArgumentType, (left, right) => (int)combine((int)left, (int)right));
    }

    private Aggregation? CreateStringAgg()
    {
        if (_arguments.Length != 2 || !_arguments.All(argument => argument.IsUntyped || PgTypes.IsText(argument.Type!)))
        {
            return null;
        }

        return CreateCollectingAggregate(SqlType.String, CastArguments(SqlType.String), JoinTexts);
    }

    /// <summary>
    /// Joins rows of (text, delimiter). Every text except the first is preceded by its own row's delimiter.
    /// </summary>
    private static string? JoinTexts(IReadOnlyCollection<object?[]> rows)
    {
        StringBuilder? text = null;
        foreach (var row in rows.Where(row => row[0] is not null))
        {
            if (text is null)
            {
                text = new StringBuilder();
            }
            else
            {
                text.Append((string?)row[1]);
            }

            text.Append((string?)row[0]);
        }

        return text?.ToString();
    }

    private Compiled[] CastArguments(SqlType type) =>
        [.. _arguments.Select(argument => _compiler.CastTo(argument, type))];

    private Compiled CompileToJson(Compiled value)
    {
        var convert = CallGuard.GuardConversion(
            value.Type, item => PgJson.Serialize(item, value.Type!, _context, isBinary: false));
        return new Compiled(PgTypes.Json, row => value.Evaluate(row) is { } item ? convert(item) : null);
    }

    private object ConvertJsonText(string text, SqlType type) =>
        type == PgTypes.Json ? text : PgText.Parse(text, type, _context);

    private Aggregation? CreateJsonAgg(SqlType type)
    {
        if (SingleArgumentType is null)
        {
            return null;
        }

        var separator = SingleArgumentType is ArrayType or StructType ? ", \n " : ", ";
        return CreateCollectingAggregate(type, [CompileToJson(_arguments[0])], rows =>
        {
            var items = rows.Select(row => row[0] ?? "null");
            return ConvertJsonText($"[{string.Join(separator, items)}]", type);
        });
    }

    private Aggregation? CreateJsonObjectAgg(SqlType type)
    {
        if (_arguments.Length != 2)
        {
            return null;
        }

        var key = CompileToJson(_compiler.CastTo(_arguments[0], SqlType.String));
        var value = CompileToJson(_arguments[1]);
        return CreateCollectingAggregate(type, [key, value], rows =>
        {
            if (rows.Any(row => row[0] is null))
            {
                throw SqlError.Of(
                    SqlError.NullValueNotAllowed, "a key of the JSON object is null; filter such rows out");
            }

            var members = rows.Select(row => $"{row[0]} : {row[1] ?? "null"}");
            return ConvertJsonText($"{{ {string.Join(", ", members)} }}", type);
        });
    }

    private Aggregation? CreateVarianceOrStddev(bool isSample, bool isRoot)
    {
        if (_arguments is not [var argument] || !IsNumber(argument))
        {
            return null;
        }

        if (!IsFloat(argument.Type) && !argument.IsUntyped)
        {
            return new Aggregation(PgTypes.Numeric, _arguments, () => new ExactVariance(isSample, isRoot));
        }

        Func<Moments, double?> finish = sums =>
        {
            var degreesOfFreedom = isSample ? sums.Count - 1 : sums.Count;
            if (degreesOfFreedom <= 0)
            {
                return null;
            }

            var variance = sums.Yy / degreesOfFreedom;
            return isRoot ? Math.Sqrt(variance) : variance;
        };
        return new Aggregation(SqlType.Double, [_compiler.CastTo(argument, SqlType.Double)], () => new Moments(finish));
    }

    private Aggregation? CreateBivariateStatistic(Func<Moments, double?> finish)
    {
        if (_arguments.Length != 2 || !Array.TrueForAll(_arguments, IsNumber))
        {
            return null;
        }

        return new Aggregation(SqlType.Double, CastArguments(SqlType.Double), () => new Moments(finish));
    }

    /// <summary>
    /// Creates a WITHIN GROUP aggregate. <paramref name="finish"/> receives the sorted non-null values; if there are
    /// none, the result is null.
    /// </summary>
    private Aggregation CreateOrderedSetAggregate(SqlType result, Compiled value, Func<List<object>, object?> finish)
    {
        var dialect = new PgDialect(_context);
        RowSorter.CheckIsSortable(value.Type ?? SqlType.String, dialect);
        var selectKey = ValueKeys.FindSortKeySelector([0], _ => value.Type, dialect) ?? (row => row);
        var order =
            new RowOrder([new SortColumn(0, _call.OrderBy[0].IsDescending, NullsFirst: false)], PgOrder.Compare);
        return CreateCollectingAggregate(result, [value], rows =>
        {
            var withValues = rows.Where(row => row[0] is not null);
            var sorted = withValues.OrderBy(selectKey, order).Select(row => row[0]!).ToList();
            return sorted.Count > 0 ? finish(sorted) : null;
        });
    }

    private Aggregation? CreateMode()
    {
        if (_arguments.Length != 0 || _call.OrderBy is not [var ordering])
        {
            return null;
        }

        var value = _compiler.Compile(ordering.Value);
        var comparer = ValueKeys.CreateComparer([value.Type], new PgDialect(_context));
        return CreateOrderedSetAggregate(value.Type ?? SqlType.String, value, FindMostFrequent);

        object? FindMostFrequent(List<object> values) =>
            values.CountBy(item => new object?[] { item }, comparer).MaxBy(pair => pair.Value).Key[0];
    }

    private Aggregation? CreatePercentile(bool isContinuous)
    {
        if (_arguments is not [var fractionArgument] || _call.OrderBy is not [var ordering])
        {
            return null;
        }

        var value = _compiler.Compile(ordering.Value);
        if (value.Type is null)
        {
            return null;
        }

        var interpolatesNumbers = isContinuous && value.Type != PgTypes.Interval;
        if (interpolatesNumbers && !IsNumber(value))
        {
            return null;
        }

        if (Names.GetColumnReferences(_call.Arguments[0]).Count > 0)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, "the fraction of a percentile must be the same for all groups");
        }

        if (interpolatesNumbers)
        {
            value = _compiler.CastTo(value, SqlType.Double);
        }

        var isArray = fractionArgument.Type is ArrayType;
        var fractionType = isArray ? new ArrayType(SqlType.Double) : SqlType.Double;
        var resultType = isArray ? new ArrayType(value.Type!) : value.Type!;
        var fractions = _compiler.CastTo(fractionArgument, fractionType);
        return CreateOrderedSetAggregate(resultType, value, sorted => fractions.Evaluate([]) switch
        {
            List<object?> list => list.ConvertAll(fraction => ComputePercentile(sorted, fraction, isContinuous)),
            var fraction => ComputePercentile(sorted, fraction, isContinuous),
        });
    }

    private static object? ComputePercentile(List<object> sorted, object? fractionOrNull, bool isContinuous)
    {
        if (fractionOrNull is not double fraction)
        {
            return null;
        }

        if (fraction is not (>= 0 and <= 1))
        {
            throw SqlError.Of(
                SqlError.NumericValueOutOfRange,
                FormattableString.Invariant($"a percentile is a fraction from 0 to 1, and not {fraction}"));
        }

        if (!isContinuous)
        {
            return sorted[(int)Math.Max(0, Math.Ceiling(fraction * sorted.Count) - 1)];
        }

        // Interpolate linearly between the two neighbours of the position.
        var position = fraction * (sorted.Count - 1);
        var lower = sorted[(int)position];
        var weight = position - Math.Floor(position);
        if (weight == 0)
        {
            return lower;
        }

        var upper = sorted[(int)position + 1];
        if (lower is Interval span)
        {
            return span + ((Interval)upper - span).Times(weight);
        }

        return (double)lower + (weight * ((double)upper - (double)lower));
    }
}
