using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of pg_type and pg_range.</summary>
internal static class TypeRows
{
    // The OIDs of the collation "default" and the language "internal".
    public const long DefaultCollation = 100;
    public const long InternalLanguage = 12;

    public static long GetCollation(PgTypeEntry type)
    {
        var scalarType = type.IsArray ? PgOids.Find(type.ItemOid)! : type;
        return scalarType.Category == 'S' ? DefaultCollation : 0;
    }

    public static bool IsByValue(PgTypeEntry type) => type.Length is > 0 and <= 8;

    /// <summary>As in <c>typalign</c>: c for char, s for short, i for int, d for double.</summary>
    public static string GetAlignment(PgTypeEntry type) =>
        type.Length switch { 1 or 64 => "c", 2 => "s", 8 => "d", _ => "i" };

    /// <summary>As in <c>typstorage</c>: x for extended, p for plain.</summary>
    public static string GetStorageStrategy(PgTypeEntry type) => type.Length == -1 ? "x" : "p";

    public static IEnumerable<Cells> Types() => PgOids.All.Select(Cells (type) =>
    [
        ("oid", (long)type.Oid),
        ("typname", type.Name),
        ("typnamespace", PgSchemas.OidOf(PgSchemas.Catalog)),
        ("typowner", PgCatalog.OwnerOid),
        ("typlen", (int)type.Length),
        ("typbyval", IsByValue(type)),
        ("typtype", GetTypeKind(type)),
        ("typcategory", type.Category.ToString()),
        ("typisdefined", true),
        ("typdelim", ","),
        ("typelem", (long)type.ItemOid),
        ("typarray", (long)type.ArrayOid),
        ("typinput", Routines.GetIoFunctionOid(type, "in")),
        ("typoutput", Routines.GetIoFunctionOid(type, "out")),
        ("typreceive", Routines.GetIoFunctionOid(type, "recv")),
        ("typsend", Routines.GetIoFunctionOid(type, "send")),
        ("typalign", GetAlignment(type)),
        ("typstorage", GetStorageStrategy(type)),
        ("typtypmod", -1),
        ("typcollation", GetCollation(type)),
    ]);

    public static IEnumerable<Cells> Ranges() => AbsentTypes.Ranges.Select(
        Cells (type) => [("rngtypid", type.Range), ("rngsubtype", type.Bound), ("rngmultitypid", type.Multirange)]);

    /// <summary>
    /// As in <c>typtype</c>: p for a pseudo-type, r for a range, m for a multirange, b for a base type.
    /// </summary>
    private static string GetTypeKind(PgTypeEntry type) => type.Category switch
    {
        'P' or 'X' => "p",
        'R' => type.Name.EndsWith("multirange", StringComparison.Ordinal) ? "m" : "r",
        _ => "b",
    };
}
