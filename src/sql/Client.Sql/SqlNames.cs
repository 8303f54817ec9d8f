namespace Milena.Client.Sql;

/// <summary>Names of streams, tables and columns. Those without quotes mean their capitals.</summary>
internal static class SqlNames
{
    /// <summary>The name as a user types it, so that any statement can hold it, also if it is a word of SQL.</summary>
    public static string InStatement(string typed) =>
        typed is ['`', .., '`'] or ['"', .., '"'] ? typed : $"`{(IsPlain(typed) ? typed.ToUpperInvariant() : typed).Replace("`", "``", StringComparison.Ordinal)}`";

    /// <summary>The exact name, in quotes only if it needs them.</summary>
    public static string Quoted(string name) => IsPlain(name) && !name.Any(char.IsAsciiLetterLower) ? name : $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private static bool IsPlain(string name) => name.Length > 0 && !char.IsAsciiDigit(name[0]) && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');
}
