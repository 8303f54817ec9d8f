using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.PullQueries;

/// <summary>A session of PostgreSQL's dialect in UTC that sees streams and tables, and no system catalog.</summary>
internal sealed class PlainSession(Catalog catalog) : IPgSession, IPgCatalog
{
    /// <summary>The types that tests pass to <c>pg_typeof</c>. Their 1-based positions serve as OIDs.</summary>
    private static readonly SqlType?[] Types = [SqlType.Bigint, SqlType.Double, SqlType.Timestamp, PgTypes.Numeric];

    public string User => "test";

    public string Database => "milena";

    public int ProcessId => 1;

    public TimeZoneInfo Zone => TimeZoneInfo.Utc;

    public DateTimeOffset TransactionStart { get; init; } = DateTimeOffset.UnixEpoch;

    public IEnumerable<string> SettingNames => [];

    public static PgContext Of(Catalog catalog, DateTimeOffset? now = null, PgParameters? parameters = null)
    {
        var session = new PlainSession(catalog) { TransactionStart = now ?? DateTimeOffset.UnixEpoch };
        return new PgContext(session, session, parameters);
    }

    public string? Setting(string name) => null;

    public void Set(string name, string value, bool isLocal) => throw new NotSupportedException();

    public Relation? FindRelation(string? schema, string name) => null;

    public Source? FindSource(string? schema, string name) =>
        catalog.Sources.Values.FirstOrDefault(source => PgNames.ToDisplayName(source.Name) == name);

    public long OidOf(SqlType regType, string name) => Array.IndexOf(Types, PgTypes.Find(name)) + 1;

    public string NameOf(SqlType regType, long oid) => PgTypes.Display(Types[oid - 1]);
}
