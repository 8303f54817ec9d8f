namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The functions pg_index…_has_property. The catalog shows each primary key as an ascending B-tree index.</summary>
internal static class IndexProperties
{
    /// <param name="define">Takes a signature and a body.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        define("pg_indexam_has_property(oid, text) bool", (_, a) =>
            a[0] is RelationRows.Btree ? Has(a[1], ["can_order", "can_unique", "can_multi_col"], ["can_exclude", "can_include"]) : null);
        define("pg_index_has_property(regclass, text) bool", (catalog, a) =>
            catalog.FindByIndex((long)a[0]!) is null ? null : Has(a[1], ["index_scan"], ["clusterable", "bitmap_scan", "backward_scan"]));
        define("pg_index_column_has_property(regclass, int4, text) bool", (catalog, a) =>
            a[1] is int column and > 0 && column <= catalog.FindByIndex((long)a[0]!)?.KeyCount
                ? Has(
                    a[2],
                    ["asc", "nulls_last", "orderable", "returnable", "search_array"],
                    ["desc", "nulls_first", "distance_orderable", "search_nulls"])
                : null);
        define("pg_get_replica_identity_index(regclass) regclass", (catalog, a) =>
            catalog.Find((long)a[0]!) is { KeyCount: > 0 } table ? table.IndexOid : null);
    }

    /// <returns>Null for a property that is in neither list.</returns>
    private static bool? Has(object? property, string[] present, string[] absent) =>
        present.Contains((string)property!, StringComparer.OrdinalIgnoreCase) ? true
        : absent.Contains((string)property!, StringComparer.OrdinalIgnoreCase) ? false
        : null;
}
