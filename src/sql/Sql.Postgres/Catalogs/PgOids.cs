namespace Milena.Sql.Postgres.Catalogs;

/// <summary>A row of pg_type.</summary>
/// <param name="Name">As in <c>typname</c>: int4, _text.</param>
/// <param name="Length">The size of a value in bytes; negative if it varies.</param>
/// <param name="Category">As in <c>typcategory</c>: N for numbers, S for strings, A for arrays.</param>
/// <param name="Shown">The name in SQL: integer, text[].</param>
internal sealed record PgTypeEntry(int Oid, string Name, short Length, char Category, int ArrayOid, string Shown)
{
    /// <summary>The type of an array's items; 0 for other types.</summary>
    public int ItemOid { get; init; }

    public bool IsArray => Name[0] == '_';
}

/// <summary>
/// The OIDs that identify types to PostgreSQL clients. They are the same in every PostgreSQL server, and drivers
/// hard-code them.
/// </summary>
internal static class PgOids
{
    /// <summary>
    /// PostgreSQL adds the length of a value's header to the modifiers of numeric and character types.
    /// </summary>
    private const int HeaderBytes = 4;

    private const int MaxPrecision = 1000;

    private static readonly PgTypeEntry[] NonArrayTypes =
    [
        // OID, name, length, category, OID of the array type, SQL name.
        new(16, "bool", 1, 'B', 1000, "boolean"),
        new(17, "bytea", -1, 'U', 1001, "bytea"),
        new(18, "char", 1, 'Z', 1002, "\"char\""),
        new(19, "name", 64, 'S', 1003, "name"),
        new(20, "int8", 8, 'N', 1016, "bigint"),
        new(21, "int2", 2, 'N', 1005, "smallint"),
        new(22, "int2vector", -1, 'A', 1006, "int2vector") { ItemOid = 21 },
        new(23, "int4", 4, 'N', 1007, "integer"),
        new(24, "regproc", 4, 'N', 1008, "regproc"),
        new(25, "text", -1, 'S', 1009, "text"),
        new(26, "oid", 4, 'N', 1028, "oid"),
        new(28, "xid", 4, 'U', 1011, "xid"),
        new(30, "oidvector", -1, 'A', 1013, "oidvector") { ItemOid = 26 },
        new(114, "json", -1, 'U', 199, "json"),
        new(194, "pg_node_tree", -1, 'Z', 0, "pg_node_tree"),
        new(700, "float4", 4, 'N', 1021, "real"),
        new(701, "float8", 8, 'N', 1022, "double precision"),
        new(705, "unknown", -2, 'X', 0, "unknown"),
        new(1033, "aclitem", 16, 'U', 1034, "aclitem"),
        new(1042, "bpchar", -1, 'S', 1014, "character"),
        new(1043, "varchar", -1, 'S', 1015, "character varying"),
        new(1082, "date", 4, 'D', 1182, "date"),
        new(1083, "time", 8, 'D', 1183, "time without time zone"),
        new(1114, "timestamp", 8, 'D', 1115, "timestamp without time zone"),
        new(1184, "timestamptz", 8, 'D', 1185, "timestamp with time zone"),
        new(1186, "interval", 16, 'T', 1187, "interval"),
        new(1700, "numeric", -1, 'N', 1231, "numeric"),
        new(2202, "regprocedure", 4, 'N', 2207, "regprocedure"),
        new(2203, "regoper", 4, 'N', 2208, "regoper"),
        new(2204, "regoperator", 4, 'N', 2209, "regoperator"),
        new(2205, "regclass", 4, 'N', 2210, "regclass"),
        new(2206, "regtype", 4, 'N', 2211, "regtype"),
        new(2278, "void", 4, 'P', 0, "void"),
        new(2950, "uuid", 16, 'U', 2951, "uuid"),
        new(3734, "regconfig", 4, 'N', 3735, "regconfig"),
        new(3769, "regdictionary", 4, 'N', 3770, "regdictionary"),
        new(3802, "jsonb", -1, 'U', 3807, "jsonb"),
        new(4089, "regnamespace", 4, 'N', 4090, "regnamespace"),
        new(4096, "regrole", 4, 'N', 4097, "regrole"),
        new(4191, "regcollation", 4, 'N', 4192, "regcollation"),
        .. AbsentTypes.All,
    ];

    public static IReadOnlyList<PgTypeEntry> All { get; } =
    [
        .. NonArrayTypes,
        .. NonArrayTypes.Where(item => item.ArrayOid != 0)
            .Select(
                item => new PgTypeEntry(item.ArrayOid, $"_{item.Name}", -1, 'A', 0, $"{item.Shown}[]")
                {
                    ItemOid = item.Oid,
                }),
    ];

    private static Dictionary<string, PgTypeEntry> ByName { get; } = All.ToDictionary(type => type.Name);

    private static Dictionary<long, PgTypeEntry> ByOid { get; } = All.ToDictionary(type => (long)type.Oid);

    public static PgTypeEntry Of(SqlType type) => ByName.GetValueOrDefault(PgTypes.NameOf(type))
        ?? throw SqlError.Of("42704", $"type {PgTypes.Display(type)} does not exist");

    public static PgTypeEntry? Find(long oid) => ByOid.GetValueOrDefault(oid);

    public static PgTypeEntry? Find(string name) => ByName.GetValueOrDefault(name);

    /// <returns>Null for 0, for the type unknown, and for numbers that are not built into PostgreSQL.</returns>
    public static SqlType? TypeOf(int oid) =>
        Find(oid) is { Name: not "unknown" } type ? PgTypes.Find(type.Name) : null;

    /// <summary>The <c>atttypmod</c> of a column: the precision and scale of a decimal, and otherwise -1.</summary>
    public static int ModifierOf(SqlType type) => type switch
    {
        ArrayType { Item: DecimalType item } => ModifierOf(item),
        DecimalType { Precision: <= MaxPrecision } digits when type != PgTypes.Numeric =>
            ((digits.Precision << 16) | digits.Scale) + HeaderBytes,
        _ => -1,
    };

    /// <summary>The <c>atttypmod</c> of a column that may have a length, or a number of fractional digits.</summary>
    public static int ModifierOf(CatalogColumn column)
    {
        if (column.Size is not { } size)
        {
            return ModifierOf(column.Type);
        }

        var type = PgTypes.ItemOf(column.Type) ?? column.Type;
        if (type == PgTypes.Interval)
        {
            return -1;
        }

        return PgTypes.IsText(type) ? size + HeaderBytes : size;
    }

    /// <summary>The name of a type with its modifier, as <c>format_type</c> gives it.</summary>
    public static string Format(long oid, int modifier) => Find(oid) switch
    {
        null => oid == 0 ? "-" : "???",
        { IsArray: true } array => $"{Format(array.ItemOid, modifier)}[]",
        { Name: "numeric" } when modifier >= HeaderBytes =>
            $"numeric({(modifier - HeaderBytes) >> 16},{(modifier - HeaderBytes) & 0xFFFF})",
        { Name: "varchar" or "bpchar" } text when modifier >= HeaderBytes => $"{text.Shown}({modifier - HeaderBytes})",
        { Name: "time" or "timestamp" or "timestamptz" } time when modifier >= 0 =>
            time.Shown.Insert(time.Shown.IndexOf(' ', StringComparison.Ordinal), $"({modifier})"),
        var other => other.Shown,
    };
}
