using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>Joins whose sides stay as they were written.</summary>
internal static class OuterJoins
{
    /// <param name="kind">As in <see cref="JoinClause"/>.</param>
    public static FromPart Of(FromPart left, FromPart right, string kind, List<Expression> on, ViewContext context)
    {
        var keepsLeft = kind is "LEFT" or "OUTER";
        var keepsRight = kind is "RIGHT" or "OUTER";
        var lateral = right.IsConstant && keepsRight ? null : right.Lateral;
        List<ScopeColumn> selectable = [.. left.Selectable, .. right.Selectable];
        return new FromPart(new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), selectable, conditions =>
        {
            // WHERE cannot filter a side whose missing rows become nulls, and ON cannot filter a side whose rows are all kept.
            List<Expression> Of(FromPart side, bool isKept, bool isPadded) =>
                [.. isPadded ? [] : conditions.FindAll(side.Decides), .. isKept ? [] : on.FindAll(side.Decides)];
            var ofLeft = Of(left, keepsLeft, keepsRight);
            var ofRight = lateral is null ? Of(right, keepsRight, keepsLeft) : [];
            List<Expression> Rest(List<Expression> all) =>
                all.FindAll(condition => !ofLeft.Concat(ofRight).Contains(condition, ReferenceEqualityComparer.Instance));
            var rows = lateral is null
                ? new JoinStep(left.Plan(ofLeft), right.Plan(ofRight), Rest(on), keepsLeft, keepsRight, context).Pairs(selectable)
                : lateral.Join(left.Plan(ofLeft), Rest(on), keepsLeft);
            return rows.Renamed(rows.Scope.Columns, selectable).Where(Rest(conditions), context);
        });
    }

    /// <summary>A join with USING or NATURAL. Each pair of equal columns becomes one, which a star shows first.</summary>
    public static FromPart Using(FromPart left, FromPart right, JoinClause clause, ViewContext context)
    {
        static IEnumerable<string> NamesOf(FromPart side) => side.Selectable.Select(column => column.Name);
        static ScopeColumn Find(FromPart side, string name) => side.Selectable.Single(column => column.Name == name);
        (SqlType Type, Compiled[] Values) Unify(Compiled first, Compiled second) =>
            context.Functions.Dialect.Unify(first, second, "JOIN/USING")!.Value;
        var source = context.NewColumn(SqlType.Boolean).Name;
        var pairs = (clause.IsNatural ? NamesOf(left).Intersect(NamesOf(right)) : clause.Using)
            .Select(name => (Left: Find(left, name), Right: Find(right, name)))
            .ToList();
        var merged = pairs.ConvertAll(pair =>
            new ScopeColumn(source, pair.Left.Name, Unify(new(pair.Left.Type, _ => null), new(pair.Right.Type, _ => null)).Type));
        bool IsPaired(ScopeColumn column) => pairs.Exists(pair => pair.Left == column || pair.Right == column);
        ScopeColumn Shown(ScopeColumn column) => IsPaired(column) ? column with { NeedsSource = true } : column;
        var on = pairs.ConvertAll<Expression>(pair => new Binary("=", RowSteps.NameOf(pair.Left), RowSteps.NameOf(pair.Right)));
        var join = Of(left, right, clause.Kind, on, context);
        List<ScopeColumn> selectable = [.. merged, .. join.Selectable.Where(column => !IsPaired(column))];
        return new FromPart(new Scope([.. join.Scope.Columns.Select(Shown), .. merged]), selectable, conditions =>
        {
            var rows = join.Plan(conditions.FindAll(join.Decides));
            var values = pairs.Select(pair =>
            {
                var first = context.Compile(RowSteps.NameOf(pair.Left), rows);
                var second = context.Compile(RowSteps.NameOf(pair.Right), rows);
                var (type, both) = Unify(first.Compiled, second.Compiled);
                return clause.Kind switch
                {
                    "OUTER" => new RowValue(
                        new Compiled(type, row => both[0].Evaluate(row) ?? both[1].Evaluate(row)), [.. first.Uses, .. second.Uses]),
                    "RIGHT" => second.As(both[1]),
                    _ => first.As(both[0]),
                };
            });
            var own = rows.Scope.Columns.Select((column, index) => (Shown(column), rows.ColumnOf(index)));
            return rows.Select([.. merged.Zip(values), .. own], selectable)
                .Where(conditions.Where(condition => !join.Decides(condition)), context);
        });
    }
}
