using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Names in PostgreSQL's dialect, where a name without quotes means its lower-case form.</summary>
internal static class PgNames
{
    /// <summary>Keywords that cannot be used as a column name or a function name.</summary>
    public static readonly IReadOnlySet<string> Reserved = SplitWords(
        "ALL ANALYSE ANALYZE AND ANY ARRAY AS ASC ASYMMETRIC BOTH CASE CAST CHECK COLLATE COLUMN CONSTRAINT CREATE CURRENT_CATALOG CURRENT_DATE "
            + "CURRENT_ROLE CURRENT_TIME CURRENT_TIMESTAMP CURRENT_USER DEFAULT DEFERRABLE DESC DISTINCT DO ELSE END EXCEPT FALSE FETCH FOR FOREIGN "
            + "FROM GRANT GROUP HAVING IN INITIALLY INTERSECT INTO LATERAL LEADING LIMIT LOCALTIME LOCALTIMESTAMP NOT NULL OFFSET ON ONLY OR ORDER "
            + "PLACING PRIMARY REFERENCES RETURNING SELECT SESSION_USER SOME SYMMETRIC TABLE THEN TO TRAILING TRUE UNION UNIQUE USER USING VARIADIC "
            + "WHEN WHERE WINDOW WITH");

    /// <summary>Keywords that can be used as a function name, but not as a column name.</summary>
    private static readonly HashSet<string> FunctionNameKeywords = SplitWords(
        "AUTHORIZATION BINARY COLLATION CONCURRENTLY CROSS CURRENT_SCHEMA FREEZE FULL ILIKE INNER IS ISNULL JOIN LEFT LIKE NATURAL NOTNULL OUTER "
            + "OVERLAPS RIGHT SIMILAR TABLESAMPLE VERBOSE");

    /// <summary>Keywords that can be used as a column name, but that PostgreSQL still quotes in its output.</summary>
    private static readonly HashSet<string> ColumnNameKeywords = SplitWords(
        "BETWEEN BIGINT BIT BOOLEAN CHAR CHARACTER COALESCE DEC DECIMAL EXISTS EXTRACT FLOAT GREATEST GROUPING INOUT INT INTEGER INTERVAL LEAST "
            + "NATIONAL NCHAR NONE NORMALIZE NULLIF NUMERIC OUT OVERLAY POSITION PRECISION REAL ROW SETOF SMALLINT SUBSTRING TIME TIMESTAMP TREAT "
            + "TRIM VALUES VARCHAR");

    /// <summary>
    /// Converts the name of a ksqlDB stream, table or column to its name in this dialect. An all-uppercase name becomes
    /// lowercase; any other name is unchanged.
    /// </summary>
    public static string ToDisplayName(string name) => name.Any(char.IsLower) ? name : name.ToLowerInvariant();

    /// <summary>Quotes a name unless it is a plain lowercase identifier and not a keyword.</summary>
    public static string QuoteIfNeeded(string name)
    {
        var word = name.ToUpperInvariant();
        var isPlain = name.Length > 0 && !char.IsAsciiDigit(name[0])
            && name.All(character => character is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '_');
        if (isPlain && IsColumnName(word) && !ColumnNameKeywords.Contains(word))
        {
            return name;
        }

        return $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }

    /// <param name="word">In upper case.</param>
    public static bool IsColumnName(string word) => !Reserved.Contains(word) && !FunctionNameKeywords.Contains(word);

    /// <param name="word">In upper case.</param>
    public static bool IsFunctionName(string word) => !Reserved.Contains(word);

    /// <summary>The name of a result column that has no alias.</summary>
    public static string GetDefaultColumnName(Expression value) => FindInherentName(value) ?? value switch
    {
        Cast cast => PgTypes.NameOf(cast.Type).TrimStart('_'),
        Case => "case",
        _ => "?column?",
    };

    /// <summary>
    /// Finds the column name that an expression supplies itself, which takes priority over the type name of an
    /// enclosing cast. Returns null if there is none.
    /// </summary>
    private static string? FindInherentName(Expression? value) => value switch
    {
        ColumnReference column => column.Name,
        Call call => call.Name.ToLowerInvariant(),
        Field field => field.Name,
        Cast cast => FindInherentName(cast.Value),
        Case @case => FindInherentName(@case.Else),
        Subscript subscript => FindInherentName(subscript.Value),
        Slice slice => FindInherentName(slice.Value),
        ArrayOf or SubQuery { Kind: SubQueryKind.Array } => "array",
        RowOf => "row",
        SubQuery { Kind: SubQueryKind.Exists } => "exists",
        SubQuery { Kind: SubQueryKind.Value } query => FindItemName(query.Query.Branches[0].First.Items[0]),
        _ => null,
    };

    private static string? FindItemName(SelectItem item) => item.Alias ?? FindInherentName(item.Value);

    private static HashSet<string> SplitWords(string words) => [.. words.Split(' ')];
}
