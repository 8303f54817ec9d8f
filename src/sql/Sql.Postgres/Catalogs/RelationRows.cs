using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of pg_catalog that describe relations, their columns and their keys.</summary>
internal static class RelationRows
{
    // The OIDs of the access methods in pg_am.
    public const long Heap = 2;
    public const long Btree = 403;

    public static IEnumerable<Cells> Classes(PgCatalog catalog, IEnumerable<CatalogRelation> relations)
    {
        foreach (var relation in relations)
        {
            // -1 is PostgreSQL's value for a number of rows that is not known.
            Cells sharedCells =
            [
                ("relnamespace", catalog.GetSchemaOid(relation.Schema)),
                ("relowner", PgCatalog.OwnerOid),
                ("reltuples", -1d),
                ("relpersistence", "p"),
                ("relispopulated", true),
            ];
            var kind = relation switch
            {
                { IsTable: true } => "r",
                { IsView: true } => "v",
                _ => "m",
            };
            var accessMethod = relation.IsView ? 0L : Heap;
            var replicaIdentity = relation.IsView ? "n" : "d";
            yield return
            [
                .. sharedCells,
                ("oid", relation.Oid),
                ("relname", relation.Name),
                ("relkind", kind),
                ("relam", accessMethod),
                ("relnatts", relation.Columns.Count),
                ("relchecks", relation.Checks.Count),
                ("relhasindex", relation.KeyCount > 0),
                ("relreplident", replicaIdentity),
                ("relacl", Privileges.CreateRelationAcl(catalog, relation)),
            ];
            if (relation.KeyCount > 0)
            {
                yield return
                [
                    .. sharedCells,
                    ("oid", relation.IndexOid),
                    ("relname", relation.KeyName),
                    ("relkind", "i"),
                    ("relam", Btree),
                    ("relnatts", relation.KeyCount),
                    ("relreplident", "n"),
                ];
            }
        }
    }

    public static IEnumerable<Cells> Attributes(IEnumerable<CatalogRelation> relations) =>
        relations.SelectMany(
            relation => relation.Columns.Select((column, index) => CreateAttributeRow(relation.Oid, column, index)));

    public static IEnumerable<Cells> IndexAttributes(PgCatalog catalog) => catalog.TablesWithPrimaryKey.SelectMany(
        table => table.KeyColumns.Select(column => column with { IsRequired = false, Default = null })
            .Select((column, index) => CreateAttributeRow(table.IndexOid, column, index)));

    /// <summary>
    /// The rows of pg_description. Comments on the columns of topics are omitted, so that listing tables with their
    /// comments does not sample any records.
    /// </summary>
    public static IEnumerable<Cells> Descriptions(PgCatalog catalog, IEnumerable<CatalogRelation> relations)
    {
        // Number 0 is the relation itself, and its columns count from 1.
        var relationComments = relations.SelectMany(relation => relation.Columns
            .Select(column => column.Comment)
            .Prepend(relation.Comment)
            .Select((comment, number) => (relation.Oid, Table: "pg_class", Number: number, Comment: comment)));
        var schemaComments = catalog.Schemas.Select(
            schema => (schema.Oid, Table: "pg_namespace", Number: 0, schema.Comment));
        return relationComments.Concat(schemaComments).Where(entry => entry.Comment is not null).Select(Cells (entry) =>
        [
            ("objoid", entry.Oid),
            ("classoid", SystemTable.OidOf(entry.Table)),
            ("objsubid", entry.Number),
            ("description", entry.Comment),
        ]);
    }

    public static IEnumerable<Cells> Views(IEnumerable<CatalogRelation> relations) =>
        relations.Where(relation => relation.IsView).Select(
            Cells (view) =>
            [
                ("schemaname", view.Schema),
                ("viewname", view.Name),
                ("viewowner", PgCatalog.Owner),
                ("definition", view.Definition),
            ]);

