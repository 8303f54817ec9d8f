using System.Diagnostics;
using System.Reflection;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The SQL functions that client tools call in their catalog queries.</summary>
/// <remarks>
/// In each function body, <c>a</c> holds the values of the SQL arguments. A signature may list several function names,
/// separated by <c>|</c>.
/// </remarks>
internal static class CatalogFunctions
{
    /// <summary>The bit of INSERT in the result of <c>pg_relation_is_updatable</c>.</summary>
    private const int Insertable = 8;

    /// <summary>The backend ID of the session. It is constant, because a user sees no other sessions.</summary>
    private const int BackendId = 1;

    private delegate void DefineFunction(
        string signature, Func<PgCatalog, object?[], object?> body, bool takesNull = false);

    public static void AddTo(PgFunctions functions)
    {
        void Define(string signature, Func<PgCatalog, object?[], object?> body, bool takesNull = false) =>
            functions.Define(signature, (call, values) => body((PgCatalog)call.Context.Catalog, values), takesNull);

        AddServerInformation(Define);
        AddNameLookups(Define);
        AddComments(Define);
        AddObjectDefinitions(Define);
        AddBackendStatistics(Define);
        Privileges.AddTo((signature, body) => Define(signature, body));
        AclItems.AddTo((signature, body) => Define(signature, body));
        IndexProperties.AddTo((signature, body) => Define(signature, body));
        ObjectAddresses.AddTo((signature, body) => Define(signature, body));
        AddTableFunctions(functions);
    }

    private static void AddServerInformation(DefineFunction define)
    {
        define(
            "version() text",
            (catalog, _) => $"PostgreSQL {catalog.Session.Setting("server_version")} (Milena {GetProductVersion()})");
        define("current_database() name", (catalog, _) => catalog.Session.Database);
        define("current_schema() name", (catalog, _) => catalog.GetSearchPath(withImplicit: false).FirstOrDefault());
        define("current_schemas(bool) name[]", (catalog, a) => catalog.GetSearchPath((bool)a[0]!).ToList<object?>());
        define("pg_my_temp_schema() oid", (_, _) => 0L);
        define("pg_postmaster_start_time|pg_conf_load_time() timestamptz", (_, _) => GetProcessStartTimeMs());
        define("pg_trigger_depth() int4", (_, _) => 0);
        define("pg_notification_queue_usage() float8", (_, _) => 0d);

        // Connection pools call this before they reuse a connection. The server has no function that takes an advisory
        // lock, so there is nothing to release.
        define("pg_advisory_unlock_all() void", (_, _) => "");
        define("pg_encoding_to_char(int4) name", (_, a) => a[0] is ServerRows.Utf8 ? "UTF8" : "");
        define(
            "pg_char_to_encoding(name) int4",
            (_, a) => "UTF8".Equals((string)a[0]!, StringComparison.OrdinalIgnoreCase) ? ServerRows.Utf8 : -1);
        define("pg_encoding_max_length(int4) int4", (_, a) => a[0] is ServerRows.Utf8 ? 4 : null);
        define("pg_blocking_pids|pg_safe_snapshot_blocking_pids(int4) int4[]", (_, _) => new List<object?>());
        define("getdatabaseencoding() name", (_, _) => "UTF8");
        define("pg_client_encoding() name", (_, _) => "UTF8");
        define("pg_tablespace_location(oid) text", (_, _) => "");
        define(
            "pg_tablespace_databases(oid) setof oid",
            (_, a) => a[0] is ServerRows.Tablespace ? new object?[] { PgCatalog.DatabaseOid } : null);
    }

    private static void AddNameLookups(DefineFunction define)
    {
        define(
            "oidvectortypes(oidvector) text",
            (_, a) => string.Join(", ", ((List<object?>)a[0]!).Select(oid => PgOids.Format((long)oid!, -1))));
        define("pg_get_userbyid(oid) name", (catalog, a) =>
            catalog.Roles.FirstOrDefault(role => role.Oid == (long)a[0]!).Name ?? $"unknown (OID={a[0]})");
        define(
            "format_type(oid, int4) text",
            (_, a) => a[0] is long oid ? PgOids.Format(oid, a[1] as int? ?? -1) : null,
            takesNull: true);
        foreach (var type in PgTypes.RegTypes)
        {
            define(
                $"to_{PgTypes.NameOf(type)}(text) {PgTypes.NameOf(type)}",
                (catalog, a) => catalog.FindOid(type, (string)a[0]!));
        }

        define("pg_table_is_visible(oid) bool", (catalog, a) =>
        {
            var oid = (long)a[0]!;
            var relation = catalog.Find(oid) ?? catalog.FindByIndex(oid);
            return relation is null ? null : catalog.IsVisible(relation);
        });
        define("pg_type_is_visible(oid) bool", (_, a) => PgOids.Find((long)a[0]!) is null ? null : true);
        define("pg_function_is_visible(oid) bool", (_, a) => Routines.Find((long)a[0]!) is null ? null : true);
        define("pg_collation_is_visible(oid) bool", (_, _) => true);
    }

    private static void AddComments(DefineFunction define)
    {
        define(
            "obj_description(oid) text",
            (catalog, a) => catalog.Find((long)a[0]!)?.Comment ?? FindSchemaComment((long)a[0]!));
        define("obj_description(oid, name) text", (catalog, a) => a[1] switch
        {
            "pg_class" => catalog.Find((long)a[0]!)?.Comment,
            "pg_namespace" => FindSchemaComment((long)a[0]!),
            _ => null,
        });
        define("col_description(oid, int4) text", (catalog, a) => FindColumnComment(catalog, (long)a[0]!, (int)a[1]!));
    }

