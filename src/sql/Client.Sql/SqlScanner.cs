namespace Milena.Client.Sql;

/// <summary>Reads SQL character by character, and tracks whether it is inside a string, a quoted name or a comment.</summary>
internal sealed class SqlScanner
{
    private char _previous;
    private char _beforeLast;

    /// <summary>Where the next character belongs.</summary>
    public SqlPlace Place { get; private set; }

    /// <summary>The last character that is neither blank nor comment; '\0' before the first.</summary>
    public char Last { get; private set; }

    /// <returns>Whether this is the semicolon that ends a statement.</returns>
    public bool Read(char next)
    {
        var before = Place;
        Place = (before, _previous, next) switch
        {
            (SqlPlace.Code, '-', '-') => SqlPlace.LineComment,
            (SqlPlace.Code, '/', '*') => SqlPlace.BlockComment,
            (SqlPlace.Code, _, '\'') => SqlPlace.Text,
            (SqlPlace.Code, _, '`') => SqlPlace.Name,
            (SqlPlace.Code, _, '"') => SqlPlace.DoubleQuotedName,
            (SqlPlace.Text, _, '\'') or (SqlPlace.Name, _, '`') or (SqlPlace.DoubleQuotedName, _, '"') => SqlPlace.Code,
            (SqlPlace.LineComment, _, '\n') or (SqlPlace.BlockComment, '*', '/') => SqlPlace.Code,
            _ => before,
        };
        _previous = next;
        if (IsComment(before))
        {
            // The character that ends a comment must not also start the next one.
            _previous = Place == before ? next : '\0';
            return false;
        }

        if (IsComment(Place))
        {
            // The comment's first character was counted as code, so restore Last. Its second character must not count as the start of "*/".
            (_previous, Last) = ('\0', _beforeLast);
            return false;
        }

        if (!char.IsWhiteSpace(next))
        {
            (_beforeLast, Last) = (Last, next);
        }

        return before == SqlPlace.Code && next == ';';
    }

    private static bool IsComment(SqlPlace place) => place is SqlPlace.LineComment or SqlPlace.BlockComment;
}

/// <summary>What a character of SQL is part of.</summary>
internal enum SqlPlace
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
