using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>
/// A query of WITH RECURSIVE. The first round runs the anchor, the part before the last UNION. Each later round runs
/// the recursive term on the previous round's rows, until a round produces no rows.
/// </summary>
/// <param name="Terms">The anchor and the recursive term.</param>
/// <param name="PreviousRound">Stands for the previous round's rows. Its plan only gives their columns.</param>
/// <param name="Outer">The columns of outer queries that the recursive term reads.</param>
internal sealed record RecursionNode(SetOperationNode Terms, NamedQuery PreviousRound, OuterColumns Outer)
    : LogicalNode(Terms.Scope, Terms.Selectable)
{
    /// <returns>Null if the query does not have the form of a recursion.</returns>
    /// <exception cref="SqlException">The columns of both terms do not fit.</exception>
    public static LogicalNode? TryBind(string name, QueryExpression query, Binder binder, BindingScope scope)
    {
        // The parser turns name(columns) AS (query) into SELECT * FROM (query) name(columns).
        IReadOnlyList<string> columnNames = [];
        if (query.Branches is [{ Select: { Joins: [], Items: [{ IsAll: true }] } select }]
            && select.From is { Query: { } inner, ColumnAliases.Count: > 0 } from
            && from.Alias == name)
        {
            query = inner;
            columnNames = from.ColumnAliases;
        }

        var endsWithUnion = query.Branches is [_, .., { Operator: SetOperator.Union or SetOperator.UnionAll }];
        var hasEnding = query is not { OrderBy: [], Limit: null, Offset: null, LimitValue: null, OffsetValue: null };
        if (!endsWithUnion || hasEnding || !QueryParts.ReadsName(query, name))
        {
            return null;
        }

        return binder.BindWith(query, scope, bodyScope => BindTerms(name, columnNames, query, binder, bodyScope));
    }

    private static RecursionNode BindTerms(
        string name, IReadOnlyList<string> columnNames, QueryExpression query, Binder binder, BindingScope scope)
    {
        var firstTerms = binder.BindQuery(query with { With = [], Branches = [.. query.Branches.SkipLast(1)] }, scope);
        var anchor = new ItemNode(firstTerms).WithColumnNames(columnNames);
        var previousRound = new NamedQuery(anchor, isFixed: false, scope.Outer);
        var outer = new OuterColumns(new Scope([]), scope.Outer);
        var lastBranch = query.Branches[^1];
        var recursiveTerm = binder.BindBranch(
            lastBranch, scope with { Queries = scope.Queries.SetItem(name, previousRound), Outer = outer });

        // The recursive term was bound to the anchor's types, so the UNION must not change them.
        var readsItself = previousRound.ReaderCount > 0;
        var first = readsItself ? anchor : anchor with { Untyped = firstTerms.Untyped };
        var terms = SetOperationNode.Of(lastBranch.Operator, first, recursiveTerm, binder.Functions.Dialect);
        if (readsItself && !terms.Columns.Zip(anchor.Selectable, HaveCompatibleTypes).All(isSame => isSame))
        {
            throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"recursive query \"{name}\" has other column types in its non-recursive term than overall");
        }

        return new RecursionNode(terms, previousRound, outer);
    }

    /// <summary>All decimal types are compatible, because their values have the same representation.</summary>
    private static bool HaveCompatibleTypes(ScopeColumn left, ScopeColumn right) =>
        left.Type == right.Type || (left.Type is DecimalType && right.Type is DecimalType);
}
