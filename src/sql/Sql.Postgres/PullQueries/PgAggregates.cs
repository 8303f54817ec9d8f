using System.Numerics;
using System.Text;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>PostgreSQL's aggregate functions, with its result types. All but <c>count</c> give null for no rows.</summary>
internal sealed class PgAggregates
{
    /// <summary>Each gives null for arguments that it does not accept.</summary>
    private static readonly Dictionary<string, Func<PgAggregates, Aggregation?>> All = new()
    {
        ["COUNT"] = call => call.CreateCount(),
        ["SUM"] = call => call.Sum(),
        ["AVG"] = call => call.Average(),
        ["MIN"] = call => call.Best(sign: -1),
        ["MAX"] = call => call.Best(sign: 1),
        ["ANY_VALUE"] = call => call.Fold(call.Only, (item, _) => item),
        ["BOOL_AND"] = call => call.Logic((left, right) => left && right),
        ["EVERY"] = call => call.Logic((left, right) => left && right),
        ["BOOL_OR"] = call => call.Logic((left, right) => left || right),
        ["BIT_AND"] = call => call.Bits((left, right) => left & right),
        ["BIT_OR"] = call => call.Bits((left, right) => left | right),
        ["BIT_XOR"] = call => call.Bits((left, right) => left ^ right),
        ["ARRAY_AGG"] = call => call.CreateArrayAgg(),
        ["STRING_AGG"] = call => call.Joined(),
        ["JSON_AGG"] = call => call.JsonArray(PgTypes.Json),
        ["JSONB_AGG"] = call => call.JsonArray(PgTypes.Jsonb),
        ["JSON_OBJECT_AGG"] = call => call.JsonObject(PgTypes.Json),
        ["JSONB_OBJECT_AGG"] = call => call.JsonObject(PgTypes.Jsonb),
        ["VARIANCE"] = call => call.Spread(isSample: true, isRoot: false),
        ["VAR_SAMP"] = call => call.Spread(isSample: true, isRoot: false),
        ["VAR_POP"] = call => call.Spread(isSample: false, isRoot: false),
        ["STDDEV"] = call => call.Spread(isSample: true, isRoot: true),
        ["STDDEV_SAMP"] = call => call.Spread(isSample: true, isRoot: true),
        ["STDDEV_POP"] = call => call.Spread(isSample: false, isRoot: true),
        ["CORR"] = call => call.Pairs(ComputeCorrelation),
        ["COVAR_POP"] = call => call.Pairs(sums => sums.Xy / sums.Count),
        ["COVAR_SAMP"] = call => call.Pairs(ComputeSampleCovariance),
        ["REGR_SLOPE"] = call => call.Pairs(ComputeSlope),
        ["REGR_INTERCEPT"] = call => call.Pairs(ComputeIntercept),
        ["REGR_R2"] = call => call.Pairs(ComputeRSquared),
        ["PERCENTILE_CONT"] = call => call.Percentile(isContinuous: true),
        ["PERCENTILE_DISC"] = call => call.Percentile(isContinuous: false),
        ["MODE"] = call => call.Mode(),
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
    private SqlType? Only => _arguments is [var only] ? only.Type ?? SqlType.String : null;

    public static IEnumerable<string> FunctionNames => All.Keys;

    public static bool Has(string name) => All.ContainsKey(name);

    /// <exception cref="SqlException">The function does not accept these arguments.</exception>
    public static Aggregation Of(Call call, PgCompiler compiler, PgContext context)
    {
        var isOrderedSet = call.Name is "PERCENTILE_CONT" or "PERCENTILE_DISC" or "MODE";
        if (call.IsWithinGroup && !isOrderedSet)
        {
            throw NoOrderedSet(call);
        }

        if (isOrderedSet && !call.IsWithinGroup)
        {
            throw SqlError.Of(SqlError.WrongObjectType, $"{call.Name.ToLowerInvariant()} works on sorted values; add WITHIN GROUP (ORDER BY …)");
        }

        var bound = new PgAggregates(call, compiler, context);
        return All[call.Name](bound) ?? throw PgCompiler.NoFunction(call.Name, bound._arguments);
    }

    public static SqlException NoOrderedSet(Call call) =>
        SqlError.Of(SqlError.WrongObjectType, $"{call.Name.ToLowerInvariant()} takes no WITHIN GROUP; an ORDER BY goes inside its parentheses");

    /// <exception cref="SqlException">The sum does not fit.</exception>
    public static long NarrowToBigint(Int128 sum)
    {
        if (sum < long.MinValue || sum > long.MaxValue)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "bigint out of range");
        }

