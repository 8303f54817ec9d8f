using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>Plans the joins that cannot be reordered: outer joins, and joins with USING or NATURAL.</summary>
internal static class OuterJoins
{
    /// <param name="kind">As in <see cref="JoinClause"/>.</param>
    public static FromPart Of(FromPart left, FromPart right, string kind, List<Expression> on, ViewContext context)
    {
        var keepsLeft = kind is "LEFT" or "OUTER";
        var keepsRight = kind is "RIGHT" or "OUTER";
        var lateral = right.IsConstant && keepsRight ? null : right.Lateral;
        List<ScopeColumn> selectable = [.. left.Selectable, .. right.Selectable];
        return new FromPart(new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), selectable, PlanJoin);

        ViewNode PlanJoin(List<Expression> where)
        {
            var leftFilters = FindFilters(left, where, isKept: keepsLeft, isPadded: keepsRight);
            var rightFilters = lateral is null
                ? FindFilters(right, where, isKept: keepsRight, isPadded: keepsLeft)
                : [];
            bool IsNotPushedDown(Expression condition) =>
                !leftFilters.Concat(rightFilters).Contains(condition, ReferenceEqualityComparer.Instance);

            var leftRows = left.Plan(leftFilters);
            ViewNode rows;
            if (lateral is null)
            {
                var rightRows = right.Plan(rightFilters);
                var join =
                    new JoinStep(leftRows, rightRows, on.FindAll(IsNotPushedDown), keepsLeft, keepsRight, context);
                rows = join.CreateJoinNode(selectable);
            }
            else
            {
                rows = lateral.Join(leftRows, on.FindAll(IsNotPushedDown), keepsLeft);
            }

            return rows.WithColumnNames(rows.Scope.Columns, selectable).Where(where.FindAll(IsNotPushedDown), context);
        }

        // WHERE cannot filter a side whose missing rows become nulls, and ON cannot filter a side whose rows are all
        // kept.
        List<Expression> FindFilters(FromPart side, List<Expression> where, bool isKept, bool isPadded)
        {
            var filters = new List<Expression>();
            if (!isPadded)
            {
                filters.AddRange(where.FindAll(side.CanEvaluate));
            }

            if (!isKept)
            {
                filters.AddRange(on.FindAll(side.CanEvaluate));
            }

            return filters;
        }
    }

    /// <summary>
    /// Plans USING or NATURAL. Each pair of join columns is merged into one column, which <c>SELECT *</c> lists first.
    /// </summary>
    public static FromPart PlanUsingJoin(FromPart left, FromPart right, JoinClause clause, ViewContext context)
    {
        var generatedSourceName = context.NewColumn(SqlType.Boolean).Name;
        var names = clause.IsNatural ? GetColumnNames(left).Intersect(GetColumnNames(right)) : clause.Using;
        var pairs = names.Select(name => (Left: FindColumn(left, name), Right: FindColumn(right, name))).ToList();
        var merged = pairs.ConvertAll(
            pair => new ScopeColumn(
                generatedSourceName, pair.Left.Name, GetCommonType(pair.Left, pair.Right, context)));
        var on = pairs.ConvertAll<Expression>(
            pair => new Binary("=", RowSteps.ToReference(pair.Left), RowSteps.ToReference(pair.Right)));
        var join = Of(left, right, clause.Kind, on, context);
        List<ScopeColumn> selectable = [.. merged, .. join.Selectable.Where(column => !IsPaired(column))];
        return new FromPart(
            new Scope([.. join.Scope.Columns.Select(RequireQualifier), .. merged]), selectable, PlanJoin);

        ViewNode PlanJoin(List<Expression> conditions)
        {
            var rows = join.Plan(conditions.FindAll(join.CanEvaluate));
            var mergedValues = pairs.Select(pair => MergeValues(pair.Left, pair.Right, rows, clause.Kind, context));
            var originals = rows.Scope.Columns.Select(
                (column, index) => (RequireQualifier(column), rows.GetColumnValue(index)));
            return rows.Select([.. merged.Zip(mergedValues), .. originals], selectable)
                .Where(conditions.Where(condition => !join.CanEvaluate(condition)), context);
        }

        bool IsPaired(ScopeColumn column) => pairs.Exists(pair => pair.Left == column || pair.Right == column);

        // An unqualified name now means the merged column.
        ScopeColumn RequireQualifier(ScopeColumn column) =>
            IsPaired(column) ? column with { NeedsSource = true } : column;
    }

    private static IEnumerable<string> GetColumnNames(FromPart side) => side.Selectable.Select(column => column.Name);

    private static ScopeColumn FindColumn(FromPart side, string name) =>
        side.Selectable.Single(column => column.Name == name);

    private static (SqlType Type, Compiled[] Values) UnifyTypes(Compiled left, Compiled right, ViewContext context) =>
        context.Functions.Dialect.Unify(left, right, "JOIN/USING")!.Value;

    private static SqlType GetCommonType(ScopeColumn left, ScopeColumn right, ViewContext context) =>
        UnifyTypes(new Compiled(left.Type, _ => null), new Compiled(right.Type, _ => null), context).Type;

    private static RowValue MergeValues(
        ScopeColumn left, ScopeColumn right, ViewNode rows, string kind, ViewContext context)
    {
        var leftValue = context.Compile(RowSteps.ToReference(left), rows);
        var rightValue = context.Compile(RowSteps.ToReference(right), rows);
        var (type, casts) = UnifyTypes(leftValue.Compiled, rightValue.Compiled, context);
        switch (kind)
        {
            case "OUTER":
                var coalesced = new Compiled(type, row => casts[0].Evaluate(row) ?? casts[1].Evaluate(row));
                return new RowValue(coalesced, [.. leftValue.Uses, .. rightValue.Uses]);
            case "RIGHT":
                return rightValue.As(casts[1]);
            default:
                return leftValue.As(casts[0]);
        }
    }
}
