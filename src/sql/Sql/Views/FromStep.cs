using System.Collections.Immutable;
using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans FROM and WHERE of one SELECT, and resolves the subqueries in its expressions.</summary>
internal sealed class FromStep(ViewPlanner planner, ImmutableDictionary<string, NamedView> named, ViewContext context)
{
    private static readonly PlannerScope NoNames = new(ImmutableDictionary<string, SharedRows>.Empty, null);

    /// <param name="correlation">Takes the conditions that name outer columns; null outside of a subquery.</param>
    public ViewNode Plan(Query query, Correlation? correlation)
    {
        // The ON of an inner join is as good as WHERE, unless a join adds rows in which its columns are null.
        var from = Join(query.From, query.Joins, query.Joins.Any(join => join.Kind is "RIGHT" or "OUTER") ? null : correlation);
        return Filter(from, Conditions(Names.PartsOf(query.Where), from.Scope, correlation));
    }

    /// <summary>Replaces subqueries, and the names of sources that stand for their rows.</summary>
    public Expression Resolve(Expression expression, Scope scope) => expression.ReplaceColumns(part =>
    {
        if (part is SubQuery query && QueryParts.ReadsSources(query))
        {
            var correlation = new Correlation(scope, context);
            var rows = PlanWithin(query.Query, correlation);
            return JoinedSubquery.Placeholder(query, query.Value is null ? null : Resolve(query.Value, scope), rows, correlation, context);
        }

        var resolved = part is SubQuery || (part is ColumnReference column && !scope.Has(column))
            ? new FromPlanner(context.PullQueries, NoNames, context.Functions, context.Run).Resolve(part, scope, "SELECT")
            : null;
        if (resolved is ColumnReference unknown && context.Functions.Dialect.Rules.HasStandardGroups
            && context.OuterScopes.Any(outer => outer.Has(unknown)))
        {
            // Throws, because the name is an outer column's, which HAVING must not take for an alias.
            scope.Find(unknown);
        }

        return resolved;
    });

    private static Scope Both(IEnumerable<FromPart> parts) => new([.. parts.SelectMany(part => part.Scope.Columns)]);

    private ViewNode PlanWithin(QueryExpression query, Correlation? correlation)
    {
        if (correlation is null)
        {
            return planner.Plan(query, named, null);
        }

        context.OuterScopes.Push(correlation.Outer);
        var rows = planner.Plan(query, named, correlation);
        context.OuterScopes.Pop();
        return rows;
    }

    /// <param name="correlation">Takes the conditions that name outer columns; null if they are refused.</param>
    private List<Expression> Conditions(IEnumerable<Expression> parts, Scope scope, Correlation? correlation)
    {
        var conditions = parts.Where(part => part is not Literal { Value: true })
            .Where(part => part.All.Any(inner => inner is SubQuery) || correlation?.TryTake(part, scope) != true)
            .Select(part => scope.Qualified(Resolve(part, scope)))
            .ToList();
        foreach (var column in conditions.SelectMany(Names.ColumnsOf))
        {
            // Throws for a column of an outer query. No part of FROM would apply its condition.
            scope.Find(column);
        }

        return conditions;
    }

    /// <summary>Conditions with subqueries are applied after all joins.</summary>
    private ViewNode Filter(FromPart part, List<Expression> conditions) => part
        .Plan(conditions.FindAll(condition => !JoinedSubquery.IsIn(condition, context)))
        .Where(conditions.Where(condition => JoinedSubquery.IsIn(condition, context)), context);

    private FromPart Join(SourceReference first, IReadOnlyList<JoinClause> joins, Correlation? correlation)
    {
        // A comma binds less tightly than JOIN, so the items before the last comma are collected separately.
        var before = new List<FromPart>();
        var left = ItemOf(first, new Scope([]));
        foreach (var join in joins)
        {
            var right = ItemOf(join.Source, Both([.. before, left]));
            if (join.IsComma)
            {
                before.Add(left);
                left = right;
                continue;
            }

            if (left.Lateral is not null || right.Lateral is not null)
            {
                left = InnerJoins.Of([.. before, left], [], context);
                before = [];
            }

            var isInner = join.Kind is "INNER" or "CROSS";
            var on = Conditions([.. Names.PartsOf(join.On), .. Within(join, left, right)], Both([left, right]), isInner ? correlation : null);
            if (!isInner && on.Exists(condition => JoinedSubquery.IsIn(condition, context)))
            {
                throw ViewContext.Unsupported("a subquery in the ON of an outer join", "Compute it in a subquery in FROM.");
            }

            left = join.IsNatural || join.Using.Count > 0 ? OuterJoins.Using(left, right, join, context)
                : isInner ? InnerJoins.Of([left, right], on, context)
                : OuterJoins.Of(left, right, join.Kind, on, context);
        }

        return InnerJoins.Of([.. before, left], [], context);
    }

