using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of information_schema.</summary>
internal static class InformationRows
{
    /// <summary>The length that PostgreSQL reports for text without a limit.</summary>
    private const int MaxTextBytes = 1 << 30;

    private const int MaxCharacterBytes = 4;

    public static IEnumerable<Cells> Schemas(PgCatalog catalog) => catalog.Schemas.Select(
        Cells (schema) =>
        [
            ("catalog_name", catalog.Session.Database),
            ("schema_name", schema.Name),
            ("schema_owner", PgCatalog.Owner),
        ]);

    public static IEnumerable<Cells> CharacterSets(PgCatalog catalog) =>
    [
        [
            ("character_set_name", "UTF8"),
            ("character_repertoire", "UCS"),
            ("form_of_use", "UTF8"),
            ("default_collate_catalog", catalog.Session.Database),
            ("default_collate_schema", PgSchemas.Catalog),
            ("default_collate_name", "C"),
        ],
    ];

    public static IEnumerable<Cells> Tables(PgCatalog catalog, IEnumerable<CatalogRelation> relations) =>
        ExcludeMaterializedViews(relations).Select(Cells (relation) =>
        [
            .. CreateTableNameCells(catalog, relation),
            ("table_type", relation.IsTable ? "BASE TABLE" : "VIEW"),
            ("is_insertable_into", ToYesOrNo(relation.TakesInserts)),
            ("is_typed", "NO"),
        ]);

    public static IEnumerable<Cells> Views(PgCatalog catalog, IEnumerable<CatalogRelation> relations) =>
        relations.Where(relation => relation.IsView).Select(Cells (view) =>
        [
            .. CreateTableNameCells(catalog, view),
            ("view_definition", view.Definition),
            ("check_option", "NONE"),
            ("is_updatable", "NO"),
            ("is_insertable_into", ToYesOrNo(view.TakesInserts)),
            ("is_trigger_updatable", "NO"),
            ("is_trigger_deletable", "NO"),
            ("is_trigger_insertable_into", "NO"),
        ]);

    public static IEnumerable<Cells> Columns(PgCatalog catalog, IEnumerable<CatalogRelation> relations) =>
        ExcludeMaterializedViews(relations).SelectMany(relation => relation.Columns.Select(Cells (column, index) =>
        [
            .. CreateTableNameCells(catalog, relation),
            ("column_name", column.Name),
            ("ordinal_position", index + 1),
            ("is_nullable", ToYesOrNo(!column.IsRequired)),
            ("column_default", column.Default),
            .. CreateTypeCells(column.Type, column.Size),
            ("udt_catalog", catalog.Session.Database),
            ("udt_schema", PgSchemas.Catalog),
            ("dtd_identifier", $"{index + 1}"),
            ("is_self_referencing", "NO"),
            ("is_identity", "NO"),
            ("identity_cycle", "NO"),
            ("is_generated", "NEVER"),
            ("is_updatable", "NO"),
        ]));

    public static IEnumerable<Cells> Constraints(PgCatalog catalog) =>
        catalog.TablesWithPrimaryKey.Select(Cells (table) =>
            [
                .. CreatePrimaryKeyCells(catalog, table),
                ("constraint_type", "PRIMARY KEY"),
                ("is_deferrable", "NO"),
                ("initially_deferred", "NO"),
                ("enforced", "YES"),
            ]).Concat(CheckConstraints(catalog));

    public static IEnumerable<Cells> Checks(PgCatalog catalog) => catalog.Sources.SelectMany(
        table => table.Checks.Select(Cells (check) =>
        [
            ("constraint_catalog", catalog.Session.Database), ("constraint_schema", table.Schema),
            ("constraint_name", check.Name), ("check_clause", check.Condition),
        ]));

    public static IEnumerable<Cells> KeyColumns(PgCatalog catalog, bool withPosition) =>
        catalog.TablesWithPrimaryKey.SelectMany(
            table => table.KeyColumns.Select(Cells (column, index) =>
            {
                Cells cells = [.. CreatePrimaryKeyCells(catalog, table), ("column_name", column.Name)];
                return withPosition ? [.. cells, ("ordinal_position", index + 1)] : cells;
            }));

    public static IEnumerable<Cells> Privileges(PgCatalog catalog, IEnumerable<CatalogRelation> relations)
    {
        foreach (var relation in ExcludeMaterializedViews(relations))
        {
            var mayRead = catalog.MayRead(relation);
            var mayInsert = catalog.MayInsert(relation);
            if (mayRead)
            {
                yield return CreatePrivilegeRow(catalog, relation, "SELECT");
            }

            if (mayInsert)
            {
                yield return CreatePrivilegeRow(catalog, relation, "INSERT");
            }
        }
    }

