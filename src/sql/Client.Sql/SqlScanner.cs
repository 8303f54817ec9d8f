namespace Milena.Client.Sql;

/// <summary>
/// Reads SQL character by character, and tracks whether it is inside a string, a quoted name or a comment.
/// </summary>
internal sealed class SqlScanner
{
    private char _previous;
    private char _beforeLast;

    /// <summary>The lexical region that the scanner is currently in.</summary>
    public SqlRegion Region { get; private set; }

    /// <summary>The last character that is neither blank nor comment; '\0' before the first.</summary>
    public char LastSignificantChar { get; private set; }

    /// <returns>Whether this is the semicolon that ends a statement.</returns>
    public bool Read(char next)
    {
        var previousRegion = Region;
        Region = (previousRegion, _previous, next) switch
        {
            (SqlRegion.Code, '-', '-') => SqlRegion.LineComment,
            (SqlRegion.Code, '/', '*') => SqlRegion.BlockComment,
            (SqlRegion.Code, _, '\'') => SqlRegion.Text,
            (SqlRegion.Code, _, '`') => SqlRegion.Name,
            (SqlRegion.Code, _, '"') => SqlRegion.DoubleQuotedName,
            (SqlRegion.Text, _, '\'') or (SqlRegion.Name, _, '`') or (SqlRegion.DoubleQuotedName, _, '"') =>
                SqlRegion.Code,
            (SqlRegion.LineComment, _, '\n') or (SqlRegion.BlockComment, '*', '/') => SqlRegion.Code,
            _ => previousRegion,
        };
        _previous = next;
        if (IsComment(previousRegion))
        {
            // The character that ends a comment must not also start the next one.
            _previous = Region == previousRegion ? next : '\0';
            return false;
        }

        if (IsComment(Region))
        {
            // The comment's first character was counted as code, so restore Last. Its second character must not count
            // as the start of "*/".
            _previous = '\0';
            LastSignificantChar = _beforeLast;
            return false;
        }

        if (!char.IsWhiteSpace(next))
        {
            _beforeLast = LastSignificantChar;
            LastSignificantChar = next;
        }

        return previousRegion == SqlRegion.Code && next == ';';
    }

    private static bool IsComment(SqlRegion region) => region is SqlRegion.LineComment or SqlRegion.BlockComment;
}

/// <summary>What a character of SQL is part of.</summary>
internal enum SqlRegion
{
    Code,

    /// <summary>'…'</summary>
    Text,

    /// <summary>`…`</summary>
    Name,

    /// <summary>"…"</summary>
    DoubleQuotedName,

    /// <summary>-- …</summary>
    LineComment,

    /// <summary>/* … */</summary>
    BlockComment,
}
