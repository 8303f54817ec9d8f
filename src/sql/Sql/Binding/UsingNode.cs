using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>Two columns that USING compares, and the column that takes their name.</summary>
internal sealed record ColumnPair(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged);

/// <summary>
/// Adds the merged columns to a join with USING or NATURAL. A star lists them first, in place of their pairs.
/// </summary>
/// <param name="Input">The join. <see cref="JoinOrder"/> may put a filter above it.</param>
internal sealed record UsingNode(LogicalNode Input, JoinKind Kind, IReadOnlyList<ColumnPair> Pairs)
    : LogicalNode(
        new Scope([.. RequireQualifiers(Input.Scope, Pairs), .. Pairs.Select(pair => pair.Merged)]),
        [.. Pairs.Select(pair => pair.Merged), .. Input.Selectable.Where(column => !IsPaired(column, Pairs))])
{
    /// <param name="join">The two sides, without a condition.</param>
    /// <param name="name">A generated source name for the merged columns, distinct from all real sources.</param>
    /// <exception cref="SqlException">A side lacks one of the columns, or has it twice.</exception>
    public static UsingNode Of(JoinNode join, JoinClause clause, string name, IDialect dialect)
    {
        var columnNames = clause.IsNatural ? GetNames(join.Left).Intersect(GetNames(join.Right)) : clause.Using;
        var pairs = new List<ColumnPair>();
        foreach (var columnName in columnNames)
        {
            var left = FindColumn(join.Left, columnName, "left");
            var right = FindColumn(join.Right, columnName, "right");
            // Only the common type is needed here, so the values are placeholders.
            var (type, _) = Unify(new Compiled(left.Type, _ => null), new Compiled(right.Type, _ => null), dialect);
            pairs.Add(new ColumnPair(left, right, new ScopeColumn(name, left.Name, type)));
        }

        var on = pairs.ConvertAll(pair => new Binary("=", pair.Left.ToReference(), pair.Right.ToReference()));
        return new UsingNode(join with { On = on }, join.Kind, pairs);
    }

    /// <summary>Casts the two values of a pair to the type of their merged column.</summary>
    public static (SqlType Type, Compiled[] Values) Unify(Compiled left, Compiled right, IDialect dialect) =>
        dialect.Unify(left, right, "JOIN/USING")
        ?? throw new SqlException($"USING cannot compare {left.Type} with {right.Type}.");

    /// <summary>The columns of the join. An unqualified name now means the merged column, and not its pair.</summary>
    public static IEnumerable<ScopeColumn> RequireQualifiers(Scope joined, IReadOnlyList<ColumnPair> pairs) =>
        joined.Columns.Select(column => IsPaired(column, pairs) ? column with { NeedsSource = true } : column);

    private static IEnumerable<string> GetNames(LogicalNode side) => side.Selectable.Select(column => column.Name);

    private static bool IsPaired(ScopeColumn column, IReadOnlyList<ColumnPair> pairs) =>
        pairs.Any(pair => pair.Left == column || pair.Right == column);

    private static ScopeColumn FindColumn(LogicalNode side, string name, string sideName) =>
        side.Selectable.Where(column => column.Name == name).ToList() switch
        {
            [var only] => only,
            [] => throw SqlError.Of(
                SqlError.UndefinedColumn, $"USING names \"{name}\", and the {sideName} table has no such column"),
            _ => throw SqlError.Of(
                SqlError.AmbiguousColumn, $"the {sideName} table has several columns \"{name}\" to join by; use ON"),
        };
}