    public static IEnumerable<Cells> ColumnPrivileges(PgCatalog catalog, IEnumerable<CatalogRelation> relations)
    {
        foreach (var relation in relations)
        {
            foreach (var tablePrivilege in Privileges(catalog, [relation]))
            {
                var sharedCells = tablePrivilege.Where(cell => cell.Column != "with_hierarchy");
                foreach (var column in relation.Columns)
                {
                    yield return [.. sharedCells, ("column_name", column.Name)];
                }
            }
        }
    }

    public static IEnumerable<Cells> KeyTables(PgCatalog catalog) =>
        catalog.TablesWithPrimaryKey.Select(table => CreatePrimaryKeyCells(catalog, table));

    public static IEnumerable<Cells> Collations(PgCatalog catalog) => ServerRows.Collations.Select(Cells (collation) =>
    [
        ("collation_catalog", catalog.Session.Database),
        ("collation_schema", PgSchemas.Catalog),
        ("collation_name", collation.Name),
        ("pad_attribute", "NO PAD"),
    ]);

    private static IEnumerable<Cells> CheckConstraints(PgCatalog catalog) => catalog.Sources.SelectMany(
        table => table.Checks.Select(Cells (check) =>
        [
            ("constraint_catalog", catalog.Session.Database), ("constraint_schema", table.Schema),
            ("constraint_name", check.Name), .. CreateTableNameCells(catalog, table), ("constraint_type", "CHECK"),
            ("is_deferrable", "NO"), ("initially_deferred", "NO"), ("enforced", "YES"),
        ]));

    /// <summary>The SQL standard has no materialized views, so PostgreSQL leaves them out of this schema.</summary>
    private static IEnumerable<CatalogRelation> ExcludeMaterializedViews(IEnumerable<CatalogRelation> relations) =>
        relations.Where(relation => !relation.IsMaterialized);

    private static string ToYesOrNo(bool flag) => flag ? "YES" : "NO";

    private static Cells CreatePrivilegeRow(PgCatalog catalog, CatalogRelation relation, string privilege) =>
    [
        ("grantor", PgCatalog.Owner),
        ("grantee", catalog.Session.User),
        .. CreateTableNameCells(catalog, relation),
        ("privilege_type", privilege),
        ("is_grantable", "NO"),
        ("with_hierarchy", ToYesOrNo(privilege == "SELECT")),
    ];

    private static Cells CreateTableNameCells(PgCatalog catalog, CatalogRelation relation) =>
        [("table_catalog", catalog.Session.Database), ("table_schema", relation.Schema), ("table_name", relation.Name)];

    private static Cells CreatePrimaryKeyCells(PgCatalog catalog, CatalogRelation table) =>
    [
        ("constraint_catalog", catalog.Session.Database),
        ("constraint_schema", table.Schema),
        ("constraint_name", table.KeyName),
        .. CreateTableNameCells(catalog, table),
    ];

    private static Cells CreateTypeCells(SqlType type, int? size)
    {
        var entry = PgOids.Of(type);

        // Precision is in bits where the radix is 2. Datetime precision is in fractional digits of a second.
        Cells sizes = entry.Name switch
        {
            "int2" or "int4" or "int8" =>
                [("numeric_precision", entry.Length * 8), ("numeric_precision_radix", 2), ("numeric_scale", 0)],
            "float4" => [("numeric_precision", 24), ("numeric_precision_radix", 2)],
            "float8" => [("numeric_precision", 53), ("numeric_precision_radix", 2)],
            "numeric" when type is DecimalType digits && PgOids.ModifierOf(type) >= 0 =>
                [
                    ("numeric_precision", digits.Precision),
                    ("numeric_precision_radix", 10),
                    ("numeric_scale", digits.Scale),
                ],
            "numeric" => [("numeric_precision_radix", 10)],
            "varchar" or "bpchar" when size is { } length =>
                [("character_maximum_length", length), ("character_octet_length", length * MaxCharacterBytes)],
            "text" or "varchar" => [("character_octet_length", MaxTextBytes)],
            "date" => [("datetime_precision", 0)],
            "time" or "timestamp" or "timestamptz" or "interval" => [("datetime_precision", size ?? 6)],
            _ => [],
        };
        return [("data_type", entry.Category == 'A' ? "ARRAY" : entry.Shown), ("udt_name", entry.Name), .. sizes];
    }
}
