using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres;

/// <summary>
/// The session in which a view's query runs. A view outlives the connection that created it, so only the time zone and
/// search path are available.
/// </summary>
internal sealed class ViewSession(ViewQuery query) : IPgSession
{
    private const string TimeZone = "TimeZone";
    private const string SearchPath = "search_path";

    public string User => throw CreateDependencyError("the current user");

    public string Database => throw CreateDependencyError("the current database");

    public int ProcessId => throw CreateDependencyError("the connection");

    public TimeZoneInfo Zone { get; } = PgZones.Find(query.TimeZone);

    public DateTimeOffset TransactionStart => throw CreateDependencyError("the current time");

    public IEnumerable<string> SettingNames => [SearchPath, TimeZone];

    public static SqlException CreateDependencyError(string what) =>
        SqlError.Of(SqlError.FeatureNotSupported, $"a query that is kept current cannot depend on {what}");

    public string? Setting(string name)
    {
        if (name.Equals(TimeZone, StringComparison.OrdinalIgnoreCase))
        {
            return query.TimeZone;
        }

        return name.Equals(SearchPath, StringComparison.OrdinalIgnoreCase) ? query.SearchPath : null;
    }

    public void Set(string name, string value, bool isLocal) =>
        throw CreateDependencyError("the settings of a session");
}

/// <summary>
/// The catalog for a view's query, which may refer only to streams, tables and views. Topics are excluded, because
/// their inferred columns can change.
/// </summary>
internal sealed class ViewCatalog : IPgCatalog, ICatalogHost
{
    private readonly PgCatalog _catalog;

    public ViewCatalog(Catalog sources, IPgSession session) => _catalog = new PgCatalog(sources, session, this);

    public ISchemaRegistry? Schemas => null;

    public Relation? FindRelation(string? schema, string name)
    {
        if (_catalog.FindRelation(schema, name) is not null)
        {
            throw ViewSession.CreateDependencyError($"the system table {name}");
        }

        return null;
    }

    public Source? FindSource(string? schema, string name) => _catalog.FindSource(schema, name);

    public long OidOf(SqlType regType, string name)
    {
        if (regType != PgTypes.RegType)
        {
            throw ViewSession.CreateDependencyError("OIDs");
        }

        return _catalog.OidOf(regType, name);
    }

    public string NameOf(SqlType regType, long oid)
    {
        if (regType != PgTypes.RegType)
        {
            throw ViewSession.CreateDependencyError("OIDs");
        }

        return _catalog.NameOf(regType, oid);
    }

    public bool MayRead(string topic) => false;

    public bool MayWrite(string topic) => false;

    public Task<IReadOnlyList<string>> ListTopicsAsync() => Task.FromResult<IReadOnlyList<string>>([]);

    public Task<IReadOnlyDictionary<string, TopicGuess>> GuessAsync(IReadOnlyCollection<string> topics) =>
        Task.FromResult<IReadOnlyDictionary<string, TopicGuess>>(new Dictionary<string, TopicGuess>());
}
