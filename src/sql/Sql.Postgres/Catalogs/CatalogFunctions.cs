using System.Diagnostics;
using System.Reflection;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The functions that tools call in their queries of the catalogue.</summary>
internal static class CatalogFunctions
{
    /// <summary>The bit of INSERT in the result of <c>pg_relation_is_updatable</c>.</summary>
    private const int Insertable = 8;

    /// <summary>The number of the session among those that the user sees, which are no others.</summary>
    private const int Backend = 1;

    public static void AddTo(PgFunctions all)
    {
        void Define(string signature, Func<PgCatalog, object?[], object?> body, bool takesNull = false) =>
            all.Define(signature, (call, values) => body((PgCatalog)call.Context.Catalog, values), takesNull);

        Define("version() text", (catalog, _) => $"PostgreSQL {catalog.Session.Setting("server_version")} (Milena {Version()})");
        Define("current_database() name", (catalog, _) => catalog.Session.Database);
        Define("current_schema() name", (catalog, _) => catalog.SearchPath(withImplicit: false).FirstOrDefault());
        Define("current_schemas(bool) name[]", (catalog, a) => catalog.SearchPath((bool)a[0]!).ToList<object?>());
        Define("pg_my_temp_schema() oid", (_, _) => 0L);
        Define("pg_postmaster_start_time|pg_conf_load_time() timestamptz", (_, _) => StartOfProcess());
        Define("pg_trigger_depth() int4", (_, _) => 0);
        Define("pg_notification_queue_usage() float8", (_, _) => 0d);

        // Pools send this when they reuse a connection. No function takes such a lock, so there is none to release.
        Define("pg_advisory_unlock_all() void", (_, _) => "");
        Define("pg_encoding_to_char(int4) name", (_, a) => a[0] is ServerRows.Utf8 ? "UTF8" : "");
        Define("pg_char_to_encoding(name) int4", (_, a) => "UTF8".Equals((string)a[0]!, StringComparison.OrdinalIgnoreCase) ? ServerRows.Utf8 : -1);
        Define("pg_encoding_max_length(int4) int4", (_, a) => a[0] is ServerRows.Utf8 ? 4 : null);
        Define("pg_blocking_pids|pg_safe_snapshot_blocking_pids(int4) int4[]", (_, _) => new List<object?>());
        Define("getdatabaseencoding() name", (_, _) => "UTF8");
        Define("pg_client_encoding() name", (_, _) => "UTF8");
        Define("pg_tablespace_location(oid) text", (_, _) => "");
        Define("pg_tablespace_databases(oid) setof oid", (_, a) => a[0] is ServerRows.Tablespace ? new object?[] { PgCatalog.DatabaseOid } : null);
        Define("oidvectortypes(oidvector) text", (_, a) => string.Join(", ", ((List<object?>)a[0]!).Select(oid => PgOids.Format((long)oid!, -1))));
        Define("pg_get_userbyid(oid) name", (catalog, a) =>
            catalog.Roles.FirstOrDefault(role => role.Oid == (long)a[0]!).Name ?? $"unknown (OID={a[0]})");
        Define("format_type(oid, int4) text", (_, a) => a[0] is long oid ? PgOids.Format(oid, a[1] as int? ?? -1) : null, takesNull: true);
        foreach (var type in PgTypes.RegTypes)
        {
            Define($"to_{PgTypes.NameOf(type)}(text) {PgTypes.NameOf(type)}", (catalog, a) => catalog.FindOid(type, (string)a[0]!));
        }

        Define("pg_table_is_visible(oid) bool", (catalog, a) =>
            (catalog.Find((long)a[0]!) ?? catalog.FindByIndex((long)a[0]!)) is { } relation ? catalog.IsVisible(relation) : null);
        Define("pg_type_is_visible(oid) bool", (_, a) => PgOids.Find((long)a[0]!) is null ? null : true);
        Define("pg_function_is_visible(oid) bool", (_, a) => Routines.Find((long)a[0]!) is null ? null : true);
        Define("pg_collation_is_visible(oid) bool", (_, _) => true);

        Define("obj_description(oid) text", (catalog, a) => catalog.Find((long)a[0]!)?.Comment ?? SchemaComment((long)a[0]!));
        Define("obj_description(oid, name) text", (catalog, a) =>
            a[1] is "pg_class" ? catalog.Find((long)a[0]!)?.Comment : a[1] is "pg_namespace" ? SchemaComment((long)a[0]!) : null);
        Define("col_description(oid, int4) text", (catalog, a) => catalog.Find((long)a[0]!) is not { } relation ? null
            : a[1] is 0 ? relation.Comment
            : catalog.Describe(relation).Columns.ElementAtOrDefault((int)a[1]! - 1)?.Comment);

        foreach (var pretty in new[] { "", ", bool" })
        {
            Define($"pg_get_expr(pg_node_tree, oid{pretty}) text", (_, a) => a[0]);
            Define($"pg_get_viewdef(oid{pretty}) text", (catalog, a) => catalog.Find((long)a[0]!)?.Definition);
            Define($"pg_get_viewdef(text{pretty}) text", (catalog, a) => catalog.Find(catalog.OidOf(PgTypes.RegClass, (string)a[0]!))?.Definition);
            Define($"pg_get_constraintdef(oid{pretty}) text", (catalog, a) =>
                catalog.FindByConstraint((long)a[0]!) is { } table ? $"PRIMARY KEY ({table.KeyList})" : null);
        }

        Define("pg_get_viewdef(oid, int4) text", (catalog, a) => catalog.Find((long)a[0]!)?.Definition);
        Define("pg_get_indexdef(oid) text", (catalog, a) => catalog.FindByIndex((long)a[0]!)?.IndexDefinition);
        Define("pg_get_indexdef(oid, int4, bool) text", (catalog, a) => catalog.FindByIndex((long)a[0]!) is not { } table ? null
            : a[1] is 0 ? table.IndexDefinition
            : table.Columns.Take(table.KeyCount).ElementAtOrDefault((int)a[1]! - 1) is { } column ? PgNames.Quoted(column.Name)
            : "");

        Define("pg_get_function_arguments|pg_get_function_identity_arguments(oid) text", (_, a) => Routines.Find((long)a[0]!)?.Arguments);
        Define("pg_get_function_result(oid) text", (_, a) => Routines.Find((long)a[0]!)?.Returns);
        Define("pg_relation_is_updatable(regclass, bool) int4", (catalog, a) =>
            catalog.Find((long)a[0]!) is { TakesInserts: true } ? Insertable : 0);

        Define("pg_stat_get_backend_idset() setof int4", (_, _) => new object?[] { Backend });
        foreach (var (function, column) in new[]
        {
            ("pid(int4) int4", "pid"), ("dbid(int4) oid", "datid"), ("userid(int4) oid", "usesysid"), ("activity(int4) text", "query"),
            ("xact_start(int4) timestamptz", "xact_start"),
        })
        {
            Define($"pg_stat_get_backend_{function}", (catalog, a) =>
                a[0] is Backend ? ServerRows.Of("pg_stat_activity", catalog).Single().Single(cell => cell.Column == column).Value : null);
        }

        Privileges.AddTo((signature, body) => Define(signature, body));
        AclItems.AddTo((signature, body) => Define(signature, body));
        IndexProperties.AddTo((signature, body) => Define(signature, body));
        ObjectAddresses.AddTo((signature, body) => Define(signature, body));
        AddTables(all);
    }

