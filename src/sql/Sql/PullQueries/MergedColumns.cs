using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A join with USING or NATURAL. Each pair of join columns is merged into one column, which <c>SELECT *</c> lists
/// first.
/// </summary>
internal sealed class MergedColumns : FromNode
{
    private readonly JoinedPair _join;
    private readonly List<ColumnPair> _pairs;
    private readonly bool _prefersRight;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;

    private MergedColumns(
        JoinedPair join, List<ColumnPair> pairs, bool prefersRight, FunctionCatalog functions, Run run)
        : base(
            AddMergedColumns(join.Scope, pairs),
            [.. pairs.Select(pair => pair.Merged), .. join.Selectable.Where(column => !IsPaired(pairs, column))])
    {
        _join = join;
        _pairs = pairs;
        _prefersRight = prefersRight;
        _functions = functions;
        _run = run;
    }

    /// <param name="name">A generated source name for the merged columns, distinct from all real sources.</param>
    /// <exception cref="SqlException">A side lacks one of the columns, or has it twice.</exception>
    public static MergedColumns Of(
        FromNode left, FromNode right, JoinClause clause, string name, FunctionCatalog functions, Run run)
    {
        var columnNames = clause.IsNatural ? GetCommonNames(left, right) : clause.Using;
        var pairs = new List<ColumnPair>();
        foreach (var columnName in columnNames)
        {
            var leftColumn = FindJoinColumn(left, columnName, "left");
            var rightColumn = FindJoinColumn(right, columnName, "right");
            // Only the common type is needed here, so the values are placeholders.
            var (type, _) = UnifyTypes(new(leftColumn.Type, _ => null), new(rightColumn.Type, _ => null), functions);
            pairs.Add(new ColumnPair(leftColumn, rightColumn, new ScopeColumn(name, leftColumn.Name, type)));
        }

        var on = pairs.ConvertAll(pair => new Binary("=", ToReference(pair.Left), ToReference(pair.Right)));
        return new MergedColumns(
            new JoinedPair(left, right, clause, on, functions, run), pairs, clause.Kind == "RIGHT", functions, run);
    }

    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        var rows = _join.Filter([.. conditions.Where(_join.CanEvaluate)]);
        var compiler = _functions.CreateCompiler(rows.Scope);
        var sides = _pairs.ConvertAll(
            pair => UnifyTypes(
                compiler.Compile(ToReference(pair.Left)),
                compiler.Compile(ToReference(pair.Right)),
                _functions).Values);
        var preferred = _prefersRight ? 1 : 0;
        var fallback = 1 - preferred;
        var merged = rows.Map(AddMergedColumns(rows.Scope, _pairs).Columns, part => part.Select(AppendMergedValues));
        var remainingConditions = conditions.Where(condition => !_join.CanEvaluate(condition));
        return Where(merged with { Selectable = Selectable }, remainingConditions, _functions, _run);

        object?[] AppendMergedValues(object?[] row) =>
            [.. row, .. sides.Select(side => side[preferred].Evaluate(row) ?? side[fallback].Evaluate(row))];
    }

    private static IEnumerable<string> GetCommonNames(FromNode left, FromNode right) =>
        left.Selectable.Select(column => column.Name).Intersect(right.Selectable.Select(column => column.Name));

    private static (SqlType Type, Compiled[] Values) UnifyTypes(
        Compiled left, Compiled right, FunctionCatalog functions) =>
        functions.Dialect.Unify(left, right, "JOIN/USING")
        ?? throw new SqlException($"USING cannot compare {left.Type} with {right.Type}.");

    private static ColumnReference ToReference(ScopeColumn column) => new(column.Source, column.Name);

    private static bool IsPaired(List<ColumnPair> pairs, ScopeColumn column) =>
        pairs.Exists(pair => pair.Left == column || pair.Right == column);

    private static Scope AddMergedColumns(Scope joined, List<ColumnPair> pairs)
    {
        // An unqualified name now means the merged column.
        var originals = joined.Columns.Select(
            column => IsPaired(pairs, column) ? column with { NeedsSource = true } : column);
        return new Scope([.. originals, .. pairs.Select(pair => pair.Merged)]);
    }

    private static ScopeColumn FindJoinColumn(FromNode side, string name, string sideName) =>
        side.Selectable.Where(column => column.Name == name).ToList() switch
        {
            [var only] => only,
            [] => throw SqlError.Of(
                SqlError.UndefinedColumn, $"USING names \"{name}\", and the {sideName} table has no such column"),
            _ => throw SqlError.Of(
                SqlError.AmbiguousColumn, $"the {sideName} table has several columns \"{name}\" to join by; use ON"),
        };

    private readonly record struct ColumnPair(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged);
}
