using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Parsing;

/// <summary>Preprocesses SQL text: splits it into statements, and substitutes variables of the form <c>${name}</c>.</summary>
internal static partial class StatementTexts
{
    /// <summary>
    /// Splits a text at its semicolons. Statements are parsed one by one, because each may need what earlier ones define. Each keeps its semicolon
    /// and the comments before it.
    /// </summary>
    public static IReadOnlyList<string> Split(string text)
    {
        StatementBudget.Step(Sizes.Of(text));
        var statements = new List<string>();
        var start = 0;
        var hasContent = false;
        for (var at = 0; at < text.Length;)
        {
            var end = EndOfPart(text, at);
            hasContent |= !char.IsWhiteSpace(text[at]) && text[at] != ';' && !IsComment(text, at);
            if (text[at] == ';')
            {
                if (hasContent)
                {
                    StatementBudget.Step(Sizes.Entry);
                    statements.Add(text[start..end].Trim());
                }

                start = end;
                hasContent = false;
            }

            at = end;
        }

        if (hasContent)
        {
            statements.Add(text[start..].Trim());
        }

        return statements;
    }

    /// <summary>
    /// Substitutes variables. Inside quotes, unknown variables stay unchanged, and quotes in a value are escaped so that they cannot end the string.
    /// </summary>
    /// <param name="variables">Values by name.</param>
    /// <exception cref="SqlException">A variable outside quotes is undefined, or its value is not a single token.</exception>
    public static string Substitute(string text, IReadOnlyDictionary<string, string> variables)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
        {
            return text;
        }

        var result = new StringBuilder(Reserved(text).Length);
        for (var at = 0; at < text.Length;)
        {
            var end = EndOfPart(text, at);
            if (text[at] is '\'' or '"' or '`')
            {
                var quote = text[at].ToString();
                result.Append(
                    Variable()
                        .Replace(
                            text[at..end],
                            match => variables.TryGetValue(match.Groups[1].Value, out var value)
                                ? Reserved(value).Replace(quote, quote + quote, StringComparison.Ordinal)
                                : match.Value));
            }
            else if (text[at] == '$' && Variable().Match(text, at, Math.Min(text.Length - at, MaxName)) is { Success: true } match
                && match.Index == at)
            {
                result.Append(Reserved(TokenOf(match.Groups[1].Value, variables)));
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

    /// <summary>Reserves the copies of a part of the result. A variable can be used any number of times.</summary>
    private static string Reserved(string part)
    {
        StatementBudget.Step(4 * Sizes.Of(part));
        return part;
    }

    /// <summary>
    /// The value of a variable outside quotes. It must be a single name, string, number or word, so that a variable cannot inject clauses.
    /// </summary>
    private static string TokenOf(string name, IReadOnlyDictionary<string, string> variables) =>
        !variables.TryGetValue(name, out var value) ? throw new SqlException($"There is no variable {name}. DEFINE {name} = '…' makes one.")
        : SingleToken().IsMatch(value) ? value
        : throw new SqlException($"The variable {name} cannot stand here, as its value is no name, number or text in quotes. Got: '{value}'");

    /// <summary>The end of the comment or quoted text that starts here; otherwise the position after this character.</summary>
    private static int EndOfPart(string text, int at)
    {
        if (text[at] is '\'' or '"' or '`')
        {
            // A doubled quote is treated as two adjacent strings, which has the same effect.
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

    private static bool IsComment(string text, int at) =>
        at + 1 < text.Length && ((text[at] == '-' && text[at + 1] == '-') || (text[at] == '/' && text[at + 1] == '*'));

    [GeneratedRegex(@"\$\{([A-Za-z_][A-Za-z0-9_@]{0,255})\}")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^(?:'(?>[^']|'')*'|`(?>[^`]|``)+`|""(?>[^""]|"""")+""|[A-Za-z_][A-Za-z0-9_@]*|-?[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?)\z")]
    private static partial Regex SingleToken();
}
