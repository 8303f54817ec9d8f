using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A compiled call of an aggregate function.</summary>
/// <param name="Begin">Creates an empty accumulator.</param>
internal sealed record Aggregation(SqlType Result, Compiled[] Arguments, Func<Accumulator> Begin)
{
    /// <summary>Whether the states of several readers can be merged without a change in the result.</summary>
    public bool Merges { get; init; } = true;

    private Compiled? Filter { get; init; }

    /// <exception cref="SqlException">
    /// Aggregate functions are nested, or the function does not accept its arguments.
    /// </exception>
    public static Aggregation Of(Call call, Scope scope, FunctionCatalog functions, Run run)
    {
        if (call.Parts.SelectMany(part => part.All).Any(functions.IsAggregate))
        {
            throw SqlError.Of(SqlError.GroupingError,
                $"The aggregate {call.Name} is inside another aggregate. Compute the inner one in a query of its own.");
        }

        var compiler = functions.CreateCompiler(scope);
        var aggregation = functions.Dialect.FindAggregate(call, scope, functions)
            ?? CompileKsqlAggregate(call, compiler, functions, run);
        if (call.IsDistinct || call is { OrderBy.Count: > 0, IsWithinGroup: false })
        {
            aggregation = aggregation.WithBufferedArguments(call, scope, functions, run);
        }

        var filter = call.Filter is null ? null : compiler.Condition(call.Filter);
        return aggregation with { Filter = filter };
    }

    /// <param name="arguments">A reusable buffer for the values of <see cref="Arguments"/>.</param>
    public void Add(Accumulator state, object?[] row, object?[] arguments, Run.Holding reservation)
    {
        if (Planner.IsSatisfied(Filter, row))
        {
            state.Add(Parts.EvaluateAll(Arguments, row, arguments), reservation);
        }
    }

    /// <returns>Null if FILTER leaves the row out.</returns>
    public object?[]? EvaluateArguments(object?[] row) =>
        Planner.IsSatisfied(Filter, row) ? Parts.EvaluateAll(Arguments, row) : null;

    private static Aggregation CompileKsqlAggregate(
        Call call, IExpressionCompiler compiler, FunctionCatalog functions, Run run)
    {
        var arguments = call.Arguments.Select(compiler.Compile).ToArray();
        var aggregate = functions.FindAggregate(call, arguments);

        // Only these functions can be merged across readers. The others depend on the order of all rows, or have a
        // merge that is only accurate enough for session windows.
        var hasIntegerResult = aggregate.Result == SqlType.Integer || aggregate.Result == SqlType.Bigint;
        var canMerge = hasIntegerResult && call.Name is "COUNT" or "SUM" or "MIN" or "MAX";
        var canWrap = hasIntegerResult && call.Name is "SUM" or "SUM_LIST";
        return new Aggregation(aggregate.Result, arguments, CreateAccumulator) { Merges = canMerge };

        Accumulator CreateAccumulator()
        {
            if (call.Name == "AVG" && arguments[0].Type == SqlType.Bigint)
            {
                return new IntegerAverage();
            }

            return canWrap ? new WrappingSum(aggregate.Result, run) : new StreamAggregate(aggregate);
        }
    }

    /// <summary>For DISTINCT and ORDER BY: buffers all rows' arguments, and aggregates them at the end.</summary>
    private Aggregation WithBufferedArguments(Call call, Scope scope, FunctionCatalog functions, Run run)
    {
        var compiler = functions.CreateCompiler(scope);
        var dialect = functions.Dialect;
        var argumentTexts = call.Arguments.Select(scope.GetCanonicalText).ToList();
        if (call.IsDistinct
            && call.OrderBy.Any(ordering => !argumentTexts.Contains(scope.GetCanonicalText(ordering.Value))))
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                "with DISTINCT, an aggregate can be ordered only by its own arguments");
        }

        var argumentCount = Arguments.Length;
        var sortKeys = call.OrderBy.Select(
            ordering => ValueKeys.ConvertToSortKey(compiler.Compile(ordering.Value), dialect));
        List<Compiled> arguments = [.. Arguments, .. sortKeys];
        var sorts = call.OrderBy.Select((ordering, index) =>
            new SortColumn(argumentCount + index, ordering.IsDescending, ordering.NullsFirst == true)).ToList();

        // PostgreSQL finds the distinct values by sorting, and its users rely on that order.
        if (call.IsDistinct && dialect.Rules.HasStandardGroups && call.Name != "COUNT")
        {
            for (var index = 0; index < argumentCount; index++)
            {
                var column = index;
                if (ValueKeys.HasSortKey(Arguments[index].Type, dialect))
                {
                    column = arguments.Count;
                    arguments.Add(ValueKeys.ConvertToSortKey(Arguments[index], dialect));
                }

                sorts.Add(new SortColumn(column, IsDescending: false, NullsFirst: false));
            }
        }

        sorts.ForEach(sort => RowSorter.CheckIsSortable(arguments[sort.Column].Type ?? SqlType.String, dialect));
        var order = new RowOrder(sorts, dialect.Compare);
        // All groups share one delegate.
        var finish = AggregateBufferedRows;
        var distinctBy = call.IsDistinct
            ? ValueKeys.CreateComparer(arguments.Select(argument => argument.Type), dialect)
            : null;
        return new Aggregation(Result, [.. arguments], () => new ListAccumulator(distinctBy, finish));

        object? AggregateBufferedRows(IReadOnlyCollection<object?[]> rows)
        {
            using var reservation = run.OpenReservation();
            var state = Begin();
            var orderedRows = sorts.Count > 0 ? rows.Order(order) : rows.AsEnumerable();
            foreach (var row in orderedRows)
            {
                var withoutSortKeys = row.Length == argumentCount ? row : row[..argumentCount];
                state.Add(withoutSortKeys, reservation);
            }

            return state.Result();
        }
    }
}