    private static void AddTables(PgFunctions all)
    {
        foreach (var (signature, name) in new[]
        {
            ("pg_show_all_settings()", "pg_settings"), ("pg_cursor()", "pg_cursors"), ("pg_prepared_statement()", "pg_prepared_statements"),
            ("pg_timezone_names()", "pg_timezone_names"), ("pg_timezone_abbrevs()", "pg_timezone_abbrevs"),
            ("pg_stat_get_activity(int4)", "pg_stat_activity"),
        })
        {
            // The tables are read only when a statement calls such a function.
            SystemTable Table() => SystemTable.All[(PgSchemas.Catalog, name)];
            all.Define(
                $"{signature} setof any",
                (call, values) => values is [int pid] && pid != call.Context.Session.ProcessId
                    ? null
                    : ServerRows.Of(name, (PgCatalog)call.Context.Catalog).Select(object? (cells) => Table().RowOf(cells)),
                takesNull: true,
                result: _ => new StructType([.. Table().Relation.Columns.Select(column => (column.Name, column.Type))]));
        }

        all.Define(
            "pg_get_keywords() setof any",
            (_, _) => PgNames.Reserved.Select(word => word.ToLowerInvariant()).Order(StringComparer.Ordinal)
                .Select(object? (word) => new object?[] { word, "R", "reserved" }),
            result: _ => new StructType([("word", SqlType.String), ("catcode", PgTypes.Char), ("catdesc", SqlType.String)]));
    }

    private static string? SchemaComment(long oid) => PgSchemas.All.FirstOrDefault(schema => schema.Oid == oid).Comment;

    private static long StartOfProcess()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds();
    }

    private static string? Version() => Assembly.GetExecutingAssembly().GetName().Version?.ToString(3);
}
