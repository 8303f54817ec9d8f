using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// The names in a query's scope besides streams and tables: named queries, and the columns of outer queries.
/// </summary>
/// <param name="Queries">The named queries of WITH.</param>
/// <param name="Outer">The columns of the outer query; null if this is not a subquery.</param>
internal sealed record PlannerScope(ImmutableDictionary<string, SharedRows> Queries, OuterColumns? Outer);

/// <summary>Plans pull queries.</summary>
/// <param name="sourceOf">Finds a stream or table.</param>
/// <param name="isWrittenByQuery">
/// Whether a query writes a table. As in ksqlDB, a plain pull query works only on such tables and on those created by
/// <c>CREATE SOURCE TABLE</c>.
/// </param>
internal sealed class QueryPlanner(
    Func<SourceReference, Source> sourceOf, Func<Source, bool> isWrittenByQuery, FunctionCatalog functions, Run run)
{
    private const string LimitEnabledSetting = "ksql.query.pull.limit.clause.enabled";

    private readonly List<SourceRows> _sources = [];

    /// <summary>SELECT * without other clauses.</summary>
    public static Query SelectStar { get; } = new(
        Items: [new SelectItem(Value: null, Alias: null, IsAll: true, Of: null)],
        From: new SourceReference("", Alias: null),
        Joins: [],
        Window: null,
        Where: null,
        GroupBy: [],
        PartitionBy: [],
        Having: null,
        Emits: null,
        Limit: null);

    /// <summary>Whether a subquery has handed an aggregate to an outer query.</summary>
    public bool HasOuterAggregate { get; set; }

    /// <exception cref="SqlException">The query is invalid, or its source cannot be queried.</exception>
    public PullQueryResult Plan(QueryExpression query)
    {
        if (!functions.Dialect.Rules.ReadsAllTables && FindKsqlPullSelect(query) is { } select)
        {
            CheckIsQueryable(sourceOf(select.From));
        }

        if (query.Limit is not null && Run.IsSettingDisabled(functions.Settings, LimitEnabledSetting))
        {
            throw new SqlException(
                $"{LimitEnabledSetting} is false, so a pull query takes no LIMIT. Remove LIMIT, or set it to true.");
        }

        var result = Plan(query, new PlannerScope(ImmutableDictionary<string, SharedRows>.Empty, null));
        var columns = result.Selectable.Select(
            column => new PullQueryColumn(column.Label ?? column.Name, column.Type, result.Keys.Contains(column.Name)));
        return new PullQueryResult([.. columns], ExecuteAsync(result), run.Dropped) { Sources = _sources };
    }

    public Relation Plan(QueryExpression query, PlannerScope scope)
    {
        scope = PlanWithClause(query, scope);
        var limit = query.Limit ?? functions.Dialect.Count(query.LimitValue);
        var offset = query.Offset ?? functions.Dialect.Count(query.OffsetValue);
        var selects = new SelectPlanner(this, scope, functions, run);
        if (query.Branches is [{ Select: { } only }])
        {
            return selects.Plan(only, query.OrderBy, limit, offset);
        }

        var combined = Plan(query.Branches[0], scope);
        foreach (var branch in query.Branches.Skip(1))
        {
            combined = SetOperation.Of(combined, Plan(branch, scope), branch.Operator, functions, run);
        }

        if (query.OrderBy.Count == 0 && limit is null && offset is null)
        {
            return combined;
        }

        if (functions.Dialect.Rules.HasStandardNames)
        {
            combined = combined.WithColumnNames([]);
        }

        return selects.Plan(combined, SelectStar, query.OrderBy, limit, offset);
    }

    public Relation Plan(QueryBranch branch, PlannerScope scope)
    {
        if (branch.Select is not { } select)
        {
            return Plan(branch.Nested!, scope);
        }

        return new SelectPlanner(this, scope, functions, run).Plan(select, orderBy: [], limit: null, offset: null);
    }

    /// <summary>Plans the named queries of WITH.</summary>
    public PlannerScope PlanWithClause(QueryExpression query, PlannerScope scope)
    {
        foreach (var (name, named) in query.With)
        {
            var outerUsesBefore = scope.Outer?.ReferenceCount;
            var recursiveRows = query.IsRecursive ? Recursion.Plan(name, named, this, scope, functions, run) : null;
            var rows = recursiveRows ?? Plan(named, scope);
            var isCorrelated = scope.Outer?.ReferenceCount != outerUsesBefore;
            var shared = new SharedRows(rows, run, isFixed: !isCorrelated, scope.Outer);
            scope = scope with { Queries = scope.Queries.SetItem(name, shared) };
        }

        return scope;
    }

    public SourceRows PlanSourceRead(SourceReference reference)
    {
        var source = sourceOf(reference);
        _sources.Add(new SourceRows(source, reference.Known, isWrittenByQuery(source), functions, run));
        return _sources[^1];
    }

    private void CheckIsQueryable(Source source)
    {
        if (source is { IsTable: true, IsReadOnly: false } && !isWrittenByQuery(source))
        {
            throw new SqlException(
                $"No query keeps the rows of `{source.Name}`, so they cannot be looked up. Run CREATE TABLE QUERYABLE_{source.Name} AS SELECT * FROM "
                    + $"{source.Name}; and ask that table.");
        }
    }

    /// <returns>Null unless the query uses only features that ksqlDB's pull queries have.</returns>
    private Query? FindKsqlPullSelect(QueryExpression query)
    {
        if (query is not { With.Count: 0, Branches.Count: 1, OrderBy.Count: 0, Offset: null })
        {
            return null;
        }

        var select = query.Branches[0].Select;
        if (select is not { From.Query: null, Joins: [], GroupBy: [], Having: null, Window: null, IsDistinct: false })
        {
            return null;
        }

        var expressions = select.Items.Select(item => item.Value).Append(select.Where).OfType<Expression>();
        var hasSubQueryOrAggregate = expressions.SelectMany(value => value.All)
            .Any(part => part is SubQuery || functions.IsAggregate(part));
        return hasSubQueryOrAggregate ? null : select;
    }

    private async IAsyncEnumerable<object?[]> ExecuteAsync(
        Relation result, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        try
        {
            await run.BeginAsync(cancellation);
            await foreach (var row in result.Read().WithCancellation(cancellation))
            {
                yield return row;
            }
        }
        finally
        {
            run.End();
        }
    }
}
