using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Parsing;

/// <summary>Works on statements before they are read: divides a text into them, and puts values in the place of <c>${name}</c>.</summary>
internal static partial class StatementTexts
{
    /// <summary>
    /// Divides a text at its semicolons. Statements are read one by one, as each may need what those before it define.
    /// Each keeps its semicolon, and the comments before it.
    /// </summary>
    public static IReadOnlyList<string> Split(string text)
    {
        var statements = new List<string>();
        var (start, hasContent) = (0, false);
        for (var at = 0; at < text.Length;)
        {
            var end = EndOfPart(text, at);
            hasContent |= !char.IsWhiteSpace(text[at]) && text[at] != ';' && !IsComment(text, at);
            if (text[at] == ';')
            {
                if (hasContent)
                {
                    statements.Add(text[start..end].Trim());
                }

                (start, hasContent) = (end, false);
            }

            at = end;
        }

        if (hasContent)
        {
            statements.Add(text[start..].Trim());
        }

        return statements;
    }

    /// <summary>Puts the values of variables in. Within quotes, unknown ones stay as they are, and quotes in a value cannot end the text around it.</summary>
    /// <param name="variables">Values by name.</param>
    /// <exception cref="SqlException">A variable that stands for a name or value is unknown, or has another value than one of these.</exception>
    public static string Substitute(string text, IReadOnlyDictionary<string, string> variables)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
        {
            return text;
        }

        var result = new StringBuilder(text.Length);
        for (var at = 0; at < text.Length;)
        {
            var end = EndOfPart(text, at);
            if (text[at] is '\'' or '"' or '`')
            {
                var quote = text[at].ToString();
                result.Append(Variable().Replace(text[at..end], match => variables.TryGetValue(match.Groups[1].Value, out var value) ? value.Replace(quote, quote + quote, StringComparison.Ordinal) : match.Value));
            }
            else if (text[at] == '$' && Variable().Match(text, at, Math.Min(text.Length - at, MaxName)) is { Success: true } match && match.Index == at)
            {
                result.Append(TokenOf(match.Groups[1].Value, variables));
                end = at + match.Length;
            }
            else
            {
                result.Append(text, at, end - at);
            }

            at = end;
        }

        return result.ToString();
    }

    private const int MaxName = 260;

    /// <summary>Outside of quotes, a value is a single name, text, number or word: a variable cannot bring in further clauses.</summary>
    private static string TokenOf(string name, IReadOnlyDictionary<string, string> variables) =>
        !variables.TryGetValue(name, out var value) ? throw new SqlException($"There is no variable {name}. DEFINE {name} = '…' makes one.")
        : SingleToken().IsMatch(value) ? value
        : throw new SqlException($"The variable {name} cannot stand here, as its value is no name, number or text in quotes. Got: '{value}'");

    /// <summary>Where a comment or a text in quotes ends; else behind this character.</summary>
    private static int EndOfPart(string text, int at)
    {
        if (text[at] is '\'' or '"' or '`')
        {
            // Two quotes within a text are two texts here, which comes to the same.
            var end = text.IndexOf(text[at], at + 1);
            return end < 0 ? text.Length : end + 1;
        }

        if (IsComment(text, at))
        {
            var close = text[at] == '-' ? "\n" : "*/";
            var end = text.IndexOf(close, at + 2, StringComparison.Ordinal);
            return end < 0 ? text.Length : end + close.Length;
        }

        return at + 1;
    }

    private static bool IsComment(string text, int at) => at + 1 < text.Length && ((text[at] == '-' && text[at + 1] == '-') || (text[at] == '/' && text[at + 1] == '*'));

    [GeneratedRegex(@"\$\{([A-Za-z_][A-Za-z0-9_@]{0,255})\}")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^(?:'(?>[^']|'')*'|`(?>[^`]|``)+`|""(?>[^""]|"""")+""|[A-Za-z_][A-Za-z0-9_@]*|-?[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?)\z")]
    private static partial Regex SingleToken();
}
