using System.Globalization;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Plans FROM and WHERE of one SELECT, and resolves the names in its expressions.</summary>
internal sealed class FromPlanner(QueryPlanner queries, PlannerScope enclosing, FunctionCatalog functions, Run run)
{
    private readonly HashSet<string> _sourceNames = [];

    /// <summary>
    /// The names of all columns that the SELECT uses. The other columns of its sources are not decoded.
    /// </summary>
    private readonly HashSet<string> _usedColumns = [];
    private int _generatedNameCount;

    /// <summary>The rows of FROM, its joins and WHERE.</summary>
    public Relation Plan(Query query)
    {
        var from = PlanJoins(query.From, query.Joins);
        return from.Filter(ResolveConditions(query.Where, from.Scope, "WHERE"));
    }

    /// <summary>Notes that the columns of these expressions are needed.</summary>
    public void MarkColumnsUsed(IEnumerable<Expression> expressions) =>
        _usedColumns.UnionWith(
            expressions.SelectMany(expression => expression.All)
                .OfType<ColumnReference>()
                .Select(column => column.Name));

    /// <summary>Plans the subqueries in an expression, and resolves references to the outer query.</summary>
    public Expression Resolve(Expression expression, Scope scope, string clause) =>
        Resolve(expression, scope, clause, enclosing);

    private Expression Resolve(Expression expression, Scope scope, string clause, PlannerScope plannerScope) =>
        expression.ReplaceColumns(part =>
        {
            switch (part)
            {
                case SubQuery query:
                    var outer = new OuterColumns(scope, plannerScope.Outer);
                    var rows = queries.Plan(query.Query, plannerScope with { Outer = outer });
                    var operand = query.Value is null ? null : Resolve(query.Value, scope, clause, plannerScope);
                    return SubQueries.Plan(query, operand, rows, outer, functions, run);
                case Call call when plannerScope.Outer is not null && functions.IsAggregate(call):
                    return ResolveAggregate(call, scope, clause, plannerScope);
                case ColumnReference column when !scope.HasColumn(column):
                    var resolved = plannerScope.Outer?.Find(column) ?? FindWholeRowReference(column, scope);
                    if (resolved is null && column.Name is "ROWPARTITION" or "ROWOFFSET")
                    {
                        throw new SqlException($"`{column.Name}` cannot be used in the {clause} of a pull query.");
                    }

                    return resolved ?? part;
                default:
                    return null;
            }
        });

    /// <summary>An aggregate in a subquery belongs to an outer query if it names only outer columns.</summary>
    /// <returns>Null if the call needs no special treatment.</returns>
    private Expression? ResolveAggregate(Call call, Scope scope, string clause, PlannerScope plannerScope)
    {
        var outer = plannerScope.Outer!;
        if (call.All.Any(part => part is SubQuery))
        {
            var resolved = call.Replace(
                part => ReferenceEquals(part, call) ? null : Resolve(part, scope, clause, plannerScope));
            var namesOuterRow = resolved.All.Any(part => part is Computed { Text: ['o', 'u', 't', ..] });
            if (namesOuterRow && Names.GetColumnReferences(resolved).Count == 0)
            {
                throw SqlError.Of(
                    SqlError.FeatureNotSupported,
                    "an aggregate of outer columns cannot hold a subquery; compute it in the outer query");
            }

            return resolved;
        }

        var columns = Names.GetColumnReferences(call);
        if (columns.Count == 0 || columns.Exists(scope.HasColumn) || !columns.TrueForAll(outer.HasColumn))
        {
            return null;
        }

        queries.HasOuterAggregate = true;
        return outer.AddAggregate(call, (lifted, input) => Aggregation.Of(lifted, input, functions, run).Result);
    }

    /// <summary>
    /// In PostgreSQL's dialect, the name of a source stands for its row, as in <c>row_to_json(t)</c>.
    /// </summary>
    private Computed? FindWholeRowReference(ColumnReference reference, Scope scope)
    {
        var columns = scope.Columns.Where(column => column.Source == reference.Name && column.Label is not null)
            .ToList();
        if (!functions.Dialect.Rules.HasStandardNames || reference.Source is not null || columns.Count == 0)
        {
            return null;
        }

        var type = new StructType([.. columns.Select(column => (column.Label!, column.Type))]);
        return new Computed(
            "row",
            [.. columns.Select(column => new ColumnReference(column.Source, column.Name))],
            values => new Compiled(type, row => values.Select(value => value.Evaluate(row)).ToArray()));
    }

    /// <summary>
    /// Splits a condition at its ANDs. Column references are qualified with their source, so that each conjunct keeps
    /// its meaning when it is pushed down to a part of FROM.
    /// </summary>
    private List<Expression> ResolveConditions(Expression? condition, Scope scope, string clause)
    {
        var compiler = functions.CreateCompiler(scope);
        var parts = Names.SplitConjunction(condition).Select(part => Resolve(part, scope, clause)).ToList();
        if (functions.Dialect.Rules.HasStandardGroups)
        {
            Results.RejectGroupCalls(parts, clause, functions);
        }

        // Compiled only for validation here.
        parts.ForEach(part => compiler.Condition(part));
        MarkColumnsUsed(parts);
        return [.. parts.Where(part => part is not Literal { Value: true }).Select(scope.QualifyColumns)];
    }

