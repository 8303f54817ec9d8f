using System.Text.RegularExpressions;

namespace Milena.Client.Sql;

/// <summary>Tells an interactive client which statements are queries.</summary>
internal static partial class QueryTexts
{
    /// <summary>Whether a statement surely gives rows and changes nothing, so that it may also run again.</summary>
    /// <remarks>Other statements may give rows too: see <see cref="SqlClient.IsRefusedForItsRows"/>.</remarks>
    public static bool IsQuery(string statement, SqlDialect dialect)
    {
        var mayWrite = dialect == SqlDialect.Postgres && WriteAfterWith().IsMatch(statement);
        return Query().IsMatch(statement) && !mayWrite;
    }

    [GeneratedRegex(@"^\s*((SELECT|WITH)\b|\()", RegexOptions.IgnoreCase)]
    private static partial Regex Query();

    [GeneratedRegex(@"^\s*WITH\b.*\b(INSERT|UPDATE|DELETE)\b", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex WriteAfterWith();
}
