using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of pg_catalog that describe the server. A user sees no other users.</summary>
internal static class ServerRows
{
    /// <summary>PostgreSQL's number for the encoding UTF8.</summary>
    public const int Utf8 = 6;

    /// <summary>The OID of the tablespace <c>pg_default</c>.</summary>
    public const long Tablespace = 1663;

    public static IReadOnlyList<(long Oid, string Name)> Collations { get; } =
        [(TypeRows.DefaultCollation, "default"), (950, "C"), (951, "POSIX")];

    public static IEnumerable<Cells> GetRows(string table, PgCatalog catalog) => table switch
    {
        "pg_namespace" => catalog.Schemas.Select(schema => CreateSchemaRow(catalog, schema.Oid, schema.Name)),
        "pg_database" => [CreateDatabaseRow(catalog)],
        "pg_tablespace" => [[("oid", Tablespace), ("spcname", "pg_default"), ("spcowner", PgCatalog.OwnerOid)]],
        "pg_am" =>
            [
                [("oid", RelationRows.Heap), ("amname", "heap"), ("amtype", "t")],
                [("oid", RelationRows.Btree), ("amname", "btree"), ("amtype", "i")],
            ],
        "pg_language" =>
            [[("oid", TypeRows.InternalLanguage), ("lanname", "internal"), ("lanowner", PgCatalog.OwnerOid)]],
        "pg_collation" => Collations.Select(
            entry => CreateCollationRow(entry.Oid, entry.Name, entry.Oid == TypeRows.DefaultCollation ? "d" : "c")),
        "pg_roles" or "pg_authid" =>
            catalog.Roles.Select(role => CreateRoleRow(role.Oid, role.Name, role.Name == catalog.Session.User)),
        "pg_user" or "pg_shadow" => catalog.Roles.Select(Cells (role) =>
        [
            ("usename", role.Name),
            ("usesysid", role.Oid),
            ("usecreatedb", false),
            ("usesuper", false),
            ("userepl", false),
            ("usebypassrls", false),
        ]),
        "pg_stat_database" or "pg_stat_database_conflicts" =>
            [[("datid", PgCatalog.DatabaseOid), ("datname", catalog.Session.Database)]],
        "pg_timezone_abbrevs" => PgZones.Abbreviations.Select(Cells (zone) =>
            [
                ("abbrev", zone.Key),
                ("utc_offset", new Interval(0, 0, zone.Value * PgTimes.Minute)),
                ("is_dst", IsSummerTime(zone.Key)),
            ]),
        "pg_timezone_names" => TimeZoneInfo.GetSystemTimeZones(skipSorting: true)
            .Select(zone => CreateTimeZoneRow(zone, catalog.Session.TransactionStart)),
        _ => SessionRows.GetRows(table, catalog),
    };

    private static bool IsSummerTime(string abbreviation) =>
        abbreviation is [.., 'D', 'T'] or "WEST" or "CEST" or "EEST" or "BST";

    private static Cells CreateSchemaRow(PgCatalog catalog, long oid, string name)
    {
        var owner = name == PgSchemas.Public && catalog.IsDump ? Dumps.SchemaOwner.Oid : PgCatalog.OwnerOid;

        // The owner has USAGE and CREATE. Role 0, which stands for PUBLIC, has only USAGE.
        List<object?> acl = [AclItems.Format(catalog, owner, "UC", owner), AclItems.Format(catalog, 0, "U", owner)];
        return
        [
            ("oid", oid),
            ("nspname", name),
            ("nspowner", owner),
            ("nspacl", name == PgSchemas.Public ? acl : null),
        ];
    }

    private static Cells CreateDatabaseRow(PgCatalog catalog) =>
    [
        ("oid", PgCatalog.DatabaseOid),
        ("datname", catalog.Session.Database),
        ("datdba", PgCatalog.OwnerOid),
        ("encoding", Utf8),
        ("datlocprovider", "c"),
        ("datallowconn", true),
        ("datconnlimit", -1),
        ("dattablespace", Tablespace),
        ("datcollate", "C"),
        ("datctype", "C"),
    ];

    private static Cells CreateCollationRow(long oid, string name, string provider) =>
    [
        ("oid", oid),
        ("collname", name),
        ("collnamespace", PgSchemas.OidOf(PgSchemas.Catalog)),
        ("collowner", PgCatalog.OwnerOid),
        ("collprovider", provider),
        ("collisdeterministic", true),
        ("collencoding", -1),
    ];

    private static Cells CreateRoleRow(long oid, string name, bool canLogIn) =>
    [
        ("oid", oid),
        ("rolname", name),
        ("rolsuper", false),
        ("rolinherit", true),
        ("rolcreaterole", false),
        ("rolcreatedb", false),
        ("rolcanlogin", canLogIn),
        ("rolreplication", false),
        ("rolconnlimit", -1),
        ("rolbypassrls", false),
    ];

    private static Cells CreateTimeZoneRow(TimeZoneInfo zone, DateTimeOffset now) =>
    [
        ("name", zone.Id),
        ("utc_offset", new Interval(0, 0, zone.GetUtcOffset(now).Ticks / TimeSpan.TicksPerMicrosecond)),
        ("is_dst", zone.IsDaylightSavingTime(now)),
    ];
}