    public static IEnumerable<Cells> MaterializedViews(PgCatalog catalog) =>
        catalog.Sources.Where(relation => relation.IsMaterialized).Select(
            Cells (view) =>
            [
                ("schemaname", view.Schema),
                ("matviewname", view.Name),
                ("matviewowner", PgCatalog.Owner),
                ("hasindexes", false),
                ("ispopulated", true),
                ("definition", view.Definition),
            ]);

    public static IEnumerable<Cells> Tables(IEnumerable<CatalogRelation> relations) =>
        relations.Where(relation => relation.IsTable).Select(
            Cells (table) =>
            [
                ("schemaname", table.Schema),
                ("tablename", table.Name),
                ("tableowner", PgCatalog.Owner),
                ("hasindexes", table.KeyCount > 0),
                ("hasrules", false),
                ("hastriggers", false),
                ("rowsecurity", false),
            ]);

    /// <summary>A row of table statistics. The server collects none, so all counters are null.</summary>
    public static Cells Statistics(CatalogRelation table) =>
        [("relid", table.Oid), ("schemaname", table.Schema), ("relname", table.Name)];

    public static Cells IndexStatistics(CatalogRelation table) =>
        [.. Statistics(table), ("indexrelid", table.IndexOid), ("indexrelname", table.KeyName)];

    public static Cells Index(CatalogRelation table) =>
    [
        ("indexrelid", table.IndexOid),
        ("indrelid", table.Oid),
        ("indnatts", table.KeyCount),
        ("indnkeyatts", table.KeyCount),
        ("indisunique", true),
        ("indisprimary", true),
        ("indimmediate", true),
        ("indisvalid", true),
        ("indisready", true),
        ("indislive", true),
        ("indkey", MapKeyColumns(table, index => index + 1)),
        ("indoption", MapKeyColumns(table, _ => 0)),
        ("indclass", MapKeyColumns(table, _ => 0L)),
        ("indcollation", MapKeyColumns(table, index => TypeRows.GetCollation(PgOids.Of(table.Columns[index].Type)))),
    ];

    public static Cells IndexByName(CatalogRelation table) =>
        [
            ("schemaname", table.Schema),
            ("tablename", table.Name),
            ("indexname", table.KeyName),
            ("indexdef", table.IndexDefinition),
        ];

    public static Cells Constraint(PgCatalog catalog, CatalogRelation table) =>
    [
        ("oid", table.ConstraintOid),
        ("conname", table.KeyName),
        ("connamespace", catalog.GetSchemaOid(table.Schema)),
        ("contype", "p"),
        ("convalidated", true),
        ("conrelid", table.Oid),
        ("conindid", table.IndexOid),
        ("confupdtype", " "),
        ("confdeltype", " "),
        ("confmatchtype", " "),
        ("conislocal", true),
        ("connoinherit", true),
        ("conkey", MapKeyColumns(table, index => index + 1)),
    ];

    private static List<object?> MapKeyColumns(CatalogRelation table, Func<int, object?> value) =>
        [.. table.KeyIndexes.Select(value)];

    private static Cells CreateAttributeRow(long relationOid, CatalogColumn column, int index)
    {
        var type = PgOids.Of(column.Type);
        return
        [
            ("attrelid", relationOid),
            ("attname", column.Name),
            ("atttypid", (long)type.Oid),
            ("attstattarget", -1),
            ("attlen", (int)type.Length),
            ("attnum", index + 1),
            ("attndims", type.IsArray ? 1 : 0),
            ("attcacheoff", -1),
            ("atttypmod", PgOids.ModifierOf(column)),
            ("attbyval", TypeRows.IsByValue(type)),
            ("attalign", TypeRows.GetAlignment(type)),
            ("attstorage", TypeRows.GetStorageStrategy(type)),
            ("attnotnull", column.IsRequired),
            ("atthasdef", column.Default is not null),
            ("attislocal", true),
            ("attcollation", TypeRows.GetCollation(type)),
        ];
    }
}
