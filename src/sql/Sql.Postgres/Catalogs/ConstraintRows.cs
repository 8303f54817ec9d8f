using Milena.Sql.Execution;
using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows that describe the defaults and checks of tables, and the inputs of views.</summary>
internal static class ConstraintRows
{
    public static string Format(CheckConstraint check) => $"CHECK ({check.Condition})";

    public static IEnumerable<Cells> Defaults(PgCatalog catalog) =>
        from table in catalog.Sources
        from column in table.Columns.Index()
        where column.Item.Default is not null
        select CreateDefaultRow(catalog, table, column.Index);

    public static IEnumerable<Cells> Checks(PgCatalog catalog) => catalog.Sources.SelectMany(
        table => table.Checks.Select(Cells (check) =>
        [
            ("oid", catalog.GetCheckOid(table, check)), ("conname", check.Name),
            ("connamespace", catalog.GetSchemaOid(table.Schema)), ("contype", "c"), ("convalidated", true),
            ("conrelid", table.Oid), ("confupdtype", " "), ("confdeltype", " "), ("confmatchtype", " "),
            ("conislocal", true), ("conbin", check.Condition),
        ]));

    public static CheckConstraint? FindCheck(PgCatalog catalog, long oid) => catalog.Sources
        .SelectMany(table => table.Checks.Where(check => catalog.GetCheckOid(table, check) == oid))
        .FirstOrDefault();

    /// <summary>The rows of pg_rewrite. In PostgreSQL, a view depends on its inputs through such a rule.</summary>
    public static IEnumerable<Cells> Rules(PgCatalog catalog) => ListViews(catalog).Select(Cells (view) =>
    [
        ("oid", view.RuleOid), ("rulename", "_RETURN"), ("ev_class", view.Oid), ("ev_type", "1"), ("ev_enabled", "O"),
        ("is_instead", true),
    ]);

    /// <summary>The rows of pg_depend, from which tools learn what CASCADE drops.</summary>
    public static IEnumerable<Cells> Dependencies(PgCatalog catalog) => ListViews(catalog).SelectMany(
        view => catalog.ListInputs(view)
            .Select(input => CreateDependencyRow(view, input, "n"))
            .Prepend(CreateDependencyRow(view, view, "i")));

    private static IEnumerable<CatalogRelation> ListViews(PgCatalog catalog) =>
        catalog.Sources.Where(relation => !relation.IsTable && catalog.ListInputs(relation).Any());

    private static Cells CreateDefaultRow(PgCatalog catalog, CatalogRelation table, int index) =>
    [
        ("oid", catalog.GetDefaultOid(table, table.Columns[index])), ("adrelid", table.Oid), ("adnum", index + 1),
        ("adbin", table.Columns[index].Default),
    ];

    private static Cells CreateDependencyRow(CatalogRelation view, CatalogRelation input, string kind) =>
    [
        ("classid", SystemTable.OidOf("pg_rewrite")), ("objid", view.RuleOid),
        ("refclassid", SystemTable.OidOf("pg_class")), ("refobjid", input.Oid), ("deptype", kind),
    ];
}
