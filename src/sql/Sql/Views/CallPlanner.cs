using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans the aggregate calls of one step. Calls with equal filters or arguments share them.</summary>
internal sealed class CallPlanner(ViewNode input, ViewContext context)
{
    private readonly Dictionary<string, Compiled> _filtersByText = [];
    private readonly Dictionary<string, Compiled[]> _argumentsByText = [];
    private readonly Dictionary<Compiled[], int> _distinctMultisetsByArguments = [];

    /// <param name="index">The position of the call among those of the step.</param>
    public RunningCall Plan(Call call, int index)
    {
        input.MarkNeeded(Names.GetColumnReferences(call).Select(input.Scope.Find));
        foreach (var argument in call.Arguments)
        {
            context.RejectRelativeTimes(argument, input.Scope);
        }

        var slot = GroupStep.CreateSlot(index, input, context);
        var filter = call.Filter is null ? null : CompileFilter(call.Filter);
        if (call.OrderBy.Count == 0 && TryPlanIncrementalCall(call, slot, filter) is { } incremental)
        {
            return incremental;
        }

        var aggregation = Aggregation.Of(call with { Filter = null }, input.Scope, context.Functions, context.Run);
        return new RunningCall(new RecomputedAggregate(aggregation, slot), aggregation.Arguments, filter);
    }

    private Compiled CompileFilter(Expression filter)
    {
        var text = ExpressionText.Of(filter);
        if (!_filtersByText.TryGetValue(text, out var compiled))
        {
            compiled = context.Compile(filter, input, isCondition: true).Compiled;
            _filtersByText[text] = compiled;
        }

        return compiled;
    }

    /// <returns>Null if the result has to be recomputed from all rows of the group.</returns>
    private RunningCall? TryPlanIncrementalCall(Call call, AggregateSlot slot, Compiled? filter)
    {
        var baseCall = call with { IsDistinct = false, Filter = null };
        var aggregation = Aggregation.Of(baseCall, input.Scope, context.Functions, context.Run);
        if (FindRunningAggregate(baseCall, aggregation, slot) is not { } running)
        {
            return null;
        }

        var planned = new RunningCall(running, ShareArguments(call, aggregation.Arguments), filter);
        if (running is RunningExtreme extreme)
        {
            // DISTINCT changes no minimum or maximum.
            return planned with { Extreme = FindExtremeColumn(call, planned, extreme) };
        }

        if (!call.IsDistinct)
        {
            return planned;
        }

        // With DISTINCT, the removed value may be equal but not identical to the added one, such as 1.0 and 1.00. A
        // function that stores its values would not find it, so only counts and integer sums run incrementally.
        if (running is not (RunningCount or RunningIntegerSum))
        {
            return null;
        }

        var dialect = context.Functions.Dialect;
        if (planned.Arguments is [var value] && ValueKeys.HasSeveralForms(value.Type, dialect))
        {
            planned = planned with { Arguments = [ValueKeys.ConvertToKey(value, dialect)] };
        }

        return planned with { DistinctMultiset = ChooseDistinctMultiset(planned.Arguments, slot) };
    }

    /// <summary>The types count too, because a function may cast its arguments.</summary>
    private Compiled[] ShareArguments(Call call, Compiled[] arguments)
    {
        var texts = string.Join(", ", call.Arguments.Select(ExpressionText.Of));
        var types = string.Join(", ", arguments.Select(argument => argument.Type));
        var key = $"{texts} AS {types}";
        _argumentsByText.TryAdd(key, arguments);
        return _argumentsByText[key];
    }

    /// <summary>Calls with the same arguments share a multiset. Stored state depends on that.</summary>
    private int ChooseDistinctMultiset(Compiled[] arguments, AggregateSlot slot)
    {
        _distinctMultisetsByArguments.TryAdd(arguments, slot.Multiset + 1);
        return _distinctMultisetsByArguments[arguments];
    }

    private (int Column, int Sign)? FindExtremeColumn(Call call, RunningCall planned, RunningExtreme extreme)
    {
        if (!input.IsAppendOnly || call is not { Filter: null, Arguments: [ColumnReference reference] })
        {
            return null;
        }

        var column = input.Scope.Find(reference);
        var isCast = planned.Arguments[0].Type != input.Scope.Columns[column].Type;
        return isCast ? null : (column, extreme.Sign);
    }

    private RunningAggregate? FindRunningAggregate(Call call, Aggregation aggregation, AggregateSlot slot)
    {
        if (context.Functions.Dialect.HasAggregate(call.Name))
        {
            return context.Dialect.FindRunning(call, aggregation, slot);
        }

        return FindRunningCatalogAggregate(call, aggregation, slot);
    }

    private RunningAggregate? FindRunningCatalogAggregate(Call call, Aggregation aggregation, AggregateSlot slot)
    {
        var function = context.Functions.FindAggregate(call, aggregation.Arguments);
        return call.Name switch
        {
            "COUNT" => new RunningCount(),
            _ when slot.IsAppendOnly => new RunningFunction(function, slot.Codec),
            "MIN" or "MAX" when function.Result != SqlType.Double =>
                new RunningExtreme(call.Name == "MAX" ? 1 : -1, slot),
            // Taking a floating-point number out of a sum would leave its rounding error behind.
            "SUM" or "AVG" when function.Remove is not null && aggregation.Arguments[0].Type != SqlType.Double =>
                new RunningFunction(function, slot.Codec),
            "LATEST_BY_OFFSET" or "EARLIEST_BY_OFFSET" => throw ViewContext.CreateUnsupportedError(
                $"{call.Name} over rows that change, which have no offsets", "Pick a row with ROW_NUMBER() instead."),
            _ => null,
        };
    }
}
