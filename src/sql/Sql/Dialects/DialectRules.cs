namespace Milena.Sql.Dialects;

/// <summary>The planner's rules that differ between dialects. The defaults are ksqlDB's.</summary>
internal sealed record DialectRules
{
    /// <summary>Whether <c>x IN (SELECT …)</c> can be null. If not, a comparison with null yields false.</summary>
    public bool HasThreeValuedLogic { get; init; }

    /// <summary>
    /// Whether standard SQL naming applies: result columns may have duplicate names, FROM may rename columns, and a
    /// source's name refers to its whole row.
    /// </summary>
    public bool HasStandardNames { get; init; }

    /// <summary>
    /// Whether standard SQL grouping applies: grouping by a table's key allows selecting its other columns,
    /// <c>GROUPING()</c> exists, DISTINCT aggregates receive sorted values, aliases cannot be used inside expressions,
    /// and an aggregate in WHERE or GROUP BY is a grouping error.
    /// </summary>
    public bool HasStandardGroups { get; init; }

    /// <summary>Whether arrays and rows can be sorted.</summary>
    public bool OrdersCollections { get; init; }

    /// <summary>
    /// Whether the dialect resolves function calls itself: scalar functions in its compiler, and table functions in
    /// <see cref="IDialect.CompileSet"/>.
    /// </summary>
    public bool HasOwnFunctions { get; init; }

    /// <summary>
    /// Whether the compiler sets <see cref="Analysis.Compiled.IsConstant"/>. A parameter counts as a constant, although
    /// its value is bound later.
    /// </summary>
    public bool MarksConstants { get; init; }

    /// <summary>
    /// Whether the planner may reorder joins and push filters below them. If not, joined rows keep the order of the
    /// left side.
    /// </summary>
    public bool ReordersJoins { get; init; }

    /// <summary>
    /// Whether sources have <c>ROWPARTITION</c> and <c>ROWOFFSET</c>. Like <c>ROWTIME</c>, these columns are populated
    /// only if the query references them.
    /// </summary>
    public bool HasRecordColumns { get; init; }

    /// <summary>Whether a plain pull query may read a table that no persistent query writes.</summary>
    public bool ReadsAllTables { get; init; }

    /// <summary>How many rows a query may keep in memory, unless a setting says otherwise.</summary>
    public long MaxRowsHeld { get; init; } = 1_000_000;
}
