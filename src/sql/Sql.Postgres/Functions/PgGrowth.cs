namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// Estimates how much memory each function of the PostgreSQL dialect allocates relative to its arguments. Only
/// functions that differ from <see cref="Growth.Usual"/> are listed. A test measures every function against this table.
/// </summary>
internal static class PgGrowth
{
    public static Growth Of(string name, SqlType[] parameters) => name switch
    {
        "LENGTH" or "CHAR_LENGTH" or "CHARACTER_LENGTH" or "OCTET_LENGTH" or "BIT_LENGTH" or "ASCII" or "POSITION"
            or "STRPOS" or "STARTS_WITH"
            or "^@" or "~~" or "!~~" or "GET_BYTE" or "CARDINALITY" or "ARRAY_LENGTH" or "ARRAY_NDIMS" or "ARRAY_LOWER"
            or "ARRAY_UPPER"
            or "UNNEST" or "ABS" => Growth.None,
        "LOWER" or "UPPER" or "LEFT" or "RIGHT" or "SUBSTR" or "REPEAT" or "REPLACE" or "SPLIT_PART"
            or "STRING_TO_ARRAY" or "STRING_TO_TABLE"
            or "MD5" or "SHA256" or "SHA512" or "~~*" or "!~~*" => Growth.Copy,
        "||" when Array.TrueForAll(parameters, type => type == SqlType.String) => Growth.Copy,
        "TRANSLATE" or "REVERSE" or "SIMILAR_TO_ESCAPE" => Growth.PerCharacter,
        "PARSE_IDENT" or "TO_CHAR" or "TO_DATE" or "TO_TIMESTAMP" => Growth.Parsing,
        _ => Growth.Usual,
    };
}
