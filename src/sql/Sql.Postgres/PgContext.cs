using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres;

/// <summary>The connection's state, as statements in PostgreSQL's dialect see it.</summary>
internal interface IPgSession
{
    string User { get; }

    string Database { get; }

    int ProcessId { get; }

    TimeZoneInfo Zone { get; }

    /// <summary>The value of <c>now()</c>.</summary>
    DateTimeOffset TransactionStart { get; }

    IEnumerable<string> SettingNames { get; }

    /// <returns>Null if there is no such setting.</returns>
    string? Setting(string name);

    /// <param name="isLocal">Whether the setting reverts when the transaction ends, as with SET LOCAL.</param>
    void Set(string name, string value, bool isLocal);

    PgStyles Styles => PgStyles.Default;

    /// <summary>The text of the running statement, possibly truncated.</summary>
    string Query => "";

    IReadOnlyList<PreparedInfo> Statements => [];

    IReadOnlyList<CursorInfo> Cursors => [];

    /// <summary>Null without a connection.</summary>
    EndpointInfo? ClientEndpoint => null;

    /// <inheritdoc cref="ClientEndpoint"/>
    EndpointInfo? ServerEndpoint => null;

    SettingInfo? Describe(string name) => null;
}

internal sealed record EndpointInfo(string Address, int Port);

/// <param name="Default">The built-in default; null for a setting that PostgreSQL does not define.</param>
/// <param name="Initial">The value to which RESET returns.</param>
internal sealed record SettingInfo(string? Default, string? Initial, bool IsFlag, bool IsFixed);

/// <param name="Results">The result column types; null if the statement returns no rows.</param>
internal sealed record PreparedInfo(
    string Name, string Text, IReadOnlyList<SqlType> Parameters, IReadOnlyList<SqlType>? Results);

internal sealed record CursorInfo(string Name, string Text, bool IsHeld, bool IsBinary);

/// <summary>Resolves the names in one user's statement.</summary>
internal interface IPgCatalog
{
    /// <summary>
    /// Finds a relation in <c>pg_catalog</c> or <c>information_schema</c>. System relations take precedence over
    /// streams and tables with the same name.
    /// </summary>
    Relation? FindRelation(string? schema, string name);

    /// <summary>Finds a stream, table or topic.</summary>
    Source? FindSource(string? schema, string name);

    /// <summary>Resolves an object name to its OID, for a type such as <c>regclass</c>.</summary>
    /// <exception cref="SqlException">Nothing has this name.</exception>
    long OidOf(SqlType regType, string name);

    string NameOf(SqlType regType, long oid);
}

/// <summary>The session, catalog and parameters of one statement in PostgreSQL's dialect.</summary>
internal sealed class PgContext(IPgSession session, IPgCatalog catalog, PgParameters? parameters = null)
{
    private readonly Lock _gate = new();
    private long _constantBytes;

    public IPgSession Session => session;

    public IPgCatalog Catalog => catalog;

    public PgParameters Parameters { get; } = parameters ?? new PgParameters([], []);

    public DateTimeOffset StatementStart { get; } = TimeProvider.System.GetUtcNow();

    /// <summary>Cancels a blocking function such as <c>pg_sleep</c>.</summary>
    public CancellationToken Cancellation { get; set; }

    /// <exception cref="SqlException">There is no such stream, table or topic.</exception>
    public Source FindSource(SourceReference reference)
    {
        if (catalog.FindSource(reference.Schema, reference.Name) is { } source)
        {
            return source;
        }

        var name = reference.Schema is null ? reference.Name : $"{reference.Schema}.{reference.Name}";
        var isTopicName = catalog.FindSource(PgSchemas.Topics, name) is not null;
        var hint = isTopicName ? $"; perhaps you meant {PgSchemas.Topics}.{PgNames.QuoteIfNeeded(name)}" : "";
        throw SqlError.Of(SqlError.UndefinedTable, $"relation \"{name}\" does not exist{hint}");
    }

    /// <summary>
    /// Counts a constant's size against the statement's limit, because the value stays in memory until the statement
    /// ends. Returns the constant.
    /// </summary>
    /// <exception cref="SqlException">The constants are too large.</exception>
    public object? TrackConstantSize(object? constant)
    {
        lock (_gate)
        {
            return Sizes.CountAgainstLimit(constant, ref _constantBytes);
        }
    }

    /// <summary>Evaluates the expression of LIMIT or OFFSET.</summary>
    /// <returns>Null if there is no limit, or if the limit is a parameter that is not bound yet.</returns>
    public int? EvaluateRowCount(Expression? rows)
    {
        if (rows is null)
        {
            return null;
        }

        var compiler = new PgCompiler(new Scope([]), this);
        return compiler.Assign(compiler.Compile(rows), SqlType.Bigint).Evaluate([]) switch
        {
            long and < 0 => throw SqlError.Of(SqlError.InvalidRowCountInLimit, "LIMIT and OFFSET must not be negative"),
            long count => (int)Math.Min(count, int.MaxValue),
            _ => null,
        };
    }
}

/// <summary>The parameters $1, $2, … of a statement.</summary>
/// <param name="types">The declared types. The planner infers any that are null or missing.</param>
/// <param name="values">
/// The bound values, or null if the statement is being described rather than executed. Every parameter then evaluates
/// to null.
/// </param>
internal sealed class PgParameters(IEnumerable<SqlType?> types, IReadOnlyList<object?>? values = null)
{
    private readonly List<SqlType?> _types = [.. types];

    /// <summary>The types after planning. A parameter whose type could not be inferred is text.</summary>
    public IReadOnlyList<SqlType> Types => _types.ConvertAll(type => type ?? SqlType.String);

    /// <returns>Null if the type is not known yet.</returns>
    /// <exception cref="SqlException">The parameter has no value.</exception>
    public SqlType? TypeOf(int number)
    {
        if (values is not null && number > values.Count)
        {
            throw SqlError.Of(SqlError.UndefinedParameter, $"there is no parameter ${number}");
        }

        _types.AddRange(new SqlType?[Math.Max(0, number - _types.Count)]);
        return _types[number - 1];
    }

    /// <returns>The type that the parameter has now. The first inference wins.</returns>
    public SqlType Infer(int number, SqlType type) => _types[number - 1] ??= type;

    public IReadOnlyList<object?>? Values => values;

    public object? ValueOf(int number) => values?[number - 1];
}
