using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>The rows of pg_type and pg_range.</summary>
internal static class TypeRows
{
    public const long DefaultCollation = 100;
    public const long InternalLanguage = 12;

    public static long CollationOf(PgTypeEntry type) => (type.IsArray ? PgOids.Find(type.ItemOid)! : type).Category == 'S' ? DefaultCollation : 0;

    public static bool IsByValue(PgTypeEntry type) => type.Length is > 0 and <= 8;

    public static string AlignmentOf(PgTypeEntry type) => type.Length switch { 1 or 64 => "c", 2 => "s", 8 => "d", _ => "i" };

    public static string StorageOf(PgTypeEntry type) => type.Length == -1 ? "x" : "p";

    public static IEnumerable<Cells> Types() => PgOids.All.Select(Cells (type) =>
    [
        ("oid", (long)type.Oid), ("typname", type.Name), ("typnamespace", PgSchemas.OidOf(PgSchemas.Catalog)), ("typowner", PgCatalog.OwnerOid),
        ("typlen", (int)type.Length), ("typbyval", IsByValue(type)), ("typtype", KindOf(type)),
        ("typcategory", type.Category.ToString()), ("typisdefined", true), ("typdelim", ","), ("typelem", (long)type.ItemOid),
        ("typarray", (long)type.ArrayOid), ("typinput", Routines.OidOf(type, "in")), ("typoutput", Routines.OidOf(type, "out")),
        ("typreceive", Routines.OidOf(type, "recv")), ("typsend", Routines.OidOf(type, "send")),
        ("typalign", AlignmentOf(type)), ("typstorage", StorageOf(type)), ("typtypmod", -1), ("typcollation", CollationOf(type)),
    ]);

    public static IEnumerable<Cells> Ranges() => AbsentTypes.Ranges.Select(
        Cells (type) => [("rngtypid", type.Range), ("rngsubtype", type.Bound), ("rngmultitypid", type.Multirange)]);

    private static string KindOf(PgTypeEntry type) => type.Category switch
    {
        'P' or 'X' => "p",
        'R' => type.Name.EndsWith("multirange", StringComparison.Ordinal) ? "m" : "r",
        _ => "b",
    };
}
