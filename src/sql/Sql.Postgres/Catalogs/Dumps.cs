namespace Milena.Sql.Postgres.Catalogs;

/// <summary>How the catalog differs for pg_dump, whose script must load into a real PostgreSQL.</summary>
/// <remarks>
/// pg_dump copies the rows of tables only, and PostgreSQL cannot run the definition of a stream or view. So these are
/// tables here. Topics are left out, because streams and tables have their records already. The user owns everything,
/// and the schema <c>public</c> is as in a new database, so that the script names no other role and changes no rights.
/// </remarks>
internal static class Dumps
{
    /// <summary>The role that owns <c>public</c> in a new database.</summary>
    public static readonly (long Oid, string Name) SchemaOwner = (6171, "pg_database_owner");

    public static IReadOnlyList<(long Oid, string Name, string? Comment)> Schemas { get; } =
    [
        // pg_dump compares the comment with this text, and writes any other into its script.
        .. PgSchemas.All.Where(schema => schema.Name != PgSchemas.Topics)
            .Select(
                schema =>
                    schema.Name == PgSchemas.Public ? schema with { Comment = "standard public schema" } : schema),
    ];

    /// <summary>
    /// pg_dump refuses a server that is newer than itself. The catalog has all that it reads from version 15.
    /// </summary>
    public static IReadOnlyList<KeyValuePair<string, string>> Version { get; } =
        [new("server_version", "15.8"), new("server_version_num", "150008")];

    public static bool IsDump(string? applicationName) => applicationName == "pg_dump";
}
