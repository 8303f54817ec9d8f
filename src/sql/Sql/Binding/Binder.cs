using System.Collections.Immutable;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>What a part of a query can name besides streams and tables.</summary>
/// <param name="Queries">The named queries of WITH.</param>
/// <param name="Outer">The columns of the outer query; null outside of a subquery.</param>
/// <param name="IsMaintained">
/// Whether the steps of a view maintain this part. Stored state depends on these steps, so the shape of such a part
/// must never change.
/// </param>
internal sealed record BindingScope(
    ImmutableDictionary<string, NamedQuery> Queries, OuterColumns? Outer, bool IsMaintained)
{
    /// <summary>The items of the current SELECT that need a <see cref="WholeRows.Marker"/>.</summary>
    public IEnumerable<string> MarkedSources { get; init; } = [];

    /// <summary>The scope of a subquery or an item of FROM. A view does not maintain one that reads no table.</summary>
    public BindingScope Enter(object part) =>
        IsMaintained && !QueryParts.ReadsSources(part) ? this with { IsMaintained = false } : this;
}

/// <summary>Turns the syntax of one query into a logical plan, and reports invalid SQL.</summary>
/// <param name="findSource">Finds a stream or table.</param>
/// <param name="isWrittenByQuery">Whether a query writes a table, and not another program.</param>
internal sealed class Binder(
    Func<SourceReference, Source> findSource, Func<Source, bool> isWrittenByQuery, FunctionCatalog functions, Run run)
{
    private readonly List<TableNode> _tables = [];
    private int _joinedSubqueryCount;

    public FunctionCatalog Functions => functions;

    /// <summary>Accounts for the memory of the aggregates and functions that the binder compiles.</summary>
    public Run Run => run;

    /// <summary>One entry for each reference to a stream or table.</summary>
    public IReadOnlyList<TableNode> Tables => _tables;

    /// <param name="isMaintained">True for a view, and false for a pull query.</param>
    /// <exception cref="SqlException">The query is invalid.</exception>
    public LogicalNode Bind(QueryExpression query, bool isMaintained) =>
        BindQuery(query, new BindingScope(ImmutableDictionary<string, NamedQuery>.Empty, Outer: null, isMaintained));

    public LogicalNode BindQuery(QueryExpression query, BindingScope scope) =>
        BindWith(query, scope, bodyScope => BindBody(query, bodyScope));

    public LogicalNode BindBranch(QueryBranch branch, BindingScope scope) =>
        branch.Select is { } select ? BindSelect(select, OrderAndLimit.None, scope) : BindQuery(branch.Nested!, scope);

    /// <summary>Binds the named queries of WITH, and then the body that can read them.</summary>
    public LogicalNode BindWith(QueryExpression query, BindingScope scope, Func<BindingScope, LogicalNode> bindBody)
    {
        if (query.With.Count == 0)
        {
            return bindBody(scope);
        }

        var queries = new List<NamedQuery>();
        foreach (var (name, definition) in query.With)
        {
            var outerUsesBefore = scope.Outer?.ReferenceCount;
            var recursion = query.IsRecursive ? RecursionNode.TryBind(name, definition, this, scope) : null;
            var plan = recursion ?? BindQuery(definition, scope);
            var isCorrelated = scope.Outer?.ReferenceCount != outerUsesBefore;
            queries.Add(new NamedQuery(plan, isFixed: !isCorrelated, scope.Outer));
            scope = scope with { Queries = scope.Queries.SetItem(name, queries[^1]) };
        }

        var body = bindBody(scope);
        return new WithNode(queries, body) { Keys = body.Keys, Untyped = body.Untyped };
    }

    /// <summary>Resolves a name in FROM. A named query hides a system table, which hides a stream or table.</summary>
    /// <param name="usedColumns">The names of all columns that the SELECT uses.</param>
    public LogicalNode BindTableName(SourceReference reference, BindingScope scope, IReadOnlySet<string> usedColumns)
    {
        if (reference.Schema is null && scope.Queries.TryGetValue(reference.Name, out var named))
        {
            return named.AddReader(scope.Outer);
        }

        if (functions.Dialect.FindSystemTable(reference) is { } systemRows)
        {
            return new SystemTableNode(reference.Name, systemRows);
        }

        var source = findSource(reference);
        var reader = new SourceRows(source, reference.Known, isWrittenByQuery(source), functions, run);
        _tables.Add(new TableNode(source, reference.Known, reader, usedColumns) { Keys = reader.Rows.Keys });
        return _tables[^1];
    }

    /// <summary>A view joins each occurrence of a subquery by itself, so no two may count as equal.</summary>
    public string NameJoinedSubquery() => $"$S{_joinedSubqueryCount++}";

    private LogicalNode BindBody(QueryExpression query, BindingScope scope)
    {
        var limit = query.Limit ?? functions.Dialect.Count(query.LimitValue);
        var offset = query.Offset ?? functions.Dialect.Count(query.OffsetValue);
        var orderAndLimit = new OrderAndLimit(query.OrderBy, limit, offset);
        if (query.Branches is [{ Select: { } select }])
        {
            return BindSelect(select, orderAndLimit, scope);
        }

        var combined = BindBranch(query.Branches[0], scope);
        foreach (var branch in query.Branches.Skip(1))
        {
            combined = SetOperationNode.Of(branch.Operator, combined, BindBranch(branch, scope), functions.Dialect);
        }

        return orderAndLimit.IsEmpty ? combined : BindOrderAndLimit(combined, orderAndLimit, scope);
    }

    private SelectNode BindSelect(Query query, OrderAndLimit orderAndLimit, BindingScope scope)
    {
        if (query.PartitionBy.Count > 0)
        {
            throw new SqlException("A pull query writes no topic for PARTITION BY to divide. Remove it.");
        }

        functions.CheckNames(QueryRules.GetExpressions(query));

        var rules = functions.Dialect.Rules;
        var markedSources = rules.HasStandardNames ? WholeRows.FindSourcesToMark(query, orderAndLimit.OrderBy) : [];
        scope = scope with { MarkedSources = markedSources };
        var usedColumns = new UsedColumns();
        var input = new FromBinder(this, scope, usedColumns).Bind(query);
        return new SelectBinder(this, scope, usedColumns).Bind(input, query, orderAndLimit);
    }

    /// <summary>Sorts and limits the result of a set operation, or of a query in parentheses.</summary>
    private LogicalNode BindOrderAndLimit(LogicalNode rows, OrderAndLimit orderAndLimit, BindingScope scope)
    {
        var input = new ItemNode(rows) { Keys = rows.Keys };
        if (functions.Dialect.Rules.HasStandardNames)
        {
            input = input.WithColumnNames([]);
        }

        var select = new SelectBinder(this, scope, new UsedColumns())
            .Bind(input, QueryPlanner.SelectStar, orderAndLimit);

        // The rows of a view have no order, so ORDER BY alone is only checked.
        return scope.IsMaintained && !orderAndLimit.ExcludesRows ? rows : select;
    }
}
