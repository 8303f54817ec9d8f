namespace Milena.Sql.Postgres.Types;

/// <summary>The types that only PostgreSQL's dialect has, and PostgreSQL's names for all types.</summary>
/// <remarks>
/// At run time, a smallint is an int, a real is a double, an oid or reg… value is a long, and a vector is a list. A
/// uuid, json or jsonb is a string; jsonb uses the canonical form of <see cref="PgJson"/>. For times, see
/// <see cref="PgTimes"/>. MAP and STRUCT are presented to clients as jsonb.
/// </remarks>
internal static class PgTypes
{
    /// <summary>
    /// The unconstrained numeric type. Each value keeps its own scale, so values must not be rescaled to this type's
    /// nominal scale.
    /// </summary>
    public static readonly DecimalType Numeric = new(2 * Decimals.MaxDigits, Decimals.MaxDigits);

    public static readonly SqlType Smallint = new Own("int2");
    public static readonly SqlType Real = new Own("float4");
    public static readonly SqlType Oid = new Own("oid");
    public static readonly SqlType Xid = new Own("xid");
    public static readonly SqlType RegClass = new Own("regclass");
    public static readonly SqlType RegType = new Own("regtype");
    public static readonly SqlType RegProc = new Own("regproc");
    public static readonly SqlType RegProcedure = new Own("regprocedure");
    public static readonly SqlType RegNamespace = new Own("regnamespace");
    public static readonly SqlType RegRole = new Own("regrole");
    public static readonly SqlType Name = new Own("name");
    public static readonly SqlType Char = new Own("char");
    public static readonly SqlType Varchar = new Own("varchar");
    public static readonly SqlType Bpchar = new Own("bpchar");
    public static readonly SqlType Uuid = new Own("uuid");
    public static readonly SqlType Json = new Own("json");
    public static readonly SqlType Jsonb = new Own("jsonb");
    public static readonly SqlType NodeTree = new Own("pg_node_tree");
    public static readonly SqlType AclItem = new Own("aclitem");
    public static readonly SqlType Void = new Own("void");
    public static readonly SqlType Int2Vector = new Own("int2vector");
    public static readonly SqlType OidVector = new Own("oidvector");
    public static readonly SqlType TimestampTz = new Own("timestamptz");
    public static readonly SqlType Interval = new Own("interval");

    /// <summary>The types whose values are oids that are shown as the names of their objects.</summary>
    public static readonly IReadOnlyList<SqlType> RegTypes =
    [
        RegClass, RegType, RegProc, RegProcedure, RegNamespace, RegRole, new Own("regoper"), new Own("regoperator"),
        new Own("regconfig"),
        new Own("regdictionary"), new Own("regcollation"),
    ];

    /// <summary>
    /// The names of each type: first its name in the catalogue, then its name in messages if that differs, then
    /// aliases.
    /// </summary>
    private static readonly (SqlType Type, string[] Names)[] NamesByType =
    [
        (SqlType.Boolean, ["bool", "boolean"]),
        (Smallint, ["int2", "smallint"]),
        (SqlType.Integer, ["int4", "integer", "int"]),
        (SqlType.Bigint, ["int8", "bigint"]),
        (Real, ["float4", "real"]),
        (SqlType.Double, ["float8", "double precision", "float"]),
        (Numeric, ["numeric", "numeric", "decimal", "dec"]),
        (SqlType.String, ["text"]),
        (Varchar, ["varchar", "character varying"]),
        (Bpchar, ["bpchar", "character"]),
        (Char, ["char", "\"char\""]),
        (Name, ["name", "name", "sql_identifier"]),
        (SqlType.Bytes, ["bytea"]),
        (SqlType.Date, ["date"]),
        (SqlType.Time, ["time", "time without time zone"]),
        (SqlType.Timestamp, ["timestamp", "timestamp without time zone"]),
        (TimestampTz, ["timestamptz", "timestamp with time zone"]),
        (Interval, ["interval"]),
        (Oid, ["oid"]),
        (Xid, ["xid"]),
        (Uuid, ["uuid"]),
        (Json, ["json"]),
        (Jsonb, ["jsonb"]),
        (NodeTree, ["pg_node_tree"]),
        (AclItem, ["aclitem"]),
        (Void, ["void"]),
        (Int2Vector, ["int2vector"]),
        (OidVector, ["oidvector"]),
        .. RegTypes.Select(type => (type, new[] { ((Own)type).TypeName })),
        .. Catalogs.AbsentTypes.All.Select(
            entry => ((SqlType)new Own(entry.Name) { IsAbsent = true }, new[] { entry.Name, entry.Shown })),
    ];

