using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of pg_catalog that describe the session. A user sees no other sessions.</summary>
internal static class SessionRows
{
    public static IEnumerable<Cells> GetRows(string table, PgCatalog catalog) => table switch
    {
        "pg_settings" => catalog.Session.SettingNames.Order(StringComparer.OrdinalIgnoreCase)
            .Select(name => CreateSettingRow(catalog.Session, name)),
        "pg_stat_activity" => [CreateActivityRow(catalog)],
        "pg_stat_gssapi" => [[("pid", catalog.Session.ProcessId), ("gss_authenticated", false), ("encrypted", false)]],
        "pg_prepared_statements" => catalog.Session.Statements.Select(Cells (statement) =>
        [
            ("name", statement.Name),
            ("statement", statement.Text),
            ("parameter_types", GetTypeOids(statement.Parameters)),
            ("result_types", statement.Results is null ? null : GetTypeOids(statement.Results)),
            ("from_sql", statement.Text.StartsWith("PREPARE", StringComparison.OrdinalIgnoreCase)),
        ]),
        "pg_cursors" => catalog.Session.Cursors.Select(Cells (cursor) =>
        [
            ("name", cursor.Name),
            ("statement", cursor.Text),
            ("is_holdable", cursor.IsHeld),
            ("is_binary", cursor.IsBinary),
            ("is_scrollable", false),
        ]),
        _ => [],
    };

    private static List<object?> GetTypeOids(IEnumerable<SqlType> types) =>
        [.. types.Select(type => (long)PgOids.Of(type).Oid)];

    private static Cells CreateSettingRow(IPgSession session, string name)
    {
        var value = session.Setting(name);
        var info = session.Describe(name);
        var context = info is { IsFixed: true } ? "internal" : "user";
        var type = info is { IsFlag: true } ? "bool" : "string";
        var source = "default";
        if (value != info?.Initial)
        {
            source = "session";
        }
        else if (value != info?.Default)
        {
            source = "client";
        }

        return
        [
            ("name", name),
            ("setting", value),
            ("context", context),
            ("vartype", type),
            ("boot_val", info?.Default),
            ("reset_val", info?.Initial),
            ("source", source),
            ("pending_restart", false),
        ];
    }

    private static Cells CreateActivityRow(PgCatalog catalog) =>
    [
        ("datid", PgCatalog.DatabaseOid),
        ("datname", catalog.Session.Database),
        ("pid", catalog.Session.ProcessId),
        ("usesysid", catalog.Roles[^1].Oid),
        ("usename", catalog.Session.User),
        ("application_name", catalog.Session.Setting("application_name")),
        ("xact_start", catalog.Session.TransactionStart.ToUnixTimeMilliseconds()),
        ("state", "active"),
        ("query", catalog.Session.Query),
        ("backend_type", "client backend"),
    ];
}
