using System.Diagnostics;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Dialects;

/// <summary>The dialect of ksqlDB, which is the default.</summary>
internal sealed class KsqlDialect : IDialect, IViewDialect
{
    public static KsqlDialect Instance { get; } = new();

    public DialectRules Rules { get; } = new();

    public IViewDialect Views => this;

    public SqlType TimeType => SqlType.Bigint;

    public TimeZoneInfo Zone => TimeZoneInfo.Utc;

    public Source FindSource(SourceReference reference, Catalog catalog) => catalog.Find(reference.Name);

    public Relation? FindSystemTable(SourceReference reference) => null;

    public string NameOf(string column) => column;

    public IExpressionCompiler CreateCompiler(Scope scope, FunctionCatalog functions) =>
        new ExpressionCompiler(scope, functions);

    public List<ResultItem> Project(
        IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions) =>
        Projection.Of(items, scope, all, functions);

    public (SqlType Type, Compiled[] Values)? Unify(Compiled left, Compiled right, string place) =>
        Casts.Common(left.Type, right.Type) is { } type ? (type, [left.As(type), right.As(type)]) : null;

    public (Compiled, Compiled)? AsHashKeys(Compiled left, Compiled right)
    {
        if (left.Type is null || right.Type is null)
        {
            return null;
        }

        var type = Casts.Common(left.Type, right.Type);
        if (type is null or StructType)
        {
            return null;
        }

        return (left.As(type), right.As(type));
    }

    public Func<object, object?>? FindKeyConversion(SqlType type) => null;

    public SortKeyConversion? FindSortKeyConversion(SqlType type) => null;

    public SqlType RecordTypeOf(SqlType type) => type;

    public int Compare(object left, object right) => Values.Compare(left, right);

    public bool HasAggregate(string name) => false;

    public Aggregation? FindAggregate(Call call, Scope scope, FunctionCatalog functions) => null;

    public SqlException NotGrouped(ColumnReference column, Expression within, Scope scope, FunctionCatalog functions)
    {
        // If the column does not exist at all, Find throws that error instead.
        scope.Find(column);
        return SqlError.Of(
            SqlError.GroupingError,
            $"{column} may differ between the rows of a group. Name it in GROUP BY, or put it into an aggregate such as LATEST_BY_OFFSET.");
    }

    public Relation ComputeRows(
        SourceReference reference, Func<Expression, Expression> resolve, FunctionCatalog functions, Run run) =>
        throw new UnreachableException("The parser of ksqlDB's dialect accepts only sources and queries in FROM.");

    public WindowColumns CompileWindows(IReadOnlyList<Call> calls, Scope scope, FunctionCatalog functions, Run run) =>
        throw new UnreachableException("The parser of ksqlDB's dialect accepts no OVER.");

    public bool IsSet(Call call) => false;

    public Compiled CompileSet(Call call, Scope scope, FunctionCatalog functions) =>
        throw new UnreachableException("The table functions of ksqlDB's dialect are those of the catalog.");

    /// <summary>
    /// Always returns null, because the ksqlDB parser accepts only literal numbers in LIMIT and OFFSET, and stores them
    /// directly in the query.
    /// </summary>
    public int? Count(Expression? rows) => null;
}