        return (long)sum;
    }

    private static bool IsWhole(SqlType? type) => type is not null && PgTypes.IsInteger(type);

    private static bool IsFloat(SqlType? type) => type == SqlType.Double || type == PgTypes.Real;

    private static bool IsNumber(Compiled value) => value.IsUntyped || PgTypes.IsNumber(value.Type!);

    private static object Numeric(Int128 integer) => Decimals.Of((BigInteger)integer, 0);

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

    private static Aggregation Collect(SqlType result, Compiled[] arguments, Func<IReadOnlyCollection<object?[]>, object?> finish)
    {
        var growth = PgTypes.IsJson(result) ? Growth.Usual : Growth.Copy;
        var guarded = CallGuard.Around(new ArrayType(result), rows => finish((IReadOnlyCollection<object?[]>)rows), growth);
        Func<IReadOnlyCollection<object?[]>, object?> unlessEmpty = rows => rows.Count == 0 ? null : guarded(rows);
        return new Aggregation(result, arguments, () => new ListAccumulator(isDistinct: false, unlessEmpty));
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
        if (Only is not { } type)
        {
            return null;
        }

        return Collect(new ArrayType(type), _arguments, rows => rows.Select(row => row[0]).ToList());
    }

    private Aggregation? Fold(SqlType? result, Func<object, object, object> combine, Func<object, long, object?>? finish = null) =>
        result is null ? null : new Aggregation(result, _arguments, () => new FoldAccumulator(combine, finish));

    private Aggregation Whole(SqlType result, Func<Int128, long, object?> finish) => new(result, _arguments, () => new IntegerSum(finish));

    private Aggregation Floats(SqlType result, bool isAverage) => new(result, _arguments, () => new FloatSum(result == PgTypes.Real, isAverage));

    private Aggregation? Sum() => Only switch
    {
        var type when type == SqlType.Bigint => Whole(PgTypes.Numeric, (sum, _) => Numeric(sum)),
        var type when IsWhole(type) => Whole(SqlType.Bigint, (sum, _) => NarrowToBigint(sum)),
        DecimalType => Fold(PgTypes.Numeric, PgNumbers.Add),
        var type when type == SqlType.Double => Floats(SqlType.Double, isAverage: false),
        var type when type == PgTypes.Real => Floats(PgTypes.Real, isAverage: false),
        var type when type == PgTypes.Interval => Fold(type, (left, right) => (Interval)left + (Interval)right),
        _ => null,
    };

    private Aggregation? Average() => Only switch
    {
        var type when IsWhole(type) => Whole(PgTypes.Numeric, (sum, count) => PgNumbers.Divide(Numeric(sum), count)),
        DecimalType => Fold(PgTypes.Numeric, PgNumbers.Add, (sum, count) => PgNumbers.Divide(sum, count)),
        var type when IsFloat(type) => Floats(SqlType.Double, isAverage: true),
        var type when type == PgTypes.Interval =>
            Fold(type, (left, right) => (Interval)left + (Interval)right, (sum, count) => ((Interval)sum).DividedBy(count)),
        _ => null,
    };

    /// <param name="sign">1 for the largest value, -1 for the smallest.</param>
    private Aggregation? Best(int sign)
    {
        var type = Only;
        if (type is null or MapType or StructType || type == SqlType.Boolean || PgTypes.IsJson(type))
        {
            return null;
        }

        var resultType = type == PgTypes.Varchar ? SqlType.String : type;
        return Fold(resultType, (left, right) => Math.Sign(PgOrder.Compare(left, right)) == sign ? left : right);
    }

    private Aggregation? Logic(Func<bool, bool, bool> combine)
    {
        if (Only != SqlType.Boolean && _arguments is not [{ IsUntyped: true }])
        {
            return null;
        }

        var fold = Fold(SqlType.Boolean, (left, right) => combine((bool)left, (bool)right))!;
        return fold with { Arguments = [_arguments[0].As(SqlType.Boolean)] };
    }

    private Aggregation? Bits(Func<long, long, long> combine)
    {
        if (!IsWhole(Only))
        {
            return null;
        }

        if (Only == SqlType.Bigint)
        {
            return Fold(Only, (left, right) => combine((long)left, (long)right));
        }

        return Fold(Only, (left, right) => (int)combine((int)left, (int)right));
    }

    private Aggregation? Joined()
    {
        if (_arguments.Length != 2 || !_arguments.All(argument => argument.IsUntyped || PgTypes.IsText(argument.Type!)))
        {
            return null;
        }

        return Collect(SqlType.String, CastArguments(SqlType.String), JoinTexts);
    }

    /// <summary>Each text but the first is preceded by the delimiter of its own row.</summary>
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

    private Compiled[] CastArguments(SqlType type) => [.. _arguments.Select(argument => _compiler.Cast(argument, type))];

    private Compiled JsonOf(Compiled value)
    {
        var convert = CallGuard.Around(value.Type, item => PgJson.Of(item, value.Type!, _context, isBinary: false));
        return new Compiled(PgTypes.Json, row => value.Evaluate(row) is { } item ? convert(item) : null);
    }

    private object AsJson(string text, SqlType type) => type == PgTypes.Json ? text : PgText.Parse(text, type, _context);

    private Aggregation? JsonArray(SqlType type)
    {
        if (Only is null)
        {
            return null;
        }

        var separator = Only is ArrayType or StructType ? ", \n " : ", ";
        return Collect(type, [JsonOf(_arguments[0])], rows =>
        {
            var items = rows.Select(row => row[0] ?? "null");
            return AsJson($"[{string.Join(separator, items)}]", type);
        });
    }

    private Aggregation? JsonObject(SqlType type)
    {
        if (_arguments.Length != 2)
        {
            return null;
        }

        var key = JsonOf(_compiler.Cast(_arguments[0], SqlType.String));
        var value = JsonOf(_arguments[1]);
        return Collect(type, [key, value], rows =>
        {
            if (rows.Any(row => row[0] is null))
            {
                throw SqlError.Of(SqlError.NullValueNotAllowed, "a key of the JSON object is null; filter such rows out");
            }

            var members = rows.Select(row => $"{row[0]} : {row[1] ?? "null"}");
            return AsJson($"{{ {string.Join(", ", members)} }}", type);
        });
    }

    private Aggregation? Spread(bool isSample, bool isRoot)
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
        return new Aggregation(SqlType.Double, [_compiler.Cast(argument, SqlType.Double)], () => new Moments(finish));
    }

    private Aggregation? Pairs(Func<Moments, double?> finish)
    {
        if (_arguments.Length != 2 || !Array.TrueForAll(_arguments, IsNumber))
        {
            return null;
        }

        return new Aggregation(SqlType.Double, CastArguments(SqlType.Double), () => new Moments(finish));
    }

    /// <summary>A function with WITHIN GROUP. It gets the sorted values that are not null, if there is one.</summary>
    private Aggregation OfSorted(SqlType result, Compiled value, Func<List<object>, object?> finish)
    {
        RowSorter.Check(value.Type ?? SqlType.String, new PgDialect(_context));
        var order = new RowOrder([new SortColumn(0, _call.OrderBy[0].IsDescending, NullsFirst: false)], PgOrder.Compare);
        return Collect(result, [value], rows =>
        {
            var sorted = rows.Where(row => row[0] is not null).Order(order).Select(row => row[0]!).ToList();
            return sorted.Count > 0 ? finish(sorted) : null;
        });
    }

    private Aggregation? Mode()
    {
        if (_arguments.Length != 0 || _call.OrderBy is not [var ordering])
        {
            return null;
        }

        var value = _compiler.Compile(ordering.Value);
        return OfSorted(value.Type ?? SqlType.String, value, FindMostFrequent);
    }

    private static object? FindMostFrequent(List<object> values) =>
        values.CountBy(item => new SqlKey([item])).MaxBy(pair => pair.Value).Key.Values[0];

    private Aggregation? Percentile(bool isContinuous)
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

        if (Names.ColumnsOf(_call.Arguments[0]).Count > 0)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "the fraction of a percentile must be the same for all groups");
        }

        if (interpolatesNumbers)
        {
            value = _compiler.Cast(value, SqlType.Double);
        }

        var isArray = fractionArgument.Type is ArrayType;
        var fractionType = isArray ? new ArrayType(SqlType.Double) : SqlType.Double;
        var resultType = isArray ? new ArrayType(value.Type!) : value.Type!;
        var fractions = _compiler.Cast(fractionArgument, fractionType);
        return OfSorted(resultType, value, sorted => fractions.Evaluate([]) switch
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
                SqlError.NumericValueOutOfRange, FormattableString.Invariant($"a percentile is a fraction from 0 to 1, and not {fraction}"));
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
