using System.Text.RegularExpressions;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <param name="Start">The position of the statement in the script.</param>
public sealed record ScriptStatement(string Text, int Start);

/// <summary>A part of a text.</summary>
public sealed record TextPlace(int Start, int Length);

/// <summary>Text that users type, with one statement or several.</summary>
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
                Add(at + 1);
            }
            else if (scanner is { Last: '\0', Place: SqlRegion.Code })
            {
                start = at + 1;
            }
        }

        // A comment without an end counts as a statement, so that the server refuses it. It may hide others.
        if (scanner.Last != '\0' || scanner.Place == SqlRegion.BlockComment)
        {
            Add(text.Length);
        }

        return statements;

        void Add(int end)
        {
            if (text[start..end].Trim() is { Length: > 0 } statement && statement != ";")
            {
                statements.Add(new ScriptStatement(statement, start + text[start..end].IndexOf(statement, StringComparison.Ordinal)));
            }

            scanner = new SqlScanner();
            start = end;
        }
    }

    /// <summary>Where in a statement the server's message points to.</summary>
    /// <returns>Null where it points nowhere.</returns>
    public static TextPlace? FindError(string statement, string message)
    {
        if (LineAndColumn().Match(message) is { Success: true } place
            && int.TryParse(place.Groups[1].Value, out var line)
            && int.TryParse(place.Groups[2].Value, out var column))
        {
            var start = 0;
            for (; line > 1 && statement.IndexOf('\n', start) is >= 0 and var end; line--)
            {
                start = end + 1;
            }

            start = Math.Min(start + Math.Max(column - 1, 0), Math.Max(statement.Length - 1, 0));
            return new TextPlace(
                start, WordAt().Match(statement, start) is { Success: true, Length: > 0 } word ? word.Length : Math.Min(1, statement.Length));
        }

        // Messages without a position name the identifier, in upper case as the server stores it.
        foreach (var name in Capitals().Matches(message).Select(match => match.Value))
        {
            if (Regex.Match(
                statement, $@"(?<!\w){Regex.Escape(name)}(?!\w)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant) is { Success: true } found)
            {
                return new TextPlace(found.Index, found.Length);
            }
        }

        return null;
    }

    /// <summary>Removes the line and column from a message. They are relative to one statement, and mislead in a script of several.</summary>
    public static string WithoutPosition(string message) =>
        LineAndColumn().Match(message) is { Success: true, Index: 0 } place && message[place.Length..].TrimStart(':', ' ') is { Length: > 0 } rest
            ? $"{char.ToUpperInvariant(rest[0])}{rest[1..]}"
            : message;

    /// <summary>Matches a position as Milena or ksqlDB writes it.</summary>
    [GeneratedRegex(@"line (\d+)(?:, column |:)(\d+)")]
    private static partial Regex LineAndColumn();

    [GeneratedRegex(@"\G\w+")]
    private static partial Regex WordAt();

    [GeneratedRegex(@"\b[A-Z_][A-Z0-9_]+\b")]
    private static partial Regex Capitals();
}
