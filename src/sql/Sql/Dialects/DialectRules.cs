namespace Milena.Sql.Dialects;

/// <summary>The planner's rules that differ between dialects. The defaults are ksqlDB's.</summary>
internal sealed record DialectRules
{
    /// <summary>Whether <c>x IN (SELECT …)</c> can be null. Otherwise it is false where a null is compared.</summary>
    public bool HasThreeValuedLogic { get; init; }

    /// <summary>
    /// Whether names of results may repeat, FROM may rename columns, and the name of a source stands for its row.
    /// </summary>
    public bool HasStandardNames { get; init; }

    /// <summary>
    /// Whether a table's key determines its other columns in a group, <c>GROUPING()</c> exists, aggregates with
    /// DISTINCT get sorted values, aliases cannot stand within expressions, and an aggregate in WHERE or GROUP BY is a
    /// grouping error.
    /// </summary>
    public bool HasStandardGroups { get; init; }

    /// <summary>Whether arrays and rows have an order.</summary>
    public bool OrdersCollections { get; init; }

    /// <summary>
    /// Whether the dialect's compiler resolves calls itself, and <see cref="IDialect.ComputeColumns"/> those of table
    /// functions.
    /// </summary>
    public bool HasOwnFunctions { get; init; }

    /// <summary>
    /// Whether the compiler sets <see cref="Analysis.Compiled.IsConstant"/>. A parameter is a constant whose value
    /// comes later.
    /// </summary>
    public bool MarksConstants { get; init; }

    /// <summary>
    /// Whether the planner chooses the order of joins, and filters before them. Otherwise rows keep the order of the
    /// left side.
    /// </summary>
    public bool ReordersJoins { get; init; }

    /// <summary>
    /// Whether sources have <c>ROWPARTITION</c> and <c>ROWOFFSET</c>. Like <c>ROWTIME</c>, they are filled only if
    /// named.
    /// </summary>
    public bool HasRecordColumns { get; init; }

    /// <summary>Whether a plain query may read a table that no query fills.</summary>
    public bool ReadsAllTables { get; init; }

    /// <summary>How many rows a query may keep in memory, unless a setting says otherwise.</summary>
    public long MaxRowsHeld { get; init; } = 1_000_000;
}
