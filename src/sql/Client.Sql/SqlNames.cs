namespace Milena.Client.Sql;

/// <summary>
/// Quotes the names of streams, tables and columns. The server converts unquoted names to upper case.
/// </summary>
internal static class SqlNames
{
    /// <summary>
    /// Quotes a name as a user typed it, so that it can be used in any statement, even if it is a keyword.
    /// </summary>
    public static string QuoteForStatement(string typed)
    {
        if (typed is ['`', .., '`'] or ['"', .., '"'])
        {
            return typed;
        }

        var name = IsSimpleIdentifier(typed) ? typed.ToUpperInvariant() : typed;
        return EncloseInBackticks(name);
    }

    /// <summary>The exact name, in quotes only if it needs them.</summary>
    public static string QuoteIfNeeded(string name)
    {
        var needsQuotes = !IsSimpleIdentifier(name) || name.Any(char.IsAsciiLetterLower);
        return needsQuotes ? EncloseInBackticks(name) : name;
    }

    private static string EncloseInBackticks(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private static bool IsSimpleIdentifier(string name) =>
        name.Length > 0
        && !char.IsAsciiDigit(name[0])
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');
}
