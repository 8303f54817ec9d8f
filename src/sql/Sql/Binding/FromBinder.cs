using System.Globalization;
using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>Binds FROM and WHERE of one SELECT.</summary>
internal sealed class FromBinder(Binder binder, BindingScope scope, UsedColumns usedColumns)
{
    private static readonly Scope NoColumns = new([]);

    private readonly HashSet<string> _itemNames = [];
    private int _generatedNameCount;

    private IDialect Dialect => binder.Functions.Dialect;

    public FilterNode Bind(Query query)
    {
        var from = BindJoins(query.From, query.Joins);
        var where = new ExpressionBinder(binder, scope, from.Scope, "WHERE");
        var conditions = where.BindConditions(query.Where);
        usedColumns.AddColumnsOf(conditions);
        return new FilterNode(from, conditions) { Keys = from.Keys, Subqueries = where.Subqueries };
    }

    private static LogicalNode CrossJoin(LogicalNode? left, LogicalNode right) =>
        left is null ? right : new JoinNode(JoinKind.Inner, left, right, On: []);

    private static bool IsJoinedPerRow(LogicalNode node) => node is ItemNode { IsJoinedPerRow: true };

    private static JoinKind GetKind(JoinClause clause) => clause.Kind switch
    {
        "LEFT" => JoinKind.Left,
        "RIGHT" => JoinKind.Right,
        "OUTER" => JoinKind.Full,
        _ => JoinKind.Inner,
    };

    private LogicalNode BindJoins(SourceReference first, IReadOnlyList<JoinClause> joins)
    {
        // A comma binds less tightly than JOIN, so the items before the last comma are collected separately.
        LogicalNode? beforeComma = null;
        var left = BindItem(first, NoColumns);
        foreach (var clause in joins)
        {
            // Each join copies the list of all preceding columns, so reserve memory for that copy.
            var precedingCount = (beforeComma?.Scope.Columns.Count ?? 0) + left.Scope.Columns.Count;
            StatementBudget.Step((long)Sizes.Entry * precedingCount);
            var preceding = CrossJoin(beforeComma, left);
            var right = BindItem(clause.Source, preceding.Scope);
            if (clause.IsComma)
            {
                beforeComma = preceding;
                left = right;
                continue;
            }

            var onColumns = new Scope([.. left.Scope.Columns, .. right.Scope.Columns]);
            if (IsJoinedPerRow(left) || IsJoinedPerRow(right))
            {
                // A lateral item can read the items before the comma, so they join its left side first.
                left = preceding;
                beforeComma = null;
            }

            left = BindJoin(left, right, clause, onColumns);
        }

        return CrossJoin(beforeComma, left);
    }

