using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>A subquery in an expression of a view. A join adds its value to the rows as a column.</summary>
/// <param name="rows">The planned subquery: its result columns, followed by the hidden correlation columns.</param>
internal sealed class JoinedSubquery(SubQueryKind kind, ViewNode rows, Correlation correlation, ViewContext context)
{
    private int ResultCount => rows.Width - correlation.CarriedColumns.Count;

    /// <summary>Makes the planned subquery available to <see cref="JoinSubqueries"/>.</summary>
    public static void Register(Subquery subquery, ViewNode rows, Correlation correlation, ViewContext context)
    {
        if (subquery.Kind == SubQueryKind.Array)
        {
            // The parser also represents the subqueries of ANY, ALL and multi-column IN as arrays.
            throw ViewContext.CreateUnsupportedError(
                "ARRAY(SELECT …), or a subquery behind ANY, ALL or the IN of several columns",
                "Use EXISTS, or select array_agg, min or max.");
        }

        context.Subqueries.Add(subquery, new JoinedSubquery(subquery.Kind, rows, correlation, context));

        // This runs only if an expression is evaluated without the join.
        subquery.Execute = (_, _) => throw ViewContext.CreateUnsupportedError(
            "a subquery in this place", "Compute it in the select list of a subquery.");
    }

    public static bool OccursIn(Expression expression) =>
        expression.All.Any(part => part is SubqueryValue { Subquery.IsJoined: true });

    /// <summary>Joins the subqueries of some expressions, and replaces them by their columns.</summary>
    /// <param name="isCondition">Whether the expressions are filters, for which null is equivalent to false.</param>
    public static ViewNode JoinSubqueries(
        ViewNode input, List<Expression> expressions, ViewContext context, bool isCondition = false)
    {
        if (context.Subqueries.Count == 0)
        {
            return input;
        }

        var joined = new Dictionary<string, Expression>();
        for (var i = 0; i < expressions.Count; i++)
        {
            var wholeCondition = isCondition ? expressions[i] : null;
            expressions[i] = ReplaceSubqueries(expressions[i], wholeCondition);
        }

        return input;

        Expression ReplaceSubqueries(Expression expression, Expression? condition) => expression.Replace(part =>
        {
            if (part is not SubqueryValue { Subquery.IsJoined: true } computed)
            {
                return null;
            }

            var text = ExpressionText.Of(computed);
            if (!joined.TryGetValue(text, out var value))
            {
                var arguments = computed.Arguments.Select(argument => ReplaceSubqueries(argument, null)).ToList();
                var subquery = context.Subqueries[computed.Subquery];
                (input, value) = subquery.JoinToInput(input, arguments, ReferenceEquals(part, condition));
                joined[text] = value;
            }

            return value;
        });
    }

    /// <summary>The rows with generated column names, so that none collides with those of the outer query.</summary>
    private ViewNode HideResultNames()
    {
        var results = rows.Scope.Columns.Take(ResultCount)
            .Select(column => context.NewColumn(column.Type) with { Label = column.Name });
        List<ScopeColumn> columns = [.. results, .. rows.Scope.Columns.Skip(ResultCount)];
        return rows.WithColumnNames(columns, [.. rows.Facts.Select(fact => fact with { Rank = null })]);
    }

    private (ViewNode, Expression) JoinToInput(ViewNode input, List<Expression> arguments, bool isCondition)
    {
        var on = correlation.GetJoinConditions(arguments);
        var inner = HideResultNames();
        if (kind == SubQueryKind.Exists)
        {
            // A subquery with a default row, such as a global aggregation, always has a row.
            return correlation.DefaultRow is null ? AddSemiJoin(input, inner, on) : (input, new Literal(true));
        }

        if (kind == SubQueryKind.Value || correlation.DefaultRow is not null)
        {
            var (single, column) = ReduceToSingleRow(inner);
            var defaults = new object?[single.Width];
            defaults[column] = correlation.DefaultRow?[0];
            var result = single.Scope.Columns[column].ToReference();
            var node = new JoinStep(input, single, on, keepsLeft: true, keepsRight: false, context)
                .CreateJoinNode(defaults);
            if (kind == SubQueryKind.Value)
            {
                return (node, result);
            }

            return (node, ToInResult(new Binary("=", arguments[^1], result)));
        }

        return JoinInSubquery(input, inner, on, operand: arguments[^1], isCondition);
    }

