namespace Milena.Sql.Postgres.Catalogs;

/// <summary>How the catalog differs for pg_dump, whose script must load into a real PostgreSQL.</summary>
/// <remarks>
/// pg_dump copies only the rows of tables, and PostgreSQL cannot run the definition of a stream or view. Streams and
/// views are therefore presented as tables. Topics are omitted, because the streams and tables already contain their
/// records. The current user owns every object and the schema <c>public</c> looks like that of a new database, so the
/// script refers to no other role and changes no privileges.
/// </remarks>
internal static class Dumps
{
    /// <summary>The role that owns <c>public</c> in a new database.</summary>
    public static readonly (long Oid, string Name) SchemaOwner = (6171, "pg_database_owner");

    public static IReadOnlyList<(long Oid, string Name, string? Comment)> Schemas { get; } =
    [
        // pg_dump writes the comment of "public" into its script unless the comment is this default text.
        .. PgSchemas.All.Where(schema => schema.Name != PgSchemas.Topics)
            .Select(
                schema =>
                    schema.Name == PgSchemas.Public ? schema with { Comment = "standard public schema" } : schema),
    ];

    /// <summary>
    /// The server version reported to pg_dump, which rejects a server newer than itself. The catalog provides
    /// everything that pg_dump reads from a version 15 server.
    /// </summary>
    public static IReadOnlyList<KeyValuePair<string, string>> Version { get; } =
        [new("server_version", "15.8"), new("server_version_num", "150008")];

    public static bool IsDump(string? applicationName) => applicationName == "pg_dump";
}
