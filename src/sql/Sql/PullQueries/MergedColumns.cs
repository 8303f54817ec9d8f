using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A join with USING or NATURAL. Each pair of equal columns becomes one, which a star shows first.</summary>
internal sealed class MergedColumns : FromNode
{
    private readonly JoinedPair _join;
    private readonly List<(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged)> _pairs;
    private readonly bool _prefersRight;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;

    private MergedColumns(
        JoinedPair join, List<(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged)> pairs, bool prefersRight, FunctionCatalog functions, Run run)
        : base(
            ScopeOf(join.Scope, pairs),
            [.. pairs.Select(pair => pair.Merged), .. join.Selectable.Where(column => !IsIn(pairs, column))])
    {
        _join = join;
        _pairs = pairs;
        _prefersRight = prefersRight;
        _functions = functions;
        _run = run;
    }

    /// <param name="name">A name that no source has.</param>
    /// <exception cref="SqlException">A side lacks one of the columns, or has it twice.</exception>
    public static MergedColumns Of(FromNode left, FromNode right, JoinClause clause, string name, FunctionCatalog functions, Run run)
    {
        var names = clause.IsNatural
            ? left.Selectable.Select(column => column.Name).Intersect(right.Selectable.Select(column => column.Name))
            : clause.Using;
        var pairs = names.Select(column => (Left: Find(left, column, "left"), Right: Find(right, column, "right")))
            .Select(pair => (pair.Left, pair.Right, Merged: new ScopeColumn(
                name, pair.Left.Name, Unify(new(pair.Left.Type, _ => null), new(pair.Right.Type, _ => null), functions).Type)))
            .ToList();
        var on = pairs.ConvertAll(pair => new Binary("=", NameOf(pair.Left), NameOf(pair.Right)));
        return new MergedColumns(new JoinedPair(left, right, clause, on, functions, run), pairs, clause.Kind == "RIGHT", functions, run);
    }

    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        var rows = _join.Filter([.. conditions.Where(_join.Decides)]);
        var compiler = _functions.CreateCompiler(rows.Scope);
        var sides = _pairs.ConvertAll(pair => Unify(compiler.Compile(NameOf(pair.Left)), compiler.Compile(NameOf(pair.Right)), _functions).Values);
        var (first, second) = _prefersRight ? (1, 0) : (0, 1);
        var merged = rows.Map(
            ScopeOf(rows.Scope, _pairs).Columns,
            read => read.Select(row => (object?[])[.. row, .. sides.Select(side => side[first].Evaluate(row) ?? side[second].Evaluate(row))]));
        return Where(merged with { Selectable = Selectable }, conditions.Where(condition => !_join.Decides(condition)), _functions, _run);
    }

    private static (SqlType Type, Compiled[] Values) Unify(Compiled left, Compiled right, FunctionCatalog functions) =>
        functions.Dialect.Unify(left, right, "JOIN/USING") ?? throw new SqlException($"USING cannot compare {left.Type} with {right.Type}.");

    private static ColumnReference NameOf(ScopeColumn column) => new(column.Source, column.Name);

    private static bool IsIn(List<(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged)> pairs, ScopeColumn column) =>
        pairs.Exists(pair => pair.Left == column || pair.Right == column);

    private static Scope ScopeOf(Scope joined, List<(ScopeColumn Left, ScopeColumn Right, ScopeColumn Merged)> pairs) =>
        new([
            .. joined.Columns.Select(column => IsIn(pairs, column) ? column with { NeedsSource = true } : column),
            .. pairs.Select(pair => pair.Merged)]);

    private static ScopeColumn Find(FromNode side, string name, string which) => side.Selectable.Where(column => column.Name == name).ToList() switch
    {
        [var only] => only,
        [] => throw SqlError.Of(SqlError.UndefinedColumn, $"USING names \"{name}\", and the {which} table has no such column"),
        _ => throw SqlError.Of(SqlError.AmbiguousColumn, $"the {which} table has several columns \"{name}\" to join by; use ON"),
    };
}
