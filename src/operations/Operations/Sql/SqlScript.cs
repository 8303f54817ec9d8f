using System.Text.RegularExpressions;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <param name="Start">The position of the statement in the script.</param>
public sealed record ScriptStatement(string Text, int Start);

/// <summary>A range of characters in a text.</summary>
public sealed record TextPlace(int Start, int Length);

/// <summary>Splits SQL scripts into statements, and locates errors in them.</summary>
public static partial class SqlScript
{
    /// <summary>The statements, each without the blanks and comments before it.</summary>
    public static IReadOnlyList<ScriptStatement> Split(string text)
    {
        var statements = new List<ScriptStatement>();
        var scanner = new SqlScanner();
        var start = 0;
        for (var at = 0; at < text.Length; at++)
        {
            if (scanner.Read(text[at]))
            {
                EndStatement(at + 1);
            }
            else if (scanner is { LastSignificantChar: '\0', Region: SqlRegion.Code })
            {
                start = at + 1;
            }
        }

        // An unterminated block comment may have swallowed later statements. Return it as a statement, so that the
        // server reports the error.
        if (scanner.LastSignificantChar != '\0' || scanner.Region == SqlRegion.BlockComment)
        {
            EndStatement(text.Length);
        }

        return statements;

        void EndStatement(int end)
        {
            if (text[start..end].Trim() is { Length: > 0 } statement && statement != ";")
            {
                statements.Add(
                    new ScriptStatement(
                        statement, start + text[start..end].IndexOf(statement, StringComparison.Ordinal)));
            }

            scanner = new SqlScanner();
            start = end;
        }
    }

    /// <summary>Finds the part of a statement to which the server's error message refers.</summary>
    /// <returns>Null if no location can be determined.</returns>
    public static TextPlace? FindError(string statement, string message)
    {
        if (LineAndColumn().Match(message) is { Success: true } place
            && int.TryParse(place.Groups[1].Value, out var line)
            && int.TryParse(place.Groups[2].Value, out var column))
        {
            return FindWordAt(statement, line, column);
        }

        // Messages without a position name the identifier, in upper case as the server stores it.
        foreach (var name in Capitals().Matches(message).Select(match => match.Value))
        {
            var wholeWord = $@"(?<!\w){Regex.Escape(name)}(?!\w)";
            var found = Regex.Match(statement, wholeWord, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);
            if (found.Success)
            {
                return new TextPlace(found.Index, found.Length);
            }
        }

        return null;
    }

    /// <summary>
    /// Removes the line and column from a message. They are relative to one statement, and mislead in a script of
    /// several.
    /// </summary>
    public static string WithoutPosition(string message)
    {
        if (LineAndColumn().Match(message) is not { Success: true, Index: 0 } place)
        {
            return message;
        }

        var rest = message[place.Length..].TrimStart(':', ' ');
        return rest.Length > 0 ? $"{char.ToUpperInvariant(rest[0])}{rest[1..]}" : message;
    }

    /// <summary>Returns the word at a 1-based line and column, or a single character if no word starts there.</summary>
    private static TextPlace FindWordAt(string statement, int line, int column)
    {
        var lineStart = 0;
        for (var current = 1; current < line; current++)
        {
            var lineEnd = statement.IndexOf('\n', lineStart);
            if (lineEnd < 0)
            {
                break;
            }

            lineStart = lineEnd + 1;
        }

        var start = Math.Min(lineStart + Math.Max(column - 1, 0), Math.Max(statement.Length - 1, 0));
        var word = WordAt().Match(statement, start);
        var length = word.Success ? word.Length : Math.Min(1, statement.Length);
        return new TextPlace(start, length);
    }

    /// <summary>Matches a position as Milena or ksqlDB writes it.</summary>
    [GeneratedRegex(@"line (\d+)(?:, column |:)(\d+)")]
    private static partial Regex LineAndColumn();

    [GeneratedRegex(@"\G\w+")]
    private static partial Regex WordAt();

    [GeneratedRegex(@"\b[A-Z_][A-Z0-9_]+\b")]
    private static partial Regex Capitals();
}