    private FromNode PlanJoins(SourceReference first, IReadOnlyList<JoinClause> joins)
    {
        // A comma binds less tightly than JOIN, so collect the items before the last comma separately.
        var beforeComma = new List<FromNode>();
        var left = PlanItem(first, new Scope([]));
        foreach (var join in joins)
        {
            // Each join copies the list of all preceding columns, so reserve memory for that copy.
            StatementBudget.Step(Sizes.Entry * beforeComma.Append(left).Sum(node => (long)node.Scope.Columns.Count));
            var right = PlanItem(
                join.Source, new Scope([.. beforeComma.Append(left).SelectMany(node => node.Scope.Columns)]));
            if (join.IsComma)
            {
                beforeComma.Add(left);
                left = right;
                continue;
            }

            var conditions = ResolveConditions(
                join.On, new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), "JOIN");
            if (left.Lateral is not null || right.Lateral is not null)
            {
                left = JoinedSet.Of([.. beforeComma, left], [], functions, run);
                beforeComma = [];
            }

            if (join.IsNatural || join.Using.Count > 0)
            {
                left = MergedColumns.Of(left, right, join, GenerateSourceName(), functions, run);
                _usedColumns.UnionWith(
                    left.Scope.Columns.Where(column => column.NeedsSource).Select(column => column.Name));
            }
            else if (functions.Dialect.Rules.ReordersJoins && join.Kind is "INNER" or "CROSS")
            {
                left = JoinedSet.Of([left, right], conditions, functions, run);
            }
            else
            {
                left = new JoinedPair(left, right, join, conditions, functions, run);
            }
        }

        return JoinedSet.Of([.. beforeComma, left], [], functions, run);
    }

    private string GenerateSourceName() => string.Create(CultureInfo.InvariantCulture, $"$F{_generatedNameCount++}");

    /// <param name="precedingColumns">The columns of the sources that precede this item in FROM.</param>
    private FromNode PlanItem(SourceReference reference, Scope precedingColumns)
    {
        if (reference.Joined is { } joined)
        {
            return reference.Alias is null ? PlanJoins(joined.From, joined.Joins) : PlanAliasedJoin(reference, joined);
        }

        var isNamed = reference is { Query: null, Values: null, IsNone: false };
        var name = isNamed ? reference.Known : reference.Alias;
        if (name is null && functions.Dialect.Rules.HasStandardNames)
        {
            name = GenerateSourceName();
        }

        if (name is not null && !_sourceNames.Add(name))
        {
            throw SqlError.Of(
                SqlError.DuplicateAlias, $"{name} is joined to itself: give one of them another name with AS.");
        }

        if (isNamed && reference.Function is null)
        {
            return PlanNamedItem(reference);
        }

        OuterColumns? lateral = null;
        var itemScope = enclosing;
        var canUseEarlierSources = reference.IsLateral || reference.Function is not null;
        if (canUseEarlierSources && precedingColumns.Columns.Count > 0)
        {
            lateral = new OuterColumns(precedingColumns, enclosing.Outer);
            itemScope = enclosing with { Outer = lateral };
        }

        Relation rows;
        if (reference.Query is { } query)
        {
            rows = queries.Plan(query, itemScope);
        }
        else
        {
            rows = functions.Dialect.ComputeRows(
                reference, value => Resolve(value, new Scope([]), "FROM", itemScope), functions, run);
        }

        Results.RejectGroupCalls(lateral?.Arguments ?? [], "FROM", functions);
        MarkColumnsUsed(lateral?.Arguments ?? []);
        return new FromItem(ApplyAliases(rows, name, reference), functions, run)
        {
            Lateral = lateral is { IsUsed: true } ? lateral : null,
        };
    }

    /// <summary>Plans a parenthesized join that has an alias as a subquery.</summary>
    private FromNode PlanAliasedJoin(SourceReference reference, JoinedSources joined)
    {
        var select = QueryPlanner.SelectStar with { From = joined.From, Joins = joined.Joins };
        var branch = new QueryBranch(SetOperator.UnionAll, select, Nested: null);
        var query = new QueryExpression(With: [], [branch], OrderBy: [], Limit: null, Offset: null);
        return PlanItem(reference with { Joined = null, Query = query }, new Scope([]));
    }

    private Relation ApplyAliases(Relation rows, string? name, SourceReference reference)
    {
        StatementBudget.Step(Sizes.PlanStep + ((long)Sizes.PlanNode * rows.Scope.Columns.Count));
        var aliased = rows.WithAlias(name);
        return functions.Dialect.Rules.HasStandardNames ? aliased.WithColumnNames(reference.ColumnAliases) : aliased;
    }

    private FromItem PlanNamedItem(SourceReference reference)
    {
        var name = reference.Known;
        if (reference.Schema is null && enclosing.Queries.TryGetValue(reference.Name, out var named))
        {
            return new FromItem(ApplyAliases(named.AddReader(enclosing.Outer), name, reference), functions, run);
        }

        var rows = functions.Dialect.FindSystemTable(reference);
        SourceRows? source = null;
        if (rows is null)
        {
            source = queries.PlanSourceRead(reference);
            rows = source.Rows;
        }

        if (functions.Dialect.Rules.HasStandardNames)
        {
            rows = ApplyAliases(rows, name, reference);
        }

        // Conditions on renamed columns cannot be pushed down, because a source knows only the original names.
        if (source is not null && !HaveSameColumnNames(source.Rows, rows))
        {
            source.PushDownConditions([]);
            source = null;
        }

        source?.RestrictColumns(_usedColumns.Contains);
        if (enclosing.Outer is null)
        {
            return new FromItem(rows, functions, run) { Source = source };
        }

        var shared = new SharedRows(rows, run, isFixed: true);
        return new FromItem(shared.AddReader(enclosing.Outer) with { Narrow = rows.Narrow }, functions, run)
        {
            Source = source,
            Shared = shared,
        };
    }

    private static bool HaveSameColumnNames(Relation left, Relation right) =>
        left.Selectable.Select(column => column.Name).SequenceEqual(right.Selectable.Select(column => column.Name));
}