    /// <summary>ksqlDB's WITHIN as a condition.</summary>
    private static IEnumerable<Expression> Within(JoinClause join, FromPart left, FromPart right)
    {
        static ColumnReference TimeOf(FromPart side)
        {
            if (side.Scope.Columns.Where(column => column.Name == "ROWTIME").ToList() is not [var only])
            {
                throw ViewContext.Unsupported("WITHIN unless each side has one ROWTIME", "Compare the times in ON.");
            }

            return RowSteps.NameOf(only);
        }

        Binary Shifted(string sign, TimeSpan by) => new(sign, TimeOf(left), new Literal((long)by.TotalMilliseconds));
        return join is { Before: { } earlier, After: { } later } ? [new Between(TimeOf(right), Shifted("-", earlier), Shifted("+", later))] : [];
    }

    /// <param name="before">The columns of the sources before it.</param>
    private FromPart ItemOf(SourceReference reference, Scope before)
    {
        if (reference.Joined is { } joined)
        {
            var select = QueryPlanner.Everything with { From = joined.From, Joins = joined.Joins };
            var whole = new QueryExpression([], [new QueryBranch(SetOperator.UnionAll, select, null)], [], null, null);
            return reference.Alias is null
                ? Join(joined.From, joined.Joins, null)
                : ItemOf(reference with { Joined = null, Query = whole }, new Scope([]));
        }

        var name = reference is { Query: null, Values: null, IsNone: false } ? reference.Known : reference.Alias;
        name ??= context.NewColumn(SqlType.Boolean).Name;
        if (!QueryParts.ReadsSources(reference))
        {
            return Computed(reference, name, before);
        }

        if (reference.Query is { } query)
        {
            var correlation = reference.IsLateral ? new Correlation(before, context) : null;
            var rows = Named(PlanWithin(query, correlation), name, reference);
            var lateral = correlation is { Arguments.Count: > 0 } ? Lateral.Of(rows, correlation, context) : null;
            return FromPart.Of(rows, context) with { Lateral = lateral };
        }

        if (reference.Function is not null || reference.Values is not null)
        {
            throw ViewContext.Unsupported("a subquery in VALUES or in the arguments of a function in FROM", "Select from the subquery itself.");
        }

        if (reference.Schema is null && named.TryGetValue(reference.Name, out var view))
        {
            view.Uses++;
            var facts = view.Node.Facts
                .Select(fact => fact.Rank is { } rank ? fact with { Rank = rank with { Through = [.. rank.Through, view] } } : fact);
            return FromPart.Of(Named(view.Node.Renamed(view.Node.Scope.Columns, view.Node.Selectable, [.. facts]), name, reference), context);
        }

        if (context.Functions.Dialect.FindSystemTable(reference) is not null)
        {
            throw ViewContext.Unsupported($"the system table {reference.Name}", "Ask such a query once.");
        }

        return FromPart.Of(Named(SourceStep.Of(context.Find(reference), name, context), name, reference), context);
    }

    private Relation Named(Relation rows, string name, SourceReference reference) =>
        context.Functions.Dialect.Rules.HasStandardNames ? rows.As(name).Named(reference.ColumnAliases) : rows.As(name);

    private ViewNode Named(ViewNode node, string name, SourceReference reference)
    {
        var names = Named(ViewPlanner.Describe(node), name, reference);
        // A star shows the columns that have a label.
        return node.Renamed(
            [.. names.Scope.Columns.Select(column => names.Selectable.Contains(column) ? column : column with { Label = null })], names.Selectable);
    }

    /// <summary>A part that reads no source, such as VALUES or UNNEST. It is evaluated as in a query that is asked once.</summary>
    private FromPart Computed(SourceReference reference, string name, Scope before)
    {
        var outer = new OuterColumns(before, null);
        var within = NoNames with { Outer = outer };
        var select = QueryPlanner.Everything with { From = reference with { IsLateral = false } };
        var rows = reference.IsNone
            ? Relation.Of([], () => new object?[][] { [] }.ToAsyncEnumerable())
            : Named(context.PullQueries.Plan(new QueryBranch(SetOperator.UnionAll, select, null), within), name, reference);
        var gate = new Lock();
        List<object?[]> Read(object?[] arguments)
        {
            lock (gate)
            {
                outer.Values = arguments;
                // Nothing in it reads a topic, so this does not block.
                return [.. rows.Read().ToBlockingEnumerable()];
            }
        }

        var constants = new Lazy<List<object?[]>>(() => Read([]));
        var node = new ViewNode("Constant rows", rows.Scope.Columns)
        {
            Selectable = rows.Selectable,
            Build = (topology, _) => topology.Constants(constants.Value),
        };
        return FromPart.Of(node, context) with
        {
            IsConstant = !outer.IsUsed,
            Lateral = Lateral.Of(rows.Scope, outer.Arguments, outer.IsUsed ? Read : _ => constants.Value, context),
        };
    }
}
