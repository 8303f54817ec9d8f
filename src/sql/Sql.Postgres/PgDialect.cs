using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.Postgres.Views;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Postgres;

/// <summary>PostgreSQL's dialect, for one statement.</summary>
internal sealed class PgDialect(PgContext context) : IDialect
{
    private static readonly DialectRules Standard = new()
    {
        HasThreeValuedLogic = true,
        HasStandardNames = true,
        HasStandardGroups = true,
        OrdersCollections = true,
        HasOwnFunctions = true,
        MarksConstants = true,
        ReordersJoins = true,
        HasRecordColumns = true,
        ReadsAllTables = true,
        MaxRowsHeld = long.MaxValue,
    };

    private readonly PgCompiler _casts = new(new Scope([]), context);

    public DialectRules Rules => Standard;

    public IViewDialect Views => new PgViews(context);

    public SqlType TimeType => PgTypes.TimestampTz;

    public TimeZoneInfo Zone => context.Session.Zone;

    public Source FindSource(SourceReference reference, Catalog catalog) => context.FindSource(reference);

    public Relation? FindSystemTable(SourceReference reference) =>
        context.Catalog.FindRelation(reference.Schema, reference.Name);

    public string NameOf(string column) => PgNames.ToDisplayName(column);

    public IExpressionCompiler CreateCompiler(Scope scope, FunctionCatalog functions) =>
        new PgCompiler(scope, context, functions);

    public List<ResultItem> Project(
        IReadOnlyList<SelectItem> items, Scope scope, IReadOnlyList<ScopeColumn> all, FunctionCatalog functions) =>
        PgProjection.ResolveSelectList(items, scope, all, functions);

    public (SqlType Type, Compiled[] Values)? Unify(Compiled left, Compiled right, string place)
    {
        var (type, values) = _casts.Unify([left, right], place);
        // IN only compares its values. The other places show them.
        return (type, place == "IN" ? Array.ConvertAll(values, value => _casts.CastToKey(value, type)) : values);
    }

    /// <remarks>character(n) values cannot be hash keys, because comparisons ignore their trailing spaces.</remarks>
    public (Compiled, Compiled)? AsHashKeys(Compiled left, Compiled right)
    {
        var commonType = PgCompiler.FindCommonType(left, right);
        if (commonType is null or StructType || commonType == PgTypes.Bpchar)
        {
            return null;
        }

        return (_casts.CastToKey(left, commonType), _casts.CastToKey(right, commonType));
    }

    public Func<object, object?>? FindKeyConversion(SqlType type) => JsonbEquality.FindConversion(type);

    public SortKeyConversion? FindSortKeyConversion(SqlType type) => JsonbOrder.FindConversion(type);

    public SqlType RecordTypeOf(SqlType type)
    {
        if (type == PgTypes.Varchar)
        {
            return SqlType.String;
        }

        return type == PgTypes.Smallint ? SqlType.Integer : type;
    }

    public int Compare(object left, object right) => PgOrder.Compare(left, right);

    public bool HasAggregate(string name) => PgAggregates.Has(name);

    public Aggregation? FindAggregate(Call call, Scope scope, FunctionCatalog functions)
    {
        var compiler = new PgCompiler(scope, context, functions);
        if (PgAggregates.Has(call.Name))
        {
            return PgAggregates.CreateAggregation(call, compiler, context);
        }

        if (!call.IsWithinGroup)
        {
            return null;
        }

        // Compile the arguments so that an error in one of them takes precedence over the error below.
        foreach (var argument in call.Arguments)
        {
            compiler.Compile(argument);
        }

        throw PgAggregates.CreateNotOrderedSetError(call);
    }

    public SqlException NotGrouped(ColumnReference column, Expression within, Scope scope, FunctionCatalog functions)
    {
        if (scope.TryFind(column) is null)
        {
            return PgCompiler.CreateUnresolvedColumnError(scope, column);
        }

        // An unknown aggregate function, such as median, is mistaken for a scalar function with an ungrouped argument.
        // Compile the scalar calls first, so that the user is told about the unknown function instead.
        foreach (var call in within.All.OfType<Call>().Where(call => call.All.OfType<Call>().All(IsScalar)))
        {
            CreateCompiler(scope, functions).Compile(call);
        }

        return SqlError.Of(
            SqlError.GroupingError,
            $"\"{column}\" may differ between the rows of a group; name it in GROUP BY, or put it into an aggregate");

        bool IsScalar(Call call) =>
            call is { Over: null, Name: not "GROUPING" }
            && !functions.IsAggregate(call)
            && !PgFunctions.All.IsTable(call.Name);
    }

    public Relation ComputeRows(
        SourceReference reference, Func<Expression, Expression> resolve, FunctionCatalog functions, Run run) =>
        ComputedRows.CreateRelation(reference, resolve, new PgCompiler(new Scope([]), context, functions), run);

    public WindowColumns CompileWindows(IReadOnlyList<Call> calls, Scope scope, FunctionCatalog functions, Run run) =>
        WindowEvaluator.Compile(calls, scope, context, functions, run);

    public bool IsSet(Call call) => PgFunctions.All.IsTable(call.Name);

    public Compiled CompileSet(Call call, Scope scope, FunctionCatalog functions) =>
        new PgCompiler(scope, context, functions).CompileTableFunction(call);

    public int? Count(Expression? rows) => context.EvaluateRowCount(rows);
}