    /// <summary>Finds a type by one of its names in lower case. An underscore before a name means an array.</summary>
    public static SqlType? Find(string name)
    {
        if (name is ['_', not '_', ..])
        {
            return Find(name[1..]) is { } item ? new ArrayType(item) : null;
        }

        return Array.Find(NamesByType, entry => entry.Names.Contains(name)).Type;
    }

    /// <summary>The name in the catalogue, such as <c>int4</c> or <c>_text</c>.</summary>
    public static string NameOf(SqlType type) => type switch
    {
        ArrayType array when !IsShownAsJson(array) => $"_{NameOf(array.Item)}",
        _ => GetNames(type)[0],
    };

    /// <summary>The name in messages, such as <c>integer</c> or <c>text[]</c>.</summary>
    public static string Display(SqlType? type) => type switch
    {
        null => "unknown",
        ArrayType array when !IsShownAsJson(array) => $"{Display(array.Item)}[]",
        _ => GetNames(type).Take(2).Last(),
    };

    /// <summary>
    /// Whether the type is presented as jsonb because PostgreSQL has no equivalent. This includes arrays of arrays,
    /// because PostgreSQL's multidimensional arrays must be rectangular.
    /// </summary>
    public static bool IsShownAsJson(SqlType type) =>
        type is MapType or StructType or ArrayType { Item: MapType or StructType or ArrayType };

    public static bool IsInteger(SqlType type) => RankOf(type) is >= 0 and <= 2;

    public static bool IsNumber(SqlType type) => RankOf(type) >= 0;

    /// <summary>
    /// Orders the numeric types: each converts implicitly to those of a higher rank. Other types have -1.
    /// </summary>
    public static int RankOf(SqlType type) => type switch
    {
        _ when type == Smallint => 0,
        _ when type == SqlType.Integer => 1,
        _ when type == SqlType.Bigint => 2,
        DecimalType => 3,
        _ when type == Real => 4,
        _ when type == SqlType.Double => 5,
        _ => -1,
    };

    public static bool IsText(SqlType type) =>
        type == SqlType.String || type == Varchar || type == Name || type == Char || type == Bpchar || type == NodeTree;

    public static bool IsOid(SqlType type) => type == Oid || type == Xid || IsReg(type);

    /// <summary>Whether values are oids that are shown as the names of their objects.</summary>
    public static bool IsReg(SqlType type) => type is Own { TypeName: ['r', 'e', 'g', ..] };

    /// <summary>
    /// Whether the type is listed in the catalog but not implemented. Its only possible value is null.
    /// </summary>
    public static bool IsAbsent(SqlType type) => type is Own { IsAbsent: true };

    public static bool IsTimestamp(SqlType type) => type == SqlType.Timestamp || type == TimestampTz;

    public static bool IsJson(SqlType type) => type == Json || type == Jsonb;

    /// <returns>Null unless the type is an array or a vector.</returns>
    public static SqlType? ItemOf(SqlType? type) => type switch
    {
        ArrayType array => array.Item,
        Own when type == Int2Vector => Smallint,
        Own when type == OidVector => Oid,
        Own { TypeName: "anyarray" } => SqlType.String,
        _ => null,
    };

    /// <summary>Returns the subscript of the first item: 0 for a vector and 1 for an array.</summary>
    public static int FirstIndexOf(SqlType? type) => type == Int2Vector || type == OidVector ? 0 : 1;

    /// <summary>
    /// Removes the precision and scale from a type, so that a literal or parameter is not rounded when it is combined
    /// with a narrower column. Types that are shown as JSON become jsonb.
    /// </summary>
    public static SqlType WithoutLimits(SqlType type) => type switch
    {
        DecimalType => Numeric,
        _ when IsShownAsJson(type) => Jsonb,
        ArrayType array => new ArrayType(WithoutLimits(array.Item)),
        _ => type,
    };

    private static string[] GetNames(SqlType type)
    {
        var unlimited = WithoutLimits(type);
        return Array.Find(NamesByType, entry => entry.Type == unlimited).Names ?? [$"{type}"];
    }

    /// <summary>A type that exists only in the PostgreSQL dialect. Instances are compared by reference.</summary>
    private sealed record Own(string TypeName) : SqlType
    {
        public bool IsAbsent { get; init; }

        protected override string Text => TypeName;

        public bool Equals(Own? other) => ReferenceEquals(this, other);

        public override int GetHashCode() => TypeName.GetHashCode(StringComparison.Ordinal);
    }
}
