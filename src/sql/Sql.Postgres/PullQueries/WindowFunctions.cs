using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.PullQueries;

/// <summary>A compiled window function.</summary>
/// <param name="Begin">
/// Starts evaluating a partition, given memory reservations for accumulators and for cached arguments. It returns a
/// function from row index to result, which must be called with increasing indexes.
/// </param>
internal sealed record WindowFunction(
    SqlType Type, Func<WindowPartition, Run.Holding, Run.Holding, Func<int, object?>> Begin);

/// <summary>The functions that take OVER: PostgreSQL's window functions, and all aggregate functions.</summary>
internal static class WindowFunctions
{
    /// <exception cref="SqlException">There is no such function, or it does not accept these arguments.</exception>
    public static WindowFunction Compile(Call call, Scope scope, PgContext context, FunctionCatalog functions, Run run)
    {
        var compiler = new PgCompiler(scope, context, functions);
        var frame = new WindowFrame(call.Over!, compiler);
        if (call.IsDistinct || call.OrderBy.Count > 0)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "DISTINCT, ORDER BY and WITHIN GROUP are not implemented for window functions");
        }

        var callWithoutWindow = call with { Over = null };
        if (functions.IsAggregate(callWithoutWindow))
        {
            return CreateWindowAggregate(Aggregation.Of(callWithoutWindow, scope, functions, run), frame, run);
        }

        if (call.Filter is not null)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, "FILTER works with aggregates only; remove it from this window function");
        }

        var arguments = call.Arguments.Where(argument => argument is not Star).Select(compiler.Compile).ToList();
        Compiled GetIntegerArgument(int index) => compiler.Assign(arguments[index], SqlType.Integer);
        return (call.Name, arguments.Count) switch
        {
            ("ROW_NUMBER", 0) => CreatePerRowFunction(SqlType.Bigint, (_, index) => index + 1L),
            ("RANK", 0) => CreatePerRowFunction(
                SqlType.Bigint, (rows, index) => rows.GetGroupStart(rows.GetPeerGroup(index)) + 1L),
            ("DENSE_RANK", 0) => CreatePerRowFunction(SqlType.Bigint, (rows, index) => rows.GetPeerGroup(index) + 1L),
            ("PERCENT_RANK", 0) => CreatePerRowFunction(
                SqlType.Double,
                (rows, index) => rows.GetGroupStart(rows.GetPeerGroup(index)) / Math.Max(rows.Count - 1.0, 1)),
            ("CUME_DIST", 0) => CreatePerRowFunction(
                SqlType.Double, (rows, index) => rows.GetGroupStart(rows.GetPeerGroup(index) + 1) / (double)rows.Count),
            ("NTILE", 1) => CreateNtile(GetIntegerArgument(0)),
            ("LAG" or "LEAD", >= 1 and <= 3) => CreateLagOrLead(call.Name, arguments, compiler),
            ("FIRST_VALUE", 1) => CreateFrameValueFunction(arguments[0], frame, (start, _, _) => start),
            ("LAST_VALUE", 1) => CreateFrameValueFunction(arguments[0], frame, (_, end, _) => end - 1),
            ("NTH_VALUE", 2) => CreateNthValue(arguments[0], GetIntegerArgument(1), frame),
            _ when PgFunctions.All.Has(call.Name) => throw SqlError.Of(
                SqlError.WrongObjectType, $"{call.Name.ToLowerInvariant()} works on a single row, so it takes no OVER"),
            _ => throw PgCompiler.CreateUndefinedFunctionError(call.Name, arguments),
        };
    }

    private static WindowFunction CreatePerRowFunction(SqlType type, Func<WindowPartition, int, object?> valueAt) =>
        new(type, (rows, _, _) => index => valueAt(rows, index));

    private static int? EvaluatePositiveArgument(Compiled number, object?[] row, string function, string sqlState) =>
        (int?)number.Evaluate(row) switch
        {
            <= 0 => throw SqlError.Of(sqlState, $"argument of {function} must be greater than zero"),
            var value => value,
        };

    /// <summary>The first tiles get one more row each where the rows do not divide evenly.</summary>
    private static WindowFunction CreateNtile(Compiled count) => CreatePerRowFunction(SqlType.Integer, (rows, index) =>
    {
        if (EvaluatePositiveArgument(count, rows.Rows[0], "ntile", "22014") is not { } tiles)
        {
            return null;
        }

        var (size, largerTiles) = Math.DivRem(rows.Count, tiles);
        var rowsInLargerTiles = largerTiles * (size + 1);
        var tileIndex = index < rowsInLargerTiles ? index / (size + 1) : (index - largerTiles) / size;
        return tileIndex + 1;
    });

    /// <param name="arguments">
    /// The value, then optionally the distance and a default for rows outside the partition.
    /// </param>
    private static WindowFunction CreateLagOrLead(string name, List<Compiled> arguments, PgCompiler compiler)
    {
        var defaultArgument = arguments.Count > 2 ? arguments[2] : compiler.Compile(new Literal(null));
        var (type, unified) = compiler.Unify([arguments[0], defaultArgument], name);
        var value = unified[0];
        var defaultValue = unified[1];
        var distance = new Compiled(SqlType.Integer, _ => 1);
        if (arguments.Count > 1)
        {
            distance = compiler.Assign(arguments[1], SqlType.Integer);
        }

        var direction = name == "LAG" ? -1 : 1;
        return CreatePerRowFunction(type, (rows, index) =>
        {
            if ((int?)distance.Evaluate(rows.Rows[index]) is not { } steps)
            {
                return null;
            }

            var target = index + ((long)steps * direction);
            if (target < 0 || target >= rows.Count)
            {
                return defaultValue.Evaluate(rows.Rows[index]);
            }

            return value.Evaluate(rows.Rows[(int)target]);
        });
    }

    private static WindowFunction CreateNthValue(Compiled value, Compiled nth, WindowFrame frame) =>
        CreateFrameValueFunction(value, frame, (start, _, row) =>
        {
            var number = EvaluatePositiveArgument(nth, row, "nth_value", "22016");
            return number is null ? null : start + number.Value - 1L;
        });

    /// <param name="choose">
    /// Selects the index of the row to read, given the frame's start, the frame's end and the current row.
    /// </param>
    private static WindowFunction CreateFrameValueFunction(
        Compiled value, WindowFrame frame, Func<int, int, object?[], long?> choose) =>
        CreatePerRowFunction(value.Type ?? SqlType.String, (rows, index) =>
        {
            var (start, end) = frame.GetBounds(rows, index);
            if (choose(start, end, rows.Rows[index]) is not { } chosen || chosen < start || chosen >= end)
            {
                return null;
            }

            return value.Evaluate(rows.Rows[(int)chosen]);
        });

    private static WindowFunction CreateWindowAggregate(Aggregation function, WindowFrame frame, Run run) =>
        new(function.Result, (rows, stateMemory, argumentMemory) =>
        {
            var aggregate = new MovingAggregate(function, rows.Rows, stateMemory, argumentMemory, run);
            return index =>
            {
                var (start, end) = frame.GetBounds(rows, index);
                return aggregate.EvaluateFrame(start, end);
            };
        });
}
