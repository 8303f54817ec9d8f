using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres;

/// <summary>
/// Recognizes syntax from other streaming databases that materialized views do not support, and suggests an
/// alternative.
/// </summary>
/// <remarks>
/// The check runs only after a statement has failed to parse, so it does not make any of these words reserved.
/// </remarks>
internal static partial class StreamingSyntax
{
    /// <returns>Null if the statement has no such clause.</returns>
    public static string? FindAdvice(string statement) => Clause().Match(statement) switch
    {
        { Success: false } => null,
        var match when match.Groups["window"].Success =>
            "For windows, write FROM tumble(source, time_column, '1 minute') or hop(source, time_column, slide, size), and GROUP BY window_start.",
        var match when match.Groups["session"].Success =>
            "For session windows, use WINDOW SESSION in CREATE TABLE … AS.",
        var match when match.Groups["final"].Success =>
            "For one result when a window closes, use WINDOW and EMIT FINAL in CREATE TABLE … AS.",
        var match when match.Groups["lookup"].Success =>
            "To look a table up as of each record, join the stream with it in CREATE STREAM … AS.",
        _ => "In place of QUALIFY, compute the window function in a subquery, and filter its result with WHERE.",
    };

    /// <summary>Matches an unsupported clause. The named group identifies its kind; QUALIFY has no group.</summary>
    [GeneratedRegex(
        @"\b(?:(?<window>TABLE\s*\(\s*(?:TUMBLE|HOP)\s*\(|(?:TUMBLE|HOP)\s*\(\s*TABLE\s|WINDOW\s+(?:TUMBLING|HOPPING)\s*\()"
            + @"|(?<session>TABLE\s*\(\s*SESSION\s*\(|SESSION\s*\(\s*TABLE\s|WINDOW\s+SESSION\s*\()"
            + @"|(?<final>EMIT\s+ON\s+WINDOW\s+CLOSE\b)|(?<lookup>FOR\s+SYSTEM_TIME\b)|QUALIFY\s+\w+\s*[(<=])",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Clause();
}
