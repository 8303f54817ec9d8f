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
        ["COUNT"] = call => call._call.Arguments.Count == 1 ? new Aggregation(SqlType.Bigint, call._arguments, () => new CountAccumulator()) : null,
        ["SUM"] = call => call.Sum(),
        ["AVG"] = call => call.Average(),
        ["MIN"] = call => call.Best(-1),
        ["MAX"] = call => call.Best(1),
        ["ANY_VALUE"] = call => call.Fold(call.Only, (item, _) => item),
        ["BOOL_AND"] = call => call.Logic((left, right) => left && right),
        ["EVERY"] = call => call.Logic((left, right) => left && right),
        ["BOOL_OR"] = call => call.Logic((left, right) => left || right),
        ["BIT_AND"] = call => call.Bits((left, right) => left & right),
        ["BIT_OR"] = call => call.Bits((left, right) => left | right),
        ["BIT_XOR"] = call => call.Bits((left, right) => left ^ right),
        ["ARRAY_AGG"] = call =>
            call.Only is { } type ? Collect(new ArrayType(type), call._arguments, rows => rows.Select(row => row[0]).ToList()) : null,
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
        ["CORR"] = call => call.Pairs(sums => sums.Xx == 0 || sums.Yy == 0 ? null : sums.Xy / Math.Sqrt(sums.Xx * sums.Yy)),
        ["COVAR_POP"] = call => call.Pairs(sums => sums.Xy / sums.Count),
        ["COVAR_SAMP"] = call => call.Pairs(sums => sums.Count < 2 ? null : sums.Xy / (sums.Count - 1)),
        ["REGR_SLOPE"] = call => call.Pairs(sums => sums.Xx == 0 ? null : sums.Xy / sums.Xx),
        ["REGR_INTERCEPT"] = call => call.Pairs(sums => sums.Xx == 0 ? null : (sums.Y - (sums.X * sums.Xy / sums.Xx)) / sums.Count),
        ["REGR_R2"] = call => call.Pairs(sums => sums.Xx == 0 ? null : sums.Yy == 0 ? 1 : sums.Xy * sums.Xy / (sums.Xx * sums.Yy)),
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
        if (call.IsWithinGroup != call.Name is "PERCENTILE_CONT" or "PERCENTILE_DISC" or "MODE")
        {
            throw call.IsWithinGroup
                ? NoOrderedSet(call)
                : SqlError.Of(SqlError.WrongObjectType, $"{call.Name.ToLowerInvariant()} works on sorted values; add WITHIN GROUP (ORDER BY …)");
        }

        var bound = new PgAggregates(call, compiler, context);
        return All[call.Name](bound) ?? throw PgCompiler.NoFunction(call.Name, bound._arguments);
    }

    public static SqlException NoOrderedSet(Call call) =>
        SqlError.Of(SqlError.WrongObjectType, $"{call.Name.ToLowerInvariant()} takes no WITHIN GROUP; an ORDER BY goes inside its parentheses");

    private static bool IsWhole(SqlType? type) => type is not null && PgTypes.IsInteger(type);

    private static bool IsFloat(SqlType? type) => type == SqlType.Double || type == PgTypes.Real;

    private static bool IsNumber(Compiled value) => value.IsUntyped || PgTypes.IsNumber(value.Type!);

    private static object Numeric(Int128 whole) => Decimals.Of((BigInteger)whole, 0);

    private static Aggregation Collect(SqlType result, Compiled[] arguments, Func<IReadOnlyCollection<object?[]>, object?> finish)
    {
        var guarded = CallGuard.Around(
            new ArrayType(result), rows => finish((IReadOnlyCollection<object?[]>)rows), PgTypes.IsJson(result) ? Growth.Usual : Growth.Copy);
        Func<IReadOnlyCollection<object?[]>, object?> unlessEmpty = rows => rows.Count == 0 ? null : guarded(rows);
        return new Aggregation(result, arguments, () => new ListAccumulator(isDistinct: false, unlessEmpty));
    }

    private Aggregation? Fold(SqlType? result, Func<object, object, object> combine, Func<object, long, object?>? finish = null) =>
        result is null ? null : new Aggregation(result, _arguments, () => new FoldAccumulator(combine, finish));

    private Aggregation Whole(SqlType result, Func<Int128, long, object?> finish) => new(result, _arguments, () => new IntegerSum(finish));

    private Aggregation Floats(SqlType result, bool isAverage) => new(result, _arguments, () => new FloatSum(result == PgTypes.Real, isAverage));

    private Aggregation? Sum() => Only switch
    {
        var type when type == SqlType.Bigint => Whole(PgTypes.Numeric, (sum, _) => Numeric(sum)),
        var type when IsWhole(type) => Whole(
            SqlType.Bigint, (sum, _) => sum == (long)sum ? (long)sum : throw SqlError.Of(SqlError.NumericValueOutOfRange, "bigint out of range")),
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
    private Aggregation? Best(int sign) => Only is MapType or StructType || Only == SqlType.Boolean || Only == PgTypes.Json || Only == PgTypes.Jsonb
        ? null
        : Fold(Only == PgTypes.Varchar ? SqlType.String : Only, (left, right) => Math.Sign(PgOrder.Compare(left, right)) == sign ? left : right);

    private Aggregation? Logic(Func<bool, bool, bool> combine) => Only == SqlType.Boolean || _arguments is [{ IsUntyped: true }]
        ? Fold(SqlType.Boolean, (left, right) => combine((bool)left, (bool)right))! with { Arguments = [_arguments[0].As(SqlType.Boolean)] }
        : null;

    private Aggregation? Bits(Func<long, long, long> combine) => !IsWhole(Only) ? null
        : Only == SqlType.Bigint ? Fold(Only, (left, right) => combine((long)left, (long)right))
        : Fold(Only, (left, right) => (int)combine((int)left, (int)right));

    /// <summary>Each text but the first is preceded by the delimiter of its own row.</summary>
    private Aggregation? Joined() => _arguments.Length == 2 && _arguments.All(argument => argument.IsUntyped || PgTypes.IsText(argument.Type!))
        ? Collect(SqlType.String, [.. _arguments.Select(argument => _compiler.Cast(argument, SqlType.String))], rows =>
        {
            var text = default(StringBuilder);
            foreach (var row in rows.Where(row => row[0] is not null))
            {
                text = (text?.Append((string?)row[1]) ?? new StringBuilder()).Append((string?)row[0]);
            }

            return text?.ToString();
        })
        : null;

    private Compiled JsonOf(Compiled value)
    {
        var convert = CallGuard.Around(value.Type, item => PgJson.Of(item, value.Type!, _context, isBinary: false));
        return new Compiled(PgTypes.Json, row => value.Evaluate(row) is { } item ? convert(item) : null);
    }

    private object AsJson(string text, SqlType type) => type == PgTypes.Json ? text : PgText.Parse(text, type, _context);

    private Aggregation? JsonArray(SqlType type)
    {
        var separator = Only is ArrayType or StructType ? ", \n " : ", ";
        return Only is null
            ? null
            : Collect(type, [JsonOf(_arguments[0])], rows => AsJson($"[{string.Join(separator, rows.Select(row => row[0] ?? "null"))}]", type));
    }

    private Aggregation? JsonObject(SqlType type) => _arguments.Length != 2 ? null : Collect(
        type,
        [JsonOf(_compiler.Cast(_arguments[0], SqlType.String)), JsonOf(_arguments[1])],
        rows => rows.Any(row => row[0] is null)
            ? throw SqlError.Of(SqlError.NullValueNotAllowed, "a key of the JSON object is null; filter such rows out")
            : AsJson($"{{ {string.Join(", ", rows.Select(row => $"{row[0]} : {row[1] ?? "null"}"))} }}", type));

    private Aggregation? Spread(bool isSample, bool isRoot)
    {
        if (_arguments is not [var only] || !IsNumber(only))
        {
            return null;
        }

        if (!IsFloat(only.Type) && !only.IsUntyped)
        {
            return new Aggregation(PgTypes.Numeric, _arguments, () => new ExactVariance(isSample, isRoot));
        }

        Func<Moments, double?> finish = sums => sums.Count - (isSample ? 1 : 0) is > 0 and var count
            ? isRoot ? Math.Sqrt(sums.Yy / count) : sums.Yy / count
            : null;
        return new Aggregation(SqlType.Double, [_compiler.Cast(only, SqlType.Double)], () => new Moments(finish));
    }

    private Aggregation? Pairs(Func<Moments, double?> finish) => _arguments.Length == 2 && Array.TrueForAll(_arguments, IsNumber)
        ? new Aggregation(SqlType.Double, [.. _arguments.Select(argument => _compiler.Cast(argument, SqlType.Double))], () => new Moments(finish))
        : null;

    /// <summary>A function with WITHIN GROUP. It gets the sorted values that are not null, if there is one.</summary>
    private Aggregation OfSorted(SqlType result, Compiled value, Func<List<object>, object?> finish)
    {
        RowSorter.Check(value.Type ?? SqlType.String, new PgDialect(_context));
        var order = new RowOrder([new SortColumn(0, _call.OrderBy[0].IsDescending, NullsFirst: false)], PgOrder.Compare);
        return Collect(
            result,
            [value],
            rows => rows.Where(row => row[0] is not null).Order(order).Select(row => row[0]!).ToList() is { Count: > 0 } sorted
                ? finish(sorted)
                : null);
    }

    private Aggregation? Mode() => _arguments.Length == 0 && _call.OrderBy is [var by] && _compiler.Compile(by.Value) is var value
        ? OfSorted(value.Type ?? SqlType.String, value, sorted => sorted.CountBy(item => new SqlKey([item])).MaxBy(pair => pair.Value).Key.Values[0])
        : null;

    private Aggregation? Percentile(bool isContinuous)
    {
        if (_arguments is not [var given] || _call.OrderBy is not [var by] || _compiler.Compile(by.Value) is not { Type: { } type } value
            || (isContinuous && !IsNumber(value) && type != PgTypes.Interval))
        {
            return null;
        }

        if (Names.ColumnsOf(_call.Arguments[0]).Count > 0)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "the fraction of a percentile must be the same for all groups");
        }

        value = isContinuous && type != PgTypes.Interval ? _compiler.Cast(value, SqlType.Double) : value;
        var fractions = _compiler.Cast(given, given.Type is ArrayType ? new ArrayType(SqlType.Double) : SqlType.Double);
        return OfSorted(
            given.Type is ArrayType ? new ArrayType(value.Type!) : value.Type!,
            value,
            sorted => fractions.Evaluate([]) switch
            {
                List<object?> several => several.ConvertAll(fraction => At(sorted, fraction)),
                var fraction => At(sorted, fraction),
            });

        object? At(List<object> sorted, object? wanted)
        {
            if (wanted is not double fraction)
            {
                return null;
            }

            if (fraction is not (>= 0 and <= 1))
            {
                throw SqlError.Of(
                    SqlError.NumericValueOutOfRange, FormattableString.Invariant($"a percentile is a fraction from 0 to 1, and not {fraction}"));
            }

            var place = isContinuous ? fraction * (sorted.Count - 1) : Math.Max(0, Math.Ceiling(fraction * sorted.Count) - 1);
            var low = (int)place;
            var share = place - Math.Floor(place);
            return share == 0 ? sorted[low]
                : sorted[low] is Interval span ? span + ((Interval)sorted[low + 1] - span).Times(share)
                : (double)sorted[low] + (share * ((double)sorted[low + 1] - (double)sorted[low]));
        }
    }
}
