using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Dialects;

/// <summary>Converts values to keys that are in the order of the values. Equal values get identical keys.</summary>
internal sealed record SortKeyConversion(SqlType KeyType, Func<object, object?> ToKey);

/// <summary>
/// The dialect-specific steps of binding a query. The parsers of all dialects produce the same syntax trees.
/// </summary>
/// <remarks>
/// An instance may belong to one statement, and hold its session and parameters. Invalid SQL throws
/// <see cref="SqlException"/>.
/// </remarks>
internal interface IDialect
{
    DialectRules Rules { get; }

    IViewDialect Views { get; }

    /// <summary>
    /// The type of <c>ROWTIME</c> and of the bounds of windows. Its values are milliseconds since 1970.
    /// </summary>
    SqlType TimeType { get; }

    /// <summary>The zone in which a <c>TIMESTAMP</c> is compared with a point in time.</summary>
    TimeZoneInfo Zone { get; }

    /// <summary>Finds the stream, table or topic that FROM names.</summary>
    Source FindSource(SourceReference reference, Catalog catalog);

    /// <summary>Finds a system table, which hides a source of the same name; null if there is none.</summary>
    Relation? FindSystemTable(SourceReference reference);

    /// <summary>The name by which queries refer to a column of a stream or table.</summary>
    string NameOf(string column);

    IExpressionCompiler CreateCompiler(Scope scope, FunctionCatalog functions);

    /// <summary>Resolves a select list to named columns.</summary>
    /// <param name="all">The columns that <c>*</c> expands to.</param>
    List<ResultItem> Project(
        IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions);

    /// <summary>Casts two values to a common type, for example for the branches of a UNION.</summary>
    /// <param name="place">The SQL construct that needs the common type, for use in error messages.</param>
    /// <returns>Null if there is no such type, and the dialect leaves the error to the caller.</returns>
    (SqlType Type, Compiled[] Values)? Unify(Compiled left, Compiled right, string place);

    /// <summary>
    /// Casts the operands of an equality to one type, whose equal values have equal hashes; null if there is no such
    /// type.
    /// </summary>
    (Compiled, Compiled)? AsHashKeys(Compiled left, Compiled right);

    /// <summary>
    /// Finds the conversion that makes the equal values of a type identical; null if they are so already.
    /// </summary>
    Func<object, object?>? FindKeyConversion(SqlType type);

    /// <summary>Finds the conversion that <see cref="Compare"/> needs for a type; null if it needs none.</summary>
    SortKeyConversion? FindSortKeyConversion(SqlType type);

    /// <summary>
    /// Maps a type of this dialect to the equivalent type used for topic records. Returns the type unchanged if it has
    /// no equivalent.
    /// </summary>
    SqlType RecordTypeOf(SqlType type);

    /// <summary>Orders two values of one type. Neither is null.</summary>
    int Compare(object left, object right);

    /// <summary>
    /// Whether the dialect defines this aggregate function. If so, it hides the catalog's function of the same name.
    /// </summary>
    bool HasAggregate(string name);

    /// <summary>
    /// Compiles a call of an aggregate function that the dialect defines. Returns null if the call refers to a function
    /// of the catalog.
    /// </summary>
    Aggregation? FindAggregate(Call call, Scope scope, FunctionCatalog functions);

    /// <summary>The error for a column that a grouped query neither groups by nor aggregates.</summary>
    /// <param name="within">The whole expression that names the column.</param>
    SqlException NotGrouped(ColumnReference column, Expression within, Scope scope, FunctionCatalog functions);

    /// <summary>Plans a part of FROM that is neither a source nor a query, such as VALUES or a function.</summary>
    /// <param name="resolve">Resolves subqueries and references to other sources.</param>
    Relation ComputeRows(
        SourceReference reference, Func<Expression, Expression> resolve, FunctionCatalog functions, Run run);

    /// <summary>Compiles the calls of window functions in one SELECT.</summary>
    WindowColumns CompileWindows(IReadOnlyList<Call> calls, Scope scope, FunctionCatalog functions, Run run);

    /// <summary>Whether the call is to one of the dialect's set-returning functions.</summary>
    bool IsSet(Call call);

    /// <summary>Compiles a call to a set-returning function.</summary>
    /// <returns>An expression that evaluates to a sequence. Its declared type is the element type.</returns>
    Compiled CompileSet(Call call, Scope scope, FunctionCatalog functions);

    /// <summary>Evaluates the expression of LIMIT or OFFSET; null for no limit.</summary>
    int? Count(Expression? rows);
}