    private (ViewNode, Expression) JoinInSubquery(
        ViewNode input, ViewNode inner, List<Expression> on, Expression operand, bool isCondition)
    {
        var item = inner.Scope.Columns[0].ToReference();
        // Remove duplicates, so that another copy of an item does not cause the outer rows to be evaluated again.
        var items = inner.Keys.Count > 0 ? inner : RemoveDuplicateRows(inner);
        (input, var found) = AddSemiJoin(input, items, [.. on, new Binary("=", operand, item)]);
        if (isCondition || !context.Functions.Dialect.Rules.HasThreeValuedLogic)
        {
            return (input, found);
        }

        // Without a match, the result is null if either operand of any comparison was null.
        var nullCandidates = correlation.UsesOnlyEqualities ? ReduceToNullFlags(inner) : inner;
        (input, var isUnknown) = AddSemiJoin(input, nullCandidates, [.. on, CreateUnknownTest(operand, item)]);
        return (input,
            new Case(null, [(found, new Literal(true)), (isUnknown, new Literal(null))], new Literal(false)));
    }

    private ViewNode RemoveDuplicateRows(ViewNode node) =>
        new OrderSteps(context).PlanDistinct(node, [.. Enumerable.Range(0, node.Width)], "Distinct");

    /// <summary>Without three-valued logic, IN gives false in place of null.</summary>
    private Expression ToInResult(Expression test)
    {
        if (context.Functions.Dialect.Rules.HasThreeValuedLogic)
        {
            return test;
        }

        return new Case(null, [(test, new Literal(true))], new Literal(false));
    }

    private Binary CreateUnknownTest(Expression value, ColumnReference item)
    {
        var isValueNull = new IsNull(new Call("COALESCE", [value]));
        // With a correlation by equality, the item column already holds the null flag.
        Expression isItemNull = correlation.UsesOnlyEqualities ? item : new IsNull(new Call("COALESCE", [item]));
        return new Binary("OR", isValueNull, isItemNull);
    }

    /// <summary>
    /// Replaces each item with an is-null flag and removes duplicates, leaving at most two rows per key.
    /// </summary>
    /// <remarks>The flags change far less often than the items, so they are cheaper to join.</remarks>
    private ViewNode ReduceToNullFlags(ViewNode inner)
    {
        var isNull = new RowValue(new Compiled(SqlType.Boolean, row => row[0] is null), [0]);
        var carried = inner.Scope.Columns.Select((column, index) => (column, inner.GetColumnValue(index))).Skip(1);
        var flags = inner.Select([(inner.Scope.Columns[0] with { Type = SqlType.Boolean }, isNull), .. carried]);
        return RemoveDuplicateRows(flags);
    }

    private (ViewNode, Expression) AddSemiJoin(ViewNode input, ViewNode inner, List<Expression> on)
    {
        // Reduce the inner side to one row per key. The outer rows are then updated only when a key gains its first
        // inner row or loses its last.
        if (kind == SubQueryKind.Exists && correlation.UsesOnlyEqualities)
        {
            int[] key = [.. Enumerable.Range(ResultCount, correlation.CarriedColumns.Count)];
            inner = new OrderSteps(context).PlanDistinct(inner, key, "Distinct");
        }

        var node = new JoinStep(input, inner, on, keepsLeft: true, keepsRight: false, context).CreateSemiJoinNode();
        return (node, node.Scope.Columns[^1].ToReference());
    }

    /// <returns>At most one row for each outer row, and the column of its value.</returns>
    private (ViewNode, int) ReduceToSingleRow(ViewNode inner)
    {
        int[] key = [.. Enumerable.Range(1, inner.Width - 1)];
        if (!correlation.UsesOnlyEqualities)
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery for a value that compares with the outer row by other than =", "Write it as a join.");
        }

        if (inner.Keys.Any(unique => unique.Columns.All(key.Contains)))
        {
            return (inner, 0);
        }

        inner.MarkNeeded([0, .. key]);
        var function = new RunningSingle(GroupStep.CreateSlot(0, inner, context));
        RunningCall[] calls = [new RunningCall(function, [inner.GetColumnValue(0).Compiled], Filter: null)];
        var aggregator = RowAggregator.Of(inner, key, calls, marker: -1, context);
        var single = GroupStep.Aggregate(
            "Single row", inner, key, calls, aggregator, context, [inner.Scope.Columns[0]]);
        return (single.WithColumnNames([.. inner.Scope.Columns.Skip(1), inner.Scope.Columns[0]]), key.Length);
    }
}