    /// <param name="onColumns">The columns that ON can name.</param>
    private LogicalNode BindJoin(LogicalNode left, LogicalNode right, JoinClause clause, Scope onColumns)
    {
        var on = new ExpressionBinder(binder, scope, onColumns, "JOIN");
        var conditions = on.BindConditions(clause.On);
        usedColumns.AddColumnsOf(conditions);
        var join = new JoinNode(GetKind(clause), left, right, conditions) { Subqueries = on.Subqueries };
        if (join.KeepsRight && right is ItemNode { Lateral: not null })
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                "a LATERAL query that reads the left side cannot be in a RIGHT or FULL join; use JOIN or LEFT JOIN");
        }

        if (clause is { Before: { } before, After: { } after })
        {
            // Throws if a side has no time.
            TimeWindows.FindTimeColumns(left.Scope, "WITHIN");
            TimeWindows.FindTimeColumns(right.Scope, "WITHIN");
            return join with { Within = (before, after) };
        }

        if (!clause.IsNatural && clause.Using.Count == 0)
        {
            return join;
        }

        var merged = UsingNode.Of(join, clause, GenerateName(), Dialect);
        usedColumns.AddColumnsOf(merged.Pairs.Select(pair => pair.Merged.ToReference()));
        return merged;
    }

    private string GenerateName() => string.Create(CultureInfo.InvariantCulture, $"$F{_generatedNameCount++}");

    /// <param name="preceding">The columns of the items that precede this one in FROM.</param>
    private LogicalNode BindItem(SourceReference reference, Scope preceding)
    {
        if (reference.Joined is { } joined)
        {
            return reference.Alias is null ? BindJoins(joined.From, joined.Joins) : BindAliasedJoin(reference, joined);
        }

        var hasOwnName = reference is { Query: null, Values: null, IsNone: false };
        var name = ReserveName(hasOwnName ? reference.Known : reference.Alias);
        if (!hasOwnName || reference.Function is not null)
        {
            return ApplyAliases(BindDerivedItem(reference, preceding), name, reference);
        }

        var table = binder.BindTableName(reference, scope, usedColumns.Names);
        var item = new ItemNode(table) { Outer = scope.Outer };
        if (table is TableNode && !Dialect.Rules.HasStandardNames)
        {
            return item with { Keys = table.Keys };
        }

        return ApplyAliases(item, name, reference);
    }

    /// <summary>A parenthesized join that has an alias counts as a subquery.</summary>
    private LogicalNode BindAliasedJoin(SourceReference reference, JoinedSources joined)
    {
        var select = QueryPlanner.SelectStar with { From = joined.From, Joins = joined.Joins };
        var branch = new QueryBranch(SetOperator.UnionAll, select, Nested: null);
        var query = new QueryExpression(With: [], [branch], OrderBy: [], Limit: null, Offset: null);
        return BindItem(reference with { Joined = null, Query = query }, NoColumns);
    }

    /// <returns>The name that qualifies an item's columns. Only pull queries in ksqlDB's dialect need none.</returns>
    private string? ReserveName(string? name)
    {
        if (Dialect.Rules.HasStandardNames || scope.IsMaintained)
        {
            name ??= GenerateName();
        }

        if (name is not null && !_itemNames.Add(name))
        {
            throw SqlError.Of(
                SqlError.DuplicateAlias, $"{name} is joined to itself: give one of them another name with AS.");
        }

        return name;
    }

    /// <summary>Binds a subquery, VALUES or a function.</summary>
    private ItemNode BindDerivedItem(SourceReference reference, Scope preceding)
    {
        var itemScope = scope.Enter(reference);
        var isComputed = scope.IsMaintained && !itemScope.IsMaintained;
        var visibleColumns = reference.IsLateral || reference.Function is not null ? preceding : NoColumns;
        OuterColumns? lateral = null;
        if (visibleColumns.Columns.Count > 0 || isComputed)
        {
            lateral = new OuterColumns(visibleColumns, scope.Outer);
            itemScope = itemScope with { Outer = lateral };
        }

        var rows = reference.Query is { } query
            ? binder.BindQuery(query, itemScope)
            : BindComputedRows(reference, itemScope);
        var arguments = lateral?.Arguments ?? [];
        ExpressionBinder.RejectGroupCalls(arguments, "FROM", binder.Functions);
        usedColumns.AddColumnsOf(arguments);
        return new ItemNode(rows) { Lateral = lateral is { IsUsed: true } ? lateral : null, IsComputed = isComputed };
    }

    private ComputedRowsNode BindComputedRows(SourceReference reference, BindingScope itemScope)
    {
        var values = new ExpressionBinder(binder, itemScope, NoColumns, "FROM");
        var rows = Dialect.ComputeRows(reference, values.Bind, binder.Functions, binder.Run);
        return new ComputedRowsNode(rows) { Subqueries = values.Subqueries };
    }

    private ItemNode ApplyAliases(ItemNode item, string? name, SourceReference reference)
    {
        StatementBudget.Step(Sizes.PlanStep + ((long)Sizes.PlanNode * item.Scope.Columns.Count));
        var aliased = item.WithAlias(name);
        if (!Dialect.Rules.HasStandardNames)
        {
            return aliased;
        }

        var named = aliased.WithColumnNames(reference.ColumnAliases);
        return scope.MarkedSources.Contains(name) ? named.WithMarker(name) : named;
    }
}
