namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// The PostgreSQL types that Milena does not support. They are in the catalog because client tools look them up, and
/// because system tables and functions return nulls of these types.
/// </summary>
/// <remarks>The only non-null values are the connection's <c>inet</c> addresses, which are stored as text.</remarks>
internal static class AbsentTypes
{
    public static IReadOnlyList<PgTypeEntry> All { get; } =
    [
        // OID, name, length in bytes (negative if variable), category, OID of the array type, display name
        new(27, "tid", 6, 'U', 1010, "tid"),
        new(29, "cid", 4, 'U', 1012, "cid"),
        new(32, "pg_ddl_command", 8, 'P', 0, "pg_ddl_command"),
        new(142, "xml", -1, 'U', 143, "xml"),
        new(269, "table_am_handler", 4, 'P', 0, "table_am_handler"),
        new(325, "index_am_handler", 4, 'P', 0, "index_am_handler"),
        new(600, "point", 16, 'G', 1017, "point"),
        new(601, "lseg", 32, 'G', 1018, "lseg"),
        new(602, "path", -1, 'G', 1019, "path"),
        new(603, "box", 32, 'G', 1020, "box"),
        new(604, "polygon", -1, 'G', 1027, "polygon"),
        new(628, "line", 24, 'G', 629, "line"),
        new(650, "cidr", -1, 'I', 651, "cidr"),
        new(718, "circle", 24, 'G', 719, "circle"),
        new(774, "macaddr8", 8, 'U', 775, "macaddr8"),
        new(790, "money", 8, 'N', 791, "money"),
        new(829, "macaddr", 6, 'U', 1040, "macaddr"),
        new(869, "inet", -1, 'I', 1041, "inet"),
        new(1266, "timetz", 12, 'D', 1270, "time with time zone"),
        new(1560, "bit", -1, 'V', 1561, "bit"),
        new(1562, "varbit", -1, 'V', 1563, "bit varying"),
        new(1790, "refcursor", -1, 'U', 2201, "refcursor"),
        new(2249, "record", -1, 'P', 2287, "record"),
        new(2275, "cstring", -2, 'P', 1263, "cstring"),
        new(2276, "any", 4, 'P', 0, "\"any\""),
        new(2277, "anyarray", -1, 'P', 0, "anyarray"),
        new(2279, "trigger", 4, 'P', 0, "trigger"),
        new(2280, "language_handler", 4, 'P', 0, "language_handler"),
        new(2281, "internal", 8, 'P', 0, "internal"),
        new(2283, "anyelement", 4, 'P', 0, "anyelement"),
        new(2776, "anynonarray", 4, 'P', 0, "anynonarray"),
        new(2970, "txid_snapshot", -1, 'U', 2949, "txid_snapshot"),
        new(3115, "fdw_handler", 4, 'P', 0, "fdw_handler"),
        new(3220, "pg_lsn", 8, 'U', 3221, "pg_lsn"),
        new(3310, "tsm_handler", 4, 'P', 0, "tsm_handler"),
        new(3361, "pg_ndistinct", -1, 'Z', 0, "pg_ndistinct"),
        new(3402, "pg_dependencies", -1, 'Z', 0, "pg_dependencies"),
        new(3500, "anyenum", 4, 'P', 0, "anyenum"),
        new(3614, "tsvector", -1, 'U', 3643, "tsvector"),
        new(3615, "tsquery", -1, 'U', 3645, "tsquery"),
        new(3642, "gtsvector", -1, 'U', 3644, "gtsvector"),
        new(3831, "anyrange", -1, 'P', 0, "anyrange"),
        new(3838, "event_trigger", 4, 'P', 0, "event_trigger"),
        new(3904, "int4range", -1, 'R', 3905, "int4range"),
        new(3906, "numrange", -1, 'R', 3907, "numrange"),
        new(3908, "tsrange", -1, 'R', 3909, "tsrange"),
        new(3910, "tstzrange", -1, 'R', 3911, "tstzrange"),
        new(3912, "daterange", -1, 'R', 3913, "daterange"),
        new(3926, "int8range", -1, 'R', 3927, "int8range"),
        new(4072, "jsonpath", -1, 'U', 4073, "jsonpath"),
        new(4451, "int4multirange", -1, 'R', 6150, "int4multirange"),
        new(4532, "nummultirange", -1, 'R', 6151, "nummultirange"),
        new(4533, "tsmultirange", -1, 'R', 6152, "tsmultirange"),
        new(4534, "tstzmultirange", -1, 'R', 6153, "tstzmultirange"),
        new(4535, "datemultirange", -1, 'R', 6155, "datemultirange"),
        new(4536, "int8multirange", -1, 'R', 6157, "int8multirange"),
        new(4537, "anymultirange", -1, 'P', 0, "anymultirange"),
        new(4538, "anycompatiblemultirange", -1, 'P', 0, "anycompatiblemultirange"),
        new(4600, "pg_brin_bloom_summary", -1, 'Z', 0, "pg_brin_bloom_summary"),
        new(4601, "pg_brin_minmax_multi_summary", -1, 'Z', 0, "pg_brin_minmax_multi_summary"),
        new(5017, "pg_mcv_list", -1, 'Z', 0, "pg_mcv_list"),
        new(5038, "pg_snapshot", -1, 'U', 5039, "pg_snapshot"),
        new(5069, "xid8", 8, 'U', 271, "xid8"),
        new(5077, "anycompatible", 4, 'P', 0, "anycompatible"),
        new(5078, "anycompatiblearray", -1, 'P', 0, "anycompatiblearray"),
        new(5079, "anycompatiblenonarray", 4, 'P', 0, "anycompatiblenonarray"),
        new(5080, "anycompatiblerange", -1, 'P', 0, "anycompatiblerange"),
    ];

    /// <summary>The OIDs of each range type, of its bounds' type, and of its multirange type.</summary>
    public static IReadOnlyList<(long Range, long Bound, long Multirange)> Ranges { get; } =
        [
            (3904, 23, 4451),
            (3906, 1700, 4532),
            (3908, 1114, 4533),
            (3910, 1184, 4534),
            (3912, 1082, 4535),
            (3926, 20, 4536),
        ];
}