    private static void AddObjectDefinitions(DefineFunction define)
    {
        // Each of these functions has an overload with a "pretty" flag, which is ignored.
        foreach (var prettyParameter in new[] { "", ", bool" })
        {
            define($"pg_get_expr(pg_node_tree, oid{prettyParameter}) text", (_, a) => a[0]);
            define($"pg_get_viewdef(oid{prettyParameter}) text", (catalog, a) => catalog.Find((long)a[0]!)?.Definition);
            define(
                $"pg_get_viewdef(text{prettyParameter}) text",
                (catalog, a) => catalog.Find(catalog.OidOf(PgTypes.RegClass, (string)a[0]!))?.Definition);
            define($"pg_get_constraintdef(oid{prettyParameter}) text", (catalog, a) =>
                FindConstraintDefinition(catalog, (long)a[0]!));
        }

        define("pg_get_viewdef(oid, int4) text", (catalog, a) => catalog.Find((long)a[0]!)?.Definition);
        define("pg_get_indexdef(oid) text", (catalog, a) => catalog.FindByIndex((long)a[0]!)?.IndexDefinition);
        define(
            "pg_get_indexdef(oid, int4, bool) text",
            (catalog, a) => FindIndexDefinition(catalog, (long)a[0]!, (int)a[1]!));

        define(
            "pg_get_function_arguments|pg_get_function_identity_arguments(oid) text",
            (_, a) => Routines.Find((long)a[0]!)?.Arguments);
        define("pg_get_function_result(oid) text", (_, a) => Routines.Find((long)a[0]!)?.Returns);
        define("pg_relation_is_updatable(regclass, bool) int4", (catalog, a) =>
            catalog.Find((long)a[0]!) is { TakesInserts: true } ? Insertable : 0);
    }

    private static void AddBackendStatistics(DefineFunction define)
    {
        define("pg_stat_get_backend_idset() setof int4", (_, _) => new object?[] { BackendId });
        foreach (var (function, column) in new[]
        {
            ("pid(int4) int4", "pid"),
            ("dbid(int4) oid", "datid"),
            ("userid(int4) oid", "usesysid"),
            ("activity(int4) text", "query"),
            ("xact_start(int4) timestamptz", "xact_start"),
        })
        {
            define($"pg_stat_get_backend_{function}", (catalog, a) =>
            {
                if (a[0] is not BackendId)
                {
                    return null;
                }

                var activity = ServerRows.GetRows("pg_stat_activity", catalog).Single();
                return activity.Single(cell => cell.Column == column).Value;
            });
        }
    }

    private static void AddTableFunctions(PgFunctions functions)
    {
        foreach (var (signature, name) in new[]
        {
            ("pg_show_all_settings()", "pg_settings"),
            ("pg_cursor()", "pg_cursors"),
            ("pg_prepared_statement()", "pg_prepared_statements"),
            ("pg_timezone_names()", "pg_timezone_names"),
            ("pg_timezone_abbrevs()", "pg_timezone_abbrevs"),
            ("pg_stat_get_activity(int4)", "pg_stat_activity"),
        })
        {
            // The system table is looked up lazily, when a statement calls the function.
            SystemTable GetTable() => SystemTable.All[(PgSchemas.Catalog, name)];
            functions.Define(
                $"{signature} setof any",
                (call, values) =>
                {
                    if (values is [int pid] && pid != call.Context.Session.ProcessId)
                    {
                        return null;
                    }

                    var rows = ServerRows.GetRows(name, (PgCatalog)call.Context.Catalog);
                    return rows.Select(object? (cells) => GetTable().CreateRow(cells));
                },
                takesNull: true,
                result: _ =>
                    new StructType([.. GetTable().Relation.Columns.Select(column => (column.Name, column.Type))]));
        }

        functions.Define(
            "pg_get_keywords() setof any",
            (_, _) => PgNames.Reserved.Select(word => word.ToLowerInvariant()).Order(StringComparer.Ordinal)
                .Select(object? (word) => new object?[] { word, "R", "reserved" }),
            result: _ =>
                new StructType([("word", SqlType.String), ("catcode", PgTypes.Char), ("catdesc", SqlType.String)]));
    }

    /// <param name="columnNumber">Counted from 1; 0 for the relation itself.</param>
    private static string? FindColumnComment(PgCatalog catalog, long relationOid, int columnNumber)
    {
        if (catalog.Find(relationOid) is not { } relation)
        {
            return null;
        }

        if (columnNumber == 0)
        {
            return relation.Comment;
        }

        return catalog.Describe(relation).Columns.ElementAtOrDefault(columnNumber - 1)?.Comment;
    }

    /// <param name="columnNumber">Counted from 1; 0 for the whole index.</param>
    private static string? FindIndexDefinition(PgCatalog catalog, long indexOid, int columnNumber)
    {
        if (catalog.FindByIndex(indexOid) is not { } table)
        {
            return null;
        }

        if (columnNumber == 0)
        {
            return table.IndexDefinition;
        }

        var column = table.KeyColumns.ElementAtOrDefault(columnNumber - 1);
        return column is null ? "" : PgNames.QuoteIfNeeded(column.Name);
    }

    private static string? FindConstraintDefinition(PgCatalog catalog, long oid)
    {
        if (catalog.FindByConstraint(oid) is { } table)
        {
            return $"PRIMARY KEY ({table.KeyList})";
        }

        return ConstraintRows.FindCheck(catalog, oid) is { } check ? ConstraintRows.Format(check) : null;
    }

    private static string? FindSchemaComment(long oid) =>
        PgSchemas.All.FirstOrDefault(schema => schema.Oid == oid).Comment;

    private static long GetProcessStartTimeMs()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds();
    }

    private static string? GetProductVersion() => Assembly.GetExecutingAssembly().GetName().Version?.ToString(3);
}
