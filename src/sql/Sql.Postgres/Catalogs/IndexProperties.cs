namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// The functions pg_index…_has_property. The catalog shows each primary key as an ascending B-tree index.
/// </summary>
internal static class IndexProperties
{
    /// <param name="define">Registers a function, given its SQL signature and its implementation.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        define("pg_indexam_has_property(oid, text) bool", (_, a) =>
        {
            if (a[0] is not RelationRows.Btree)
            {
                return null;
            }

            return HasProperty(
                a[1], present: ["can_order", "can_unique", "can_multi_col"], absent: ["can_exclude", "can_include"]);
        });
        define("pg_index_has_property(regclass, text) bool", (catalog, a) =>
        {
            if (catalog.FindByIndex((long)a[0]!) is null)
            {
                return null;
            }

            return HasProperty(a[1], present: ["index_scan"], absent: ["clusterable", "bitmap_scan", "backward_scan"]);
        });
        define("pg_index_column_has_property(regclass, int4, text) bool", (catalog, a) =>
        {
            var column = (int)a[1]!;
            if (column <= 0 || catalog.FindByIndex((long)a[0]!) is not { } table || column > table.KeyCount)
            {
                return null;
            }

            return HasProperty(
                a[2],
                present: ["asc", "nulls_last", "orderable", "returnable", "search_array"],
                absent: ["desc", "nulls_first", "distance_orderable", "search_nulls"]);
        });
        define("pg_get_replica_identity_index(regclass) regclass", (catalog, a) =>
            catalog.Find((long)a[0]!) is { KeyCount: > 0 } table ? table.IndexOid : null);
    }

    /// <returns>Null for a property that is in neither list.</returns>
    private static bool? HasProperty(object? property, string[] present, string[] absent)
    {
        var name = (string)property!;
        if (present.Contains(name, StringComparer.OrdinalIgnoreCase))
        {
            return true;
        }

        return absent.Contains(name, StringComparer.OrdinalIgnoreCase) ? false : null;
    }
}
