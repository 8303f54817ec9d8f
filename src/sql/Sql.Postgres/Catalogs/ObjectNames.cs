using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// Converts between names and OIDs for the <c>reg…</c> types other than <c>regclass</c>. Operators and text search
/// objects are never found, because the catalog does not list them.
/// </summary>
internal static class ObjectNames
{
    /// <returns>Null if nothing has this name.</returns>
    public static long? FindOid(PgCatalog catalog, SqlType regType, string text)
    {
        var name = PgSchemas.Split(text, '.')[^1];
        return PgTypes.NameOf(regType) switch
        {
            "regtype" => TypeNames.Find(text)?.Oid,
            "regproc" => Routines.FindByName(name)?.Oid,
            "regprocedure" => Routines.FindBySignature(text)?.Oid,
            var kind => ListObjects(catalog, kind)
                .Where(entry => entry.Name == name)
                .Select(entry => (long?)entry.Oid)
                .FirstOrDefault(),
        };
    }

    /// <returns>Null if nothing has this OID.</returns>
    public static string? FindName(PgCatalog catalog, SqlType regType, long oid) => PgTypes.NameOf(regType) switch
    {
        "regtype" => PgOids.Find(oid)?.Shown,
        "regproc" => Routines.Find(oid)?.Name,
        "regprocedure" => Routines.Find(oid)?.Signature,
        var kind => ListObjects(catalog, kind)
            .Where(entry => entry.Oid == oid)
            .Select(entry => PgNames.QuoteIfNeeded(entry.Name))
            .FirstOrDefault(),
    };

    public static SqlException CreateNotFoundError(SqlType regType, string name) => PgTypes.NameOf(regType) switch
    {
        "regclass" => SqlError.Of(
            SqlError.UndefinedTable, $"relation \"{string.Join('.', PgSchemas.Split(name, '.'))}\" does not exist"),
        "regnamespace" => SqlError.Of(SqlError.InvalidSchemaName, $"schema \"{name}\" does not exist"),
        "regproc" when Routines.All.Any(routine => routine.Name == name) =>
            SqlError.Of(
                "42725",
                $"several functions have the name \"{name}\"; give the types of its arguments to regprocedure"),
        "regproc" or "regprocedure" => SqlError.Of(SqlError.UndefinedFunction, $"function \"{name}\" does not exist"),
        "regoper" or "regoperator" =>
            SqlError.Of(SqlError.UndefinedFunction, $"the catalog has no operator \"{name}\""),
        var kind => SqlError.Of(SqlError.UndefinedObject, $"{kind["reg".Length..]} \"{name}\" does not exist"),
    };

    private static IEnumerable<(long Oid, string Name)> ListObjects(PgCatalog catalog, string kind) => kind switch
    {
        "regrole" => catalog.Roles,
        "regnamespace" => catalog.Schemas.Select(schema => (schema.Oid, schema.Name)),
        "regcollation" => ServerRows.Collations,
        _ => [],
    };
}
