using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>The trailing clauses of a query: ORDER BY as it is written, LIMIT and OFFSET.</summary>
internal sealed record OrderAndLimit(IReadOnlyList<Ordering> OrderBy, int? Limit, int? Offset)
{
    public static OrderAndLimit None { get; } = new([], null, null);

    public bool IsEmpty => OrderBy.Count == 0 && Limit is null && Offset is null;

    /// <summary>Whether LIMIT or OFFSET can exclude rows.</summary>
    public bool ExcludesRows => Limit is not null || Offset > 0;
}

/// <summary>Calls whose results are appended to the rows, one column for each.</summary>
internal sealed record CallColumns<T>(
    IReadOnlyList<Call> Calls, IReadOnlyList<ScopeColumn> Columns, Compilation<T> Compiled);

/// <summary>The table functions of ksqlDB's dialect.</summary>
/// <param name="Values">The values of the SELECT, before the calls in them are replaced by columns.</param>
internal sealed record TableFunctionCalls(IReadOnlyList<Expression> Values, Compilation<TableCalls> Compiled);

/// <summary>
/// What a SELECT does with the rows of FROM and WHERE. The stages apply in the order of the properties, and the
/// expressions of each name the columns of the stage before it.
/// </summary>
/// <param name="Input">FROM and WHERE as they are written. <see cref="JoinOrder"/> rearranges them.</param>
internal sealed record SelectNode(LogicalNode Input, IReadOnlyList<ScopeColumn> Columns)
    : LogicalNode(new Scope(Columns), Columns)
{
    public Grouping? Grouping { get; init; }

    public (Expression Condition, Compiled Compiled)? Having { get; init; }

    public CallColumns<WindowColumns>? Windows { get; init; }

    /// <summary>Set-returning functions. Each row is repeated for the items of its longest set.</summary>
    public CallColumns<List<Compiled>>? Sets { get; init; }

    public TableFunctionCalls? TableFunctions { get; init; }

    /// <summary>One value for each of <see cref="Columns"/>, followed by those that are only sorted by.</summary>
    public required IReadOnlyList<Expression> Values { get; init; }

    public required Compilation<Compiled[]> CompiledValues { get; init; }

    public bool IsDistinct { get; init; }

    /// <summary>The expressions of DISTINCT ON as they are written, each with its index in the values.</summary>
    public required IReadOnlyList<(Expression Written, int Column)> DistinctOn { get; init; }

    /// <summary>ORDER BY, with indexes into <see cref="Values"/>.</summary>
    public required IReadOnlyList<SortColumn> Sorts { get; init; }

    public required OrderAndLimit OrderAndLimit { get; init; }

    /// <summary>The expressions of all stages.</summary>
    public IEnumerable<Expression> GetExpressions()
    {
        Expression[] having = Having is { Condition: var condition } ? [condition] : [];
        return
        [
            .. Grouping?.Groups ?? [],
            .. Grouping?.Calls ?? [],
            .. having,
            .. Windows?.Calls ?? [],
            .. Sets?.Calls ?? [],
            .. TableFunctions?.Values ?? Values,
        ];
    }
}
