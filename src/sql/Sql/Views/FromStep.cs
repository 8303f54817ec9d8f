using System.Collections.Immutable;
using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans FROM and WHERE of one SELECT, and resolves the subqueries in its expressions.</summary>
internal sealed class FromStep(
    ViewPlanner planner, ImmutableDictionary<string, NamedView> namedQueries, ViewContext context)
{
    private static readonly PlannerScope EmptyPlannerScope = new(ImmutableDictionary<string, SharedRows>.Empty, null);

    /// <param name="correlation">Takes the conditions that name outer columns; null outside of a subquery.</param>
    public ViewNode Plan(Query query, Correlation? correlation)
    {
        // The ON of an inner join is equivalent to WHERE, unless a join adds rows in which its columns are null.
        var padsLeftSide = query.Joins.Any(join => join.Kind is "RIGHT" or "OUTER");
        var joinCorrelation = padsLeftSide ? null : correlation;
        var from = PlanJoins(query.From, query.Joins, joinCorrelation);
        return ApplyConditions(from, ResolveConditions(Names.SplitConjunction(query.Where), from.Scope, correlation));
    }

    /// <summary>Resolves subqueries, and whole-row references such as t in <c>row_to_json(t)</c>.</summary>
    public Expression Resolve(Expression expression, Scope scope) => expression.ReplaceColumns(part =>
    {
        if (part is SubQuery query && QueryParts.ReadsSources(query))
        {
            var correlation = new Correlation(scope, context);
            var rows = PlanSubquery(query.Query, correlation);
            var operand = query.Value is null ? null : Resolve(query.Value, scope);
            return JoinedSubquery.CreatePlaceholder(query, operand, rows, correlation, context);
        }

        var isUnknownColumn = part is ColumnReference column && !scope.HasColumn(column);
        if (part is not SubQuery && !isUnknownColumn)
        {
            return null;
        }

        var pullPlanner = new FromPlanner(context.PullQueries, EmptyPlannerScope, context.Functions, context.Run);
        var resolved = pullPlanner.Resolve(part, scope, "SELECT");
        if (resolved is ColumnReference unknown && context.Functions.Dialect.Rules.HasStandardGroups
            && context.OuterScopes.Any(outer => outer.HasColumn(unknown)))
        {
            // This call throws. The name refers to an outer column, and HAVING must not mistake it for a select alias.
            scope.Find(unknown);
        }

        return resolved;
    });

    private static Scope CombineScopes(IEnumerable<FromPart> parts) =>
        new([.. parts.SelectMany(part => part.Scope.Columns)]);

    private ViewNode PlanSubquery(QueryExpression query, Correlation? correlation)
    {
        if (correlation is null)
        {
            return planner.Plan(query, namedQueries, null);
        }

        context.OuterScopes.Push(correlation.Outer);
        var rows = planner.Plan(query, namedQueries, correlation);
        context.OuterScopes.Pop();
        return rows;
    }

    /// <param name="correlation">Takes the conditions that name outer columns; null if they are refused.</param>
    private List<Expression> ResolveConditions(IEnumerable<Expression> parts, Scope scope, Correlation? correlation)
    {
        var conditions = new List<Expression>();
        foreach (var part in parts.Where(part => part is not Literal { Value: true }))
        {
            var hasSubquery = part.All.Any(inner => inner is SubQuery);
            if (!hasSubquery && correlation is not null && correlation.TryTakeCondition(part, scope))
            {
                continue;
            }

            conditions.Add(scope.QualifyColumns(Resolve(part, scope)));
        }

        foreach (var column in conditions.SelectMany(Names.GetColumnReferences))
        {
            // Throws if an outer query's column remains. Otherwise no part of FROM would ever apply that condition.
            scope.Find(column);
        }

        return conditions;
    }

    /// <summary>Conditions with subqueries are applied after all joins.</summary>
    private ViewNode ApplyConditions(FromPart part, List<Expression> conditions) => part
        .Plan(conditions.FindAll(condition => !JoinedSubquery.OccursIn(condition, context)))
        .Where(conditions.Where(condition => JoinedSubquery.OccursIn(condition, context)), context);

    private FromPart PlanJoins(SourceReference first, IReadOnlyList<JoinClause> joins, Correlation? correlation)
    {
        // A comma binds less tightly than JOIN, so the items before the last comma are collected separately.
        var beforeComma = new List<FromPart>();
        var left = PlanItem(first, new Scope([]));
        foreach (var join in joins)
        {
            var right = PlanItem(join.Source, CombineScopes([.. beforeComma, left]));
            if (join.IsComma)
            {
                beforeComma.Add(left);
                left = right;
                continue;
            }

            if (left.Lateral is not null || right.Lateral is not null)
            {
                left = InnerJoins.Of([.. beforeComma, left], [], context);
                beforeComma = [];
            }

            left = PlanJoin(left, right, join, correlation);
        }

        return InnerJoins.Of([.. beforeComma, left], [], context);
    }

    private FromPart PlanJoin(FromPart left, FromPart right, JoinClause join, Correlation? correlation)
    {
        var isInner = join.Kind is "INNER" or "CROSS";
        List<Expression> parts = [.. Names.SplitConjunction(join.On), .. TranslateWithinClause(join, left, right)];
        var on = ResolveConditions(parts, CombineScopes([left, right]), isInner ? correlation : null);
        if (!isInner && on.Exists(condition => JoinedSubquery.OccursIn(condition, context)))
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery in the ON of an outer join", "Compute it in a subquery in FROM.");
        }

        if (join.IsNatural || join.Using.Count > 0)
        {
            return OuterJoins.PlanUsingJoin(left, right, join, context);
        }

        if (isInner)
        {
            return InnerJoins.Of([left, right], on, context);
        }

        return OuterJoins.Of(left, right, join.Kind, on, context);
    }

    /// <summary>Translates ksqlDB's WITHIN clause into a BETWEEN condition on ROWTIME.</summary>
    private static IEnumerable<Expression> TranslateWithinClause(JoinClause join, FromPart left, FromPart right)
    {
        static ColumnReference FindRowTime(FromPart side)
        {
            if (side.Scope.Columns.Where(column => column.Name == "ROWTIME").ToList() is not [var only])
            {
                throw ViewContext.CreateUnsupportedError(
                    "WITHIN unless each side has one ROWTIME", "Compare the times in ON.");
            }

            return RowSteps.ToReference(only);
        }

        if (join is not { Before: { } before, After: { } after })
        {
            return [];
        }

        var earliest = new Binary("-", FindRowTime(left), new Literal((long)before.TotalMilliseconds));
        var latest = new Binary("+", FindRowTime(left), new Literal((long)after.TotalMilliseconds));
        return [new Between(FindRowTime(right), earliest, latest)];
    }

    /// <param name="precedingColumns">The columns of the sources that precede this item in FROM.</param>
    private FromPart PlanItem(SourceReference reference, Scope precedingColumns)
    {
        if (reference.Joined is { } joined)
        {
            if (reference.Alias is null)
            {
                return PlanJoins(joined.From, joined.Joins, correlation: null);
            }

            // A join in parentheses with an alias counts as a subquery.
            var select = QueryPlanner.SelectStar with { From = joined.From, Joins = joined.Joins };
            var branch = new QueryBranch(SetOperator.UnionAll, select, Nested: null);
            var subquery = new QueryExpression(With: [], [branch], OrderBy: [], Limit: null, Offset: null);
            return PlanItem(reference with { Joined = null, Query = subquery }, new Scope([]));
        }

        var name = reference is { Query: null, Values: null, IsNone: false } ? reference.Known : reference.Alias;
        // An unnamed item needs a unique name. The generated column is used only for its name.
        name ??= context.NewColumn(SqlType.Boolean).Name;
        if (!QueryParts.ReadsSources(reference))
        {
            return PlanComputedItem(reference, name, precedingColumns);
        }

        if (reference.Query is { } query)
        {
            var correlation = reference.IsLateral ? new Correlation(precedingColumns, context) : null;
            var rows = ApplyAliases(PlanSubquery(query, correlation), name, reference);
            var lateral = correlation is { Arguments.Count: > 0 }
                ? Lateral.ForSubquery(rows, correlation, context)
                : null;
            return FromPart.Of(rows, context) with { Lateral = lateral };
        }

        if (reference.Function is not null || reference.Values is not null)
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery in VALUES or in the arguments of a function in FROM", "Select from the subquery itself.");
        }

        if (reference.Schema is null && namedQueries.TryGetValue(reference.Name, out var view))
        {
            view.ReaderCount++;
            var node = view.Node;
            var facts = node.Facts.Select(fact => TrackRankThrough(view, fact));
            var withFacts = node.WithColumnNames(node.Scope.Columns, node.Selectable, [.. facts]);
            return FromPart.Of(ApplyAliases(withFacts, name, reference), context);
        }

        if (context.Functions.Dialect.FindSystemTable(reference) is not null)
        {
            throw ViewContext.CreateUnsupportedError($"the system table {reference.Name}", "Ask such a query once.");
        }

        var sourceNode = SourceStep.Of(context.FindSource(reference), name, context);
        return FromPart.Of(ApplyAliases(sourceNode, name, reference), context);
    }

    private static ColumnFact TrackRankThrough(NamedView view, ColumnFact fact)
    {
        if (fact.Rank is not { } rank)
        {
            return fact;
        }

        return fact with { Rank = rank with { Through = [.. rank.Through, view] } };
    }

    private Relation ApplyAliases(Relation rows, string name, SourceReference reference)
    {
        var aliased = rows.WithAlias(name);
        return context.Functions.Dialect.Rules.HasStandardNames
            ? aliased.WithColumnNames(reference.ColumnAliases)
            : aliased;
    }

    private ViewNode ApplyAliases(ViewNode node, string name, SourceReference reference)
    {
        var names = ApplyAliases(ViewPlanner.ToEmptyRelation(node), name, reference);
        // SELECT * includes every column that has a label, so remove the labels of hidden columns.
        return node.WithColumnNames(
            [
                .. names.Scope.Columns.Select(
                    column => names.Selectable.Contains(column) ? column : column with { Label = null }),
            ],
            names.Selectable);
    }

    /// <summary>A part that reads no source, such as VALUES or UNNEST. It is evaluated as in a pull query.</summary>
    private FromPart PlanComputedItem(SourceReference reference, string name, Scope precedingColumns)
    {
        var outer = new OuterColumns(precedingColumns, null);
        Relation rows;
        if (reference.IsNone)
        {
            // A SELECT without FROM reads one row without columns.
            rows = Relation.Of([], () => new object?[][] { [] }.ToAsyncEnumerable());
        }
        else
        {
            var select = QueryPlanner.SelectStar with { From = reference with { IsLateral = false } };
            var branch = new QueryBranch(SetOperator.UnionAll, select, null);
            rows = ApplyAliases(
                context.PullQueries.Plan(branch, EmptyPlannerScope with { Outer = outer }), name, reference);
        }

        var gate = new Lock();
        List<object?[]> ComputeRows(object?[] arguments)
        {
            lock (gate)
            {
                outer.Values = arguments;
                // These rows are computed without reading a topic, so the enumeration does not block.
                return [.. rows.Read().ToBlockingEnumerable()];
            }
        }

        var constants = new Lazy<List<object?[]>>(() => ComputeRows([]));
        var node = new ViewNode("Constant rows", rows.Scope.Columns)
        {
            Selectable = rows.Selectable,
            Build = (topology, _) => topology.CreateConstantRelation(constants.Value),
        };
        return FromPart.Of(node, context) with
        {
            IsConstant = !outer.IsUsed,
            Lateral = Lateral.ForComputedRows(
                rows.Scope, outer.Arguments, outer.IsUsed ? ComputeRows : _ => constants.Value, context),
        };
    }
}
