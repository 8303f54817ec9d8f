using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>The names in a query's scope besides streams and tables: named queries, and the columns of outer queries.</summary>
/// <param name="Queries">The named queries of WITH.</param>
/// <param name="Outer">The columns of the outer query; null if this is not a subquery.</param>
internal sealed record PlannerScope(ImmutableDictionary<string, SharedRows> Queries, OuterColumns? Outer);

/// <summary>Plans pull queries.</summary>
/// <param name="sourceOf">Finds a stream or table.</param>
/// <param name="isFilledHere">
/// Whether a query writes a table. As in ksqlDB, a plain pull query works only on such tables and on those created by <c>CREATE SOURCE TABLE</c>.
/// </param>
internal sealed class QueryPlanner(Func<SourceReference, Source> sourceOf, Func<Source, bool> isFilledHere, FunctionCatalog functions, Run run)
{
    private const string Limits = "ksql.query.pull.limit.clause.enabled";

    private readonly List<SourceRows> _sources = [];

    /// <summary>SELECT * without other clauses.</summary>
    public static Query Everything { get; } = new(
        [new SelectItem(null, null, IsAll: true, null)], new SourceReference("", null), [], null, null, [], [], null, null, null);

    /// <exception cref="SqlException">The query is invalid, or its source cannot be queried.</exception>
    public PullQueryResult Plan(QueryExpression query)
    {
        if (!functions.Dialect.Rules.ReadsAllTables && IsPlain(query, out var select)
            && sourceOf(select!.From) is { IsTable: true, IsReadOnly: false } table && !isFilledHere(table))
        {
            throw new SqlException(
                $"No query keeps the rows of `{table.Name}`, so they cannot be looked up. Run CREATE TABLE QUERYABLE_{table.Name} AS SELECT * FROM "
                    + $"{table.Name}; and ask that table.");
        }

        if (query.Limit is not null && Run.IsOff(functions.Settings, Limits))
        {
            throw new SqlException($"{Limits} is false, so a pull query takes no LIMIT. Remove LIMIT, or set it to true.");
        }

        var result = Plan(query, new PlannerScope(ImmutableDictionary<string, SharedRows>.Empty, null));
        return new PullQueryResult(
            [.. result.Selectable.Select(column => new PullQueryColumn(column.Label ?? column.Name, column.Type, result.Keys.Contains(column.Name)))],
            ReadAsync(result),
            run.Dropped)
        {
            Sources = _sources,
        };
    }

    public Relation Plan(QueryExpression query, PlannerScope around)
    {
        around = With(query, around);
        var limit = query.Limit ?? functions.Dialect.Count(query.LimitValue);
        var offset = query.Offset ?? functions.Dialect.Count(query.OffsetValue);
        var selects = new SelectPlanner(this, around, functions, run);
        if (query.Branches is [{ Select: { } only }])
        {
            return selects.Plan(only, query.OrderBy, limit, offset);
        }

        var all = query.Branches.Skip(1).Aggregate(
            Plan(query.Branches[0], around), (result, branch) => SetOperation.Of(result, Plan(branch, around), branch.Operator, functions, run));
        return query.OrderBy.Count == 0 && limit is null && offset is null
            ? all
            : selects.Plan(functions.Dialect.Rules.HasStandardNames ? all.Named([]) : all, Everything, query.OrderBy, limit, offset);
    }

    public Relation Plan(QueryBranch branch, PlannerScope around) =>
        branch.Select is { } select ? new SelectPlanner(this, around, functions, run).Plan(select, [], null, null) : Plan(branch.Nested!, around);

    /// <summary>Plans the named queries of WITH.</summary>
    public PlannerScope With(QueryExpression query, PlannerScope around)
    {
        foreach (var (name, named) in query.With)
        {
            var uses = around.Outer?.Uses;
            var rows = (query.IsRecursive ? Recursion.Plan(name, named, this, around, functions, run) : null) ?? Plan(named, around);
            var shared = new SharedRows(rows, run, isFixed: uses == around.Outer?.Uses, around.Outer);
            around = around with { Queries = around.Queries.SetItem(name, shared) };
        }

        return around;
    }

    public SourceRows Read(SourceReference reference)
    {
        var source = sourceOf(reference);
        _sources.Add(new SourceRows(source, reference.Known, isFilledHere(source), functions, run));
        return _sources[^1];
    }

    /// <summary>Whether the query uses only features that ksqlDB's pull queries have.</summary>
    private bool IsPlain(QueryExpression query, out Query? select)
    {
        select = query.Branches[0].Select;
        return query is { With.Count: 0, Branches.Count: 1, OrderBy.Count: 0, Offset: null }
            && select is { From.Query: null, Joins.Count: 0, GroupBy.Count: 0, Having: null, Window: null, IsDistinct: false }
            && !select.Items.Select(item => item.Value)
            .Append(select.Where)
            .OfType<Expression>()
            .SelectMany(value => value.All)
            .Any(part => part is SubQuery || functions.IsAggregate(part));
    }

    private async IAsyncEnumerable<object?[]> ReadAsync(Relation result, [EnumeratorCancellation] CancellationToken cancellation = default)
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
