using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Parsing;

/// <summary>
/// Preprocesses SQL text: splits it into statements, and substitutes variables of the form <c>${name}</c>.
/// </summary>
internal static partial class StatementTexts
{
    private const int MaxVariableReferenceLength = 260;

    /// <summary>
    /// Splits a text at its semicolons. Statements are parsed one by one, because each may need what earlier ones
    /// define. Each keeps its semicolon and the comments before it.
    /// </summary>
    public static IReadOnlyList<string> Split(string text)
    {
        StatementBudget.Step(Sizes.Of(text));
        var statements = new List<string>();
        var start = 0;
        var hasContent = false;
        for (var position = 0; position < text.Length;)
        {
            var end = FindEndOfPart(text, position);
            hasContent |= !char.IsWhiteSpace(text[position])
                && text[position] != ';'
                && !IsCommentStart(text, position);
            if (text[position] == ';')
            {
                if (hasContent)
                {
                    StatementBudget.Step(Sizes.Entry);
                    statements.Add(text[start..end].Trim());
                }

                start = end;
                hasContent = false;
            }

            position = end;
        }

        if (hasContent)
        {
            statements.Add(text[start..].Trim());
        }

        return statements;
    }

    /// <summary>
    /// Substitutes variables. Inside quotes, unknown variables stay unchanged, and quotes in a value are escaped so
    /// that they cannot end the string.
    /// </summary>
    /// <param name="variables">Values by name.</param>
    /// <exception cref="SqlException">
    /// A variable outside quotes is undefined, or its value is not a single token.
    /// </exception>
    public static string Substitute(string text, IReadOnlyDictionary<string, string> variables)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
        {
            return text;
        }

        ReserveCopies(text);
        var result = new StringBuilder(text.Length);
        for (var position = 0; position < text.Length;)
        {
            var end = FindEndOfPart(text, position);
            if (text[position] is '\'' or '"' or '`')
            {
                result.Append(SubstituteInQuotes(text[position..end], variables));
            }
            else if (MatchVariableAt(text, position) is { } match)
            {
                var value = GetSingleTokenValue(match.Groups[1].Value, variables);
                ReserveCopies(value);
                result.Append(value);
                end = position + match.Length;
            }
            else
            {
                result.Append(text, position, end - position);
            }

            position = end;
        }

        return result.ToString();
    }

    private static string SubstituteInQuotes(string quoted, IReadOnlyDictionary<string, string> variables)
    {
        var quote = quoted[0].ToString();
        return Variable().Replace(quoted, match =>
        {
            if (!variables.TryGetValue(match.Groups[1].Value, out var value))
            {
                return match.Value;
            }

            ReserveCopies(value);
            return value.Replace(quote, quote + quote, StringComparison.Ordinal);
        });
    }

    private static Match? MatchVariableAt(string text, int position)
    {
        if (text[position] != '$')
        {
            return null;
        }

        var match = Variable().Match(text, position, Math.Min(text.Length - position, MaxVariableReferenceLength));
        return match.Success && match.Index == position ? match : null;
    }

    /// <summary>
    /// Reserves memory for the copies of a text that substitution makes. Called for each use of a variable, because
    /// repeated uses can make the result much larger than the input.
    /// </summary>
    private static void ReserveCopies(string part) => StatementBudget.Step(4 * Sizes.Of(part));

    /// <summary>
    /// The value of a variable outside quotes. It must be a single name, string, number or word, so that a variable
    /// cannot inject clauses.
    /// </summary>
    private static string GetSingleTokenValue(string name, IReadOnlyDictionary<string, string> variables)
    {
        if (!variables.TryGetValue(name, out var value))
        {
            throw new SqlException($"There is no variable {name}. DEFINE {name} = '…' makes one.");
        }

        if (!SingleToken().IsMatch(value))
        {
            throw new SqlException(
                $"The variable {name} cannot stand here, as its value is no name, number or text in quotes. Got: '{value}'");
        }

        return value;
    }

    /// <summary>
    /// The end of the comment or quoted text that starts here; otherwise the position after this character.
    /// </summary>
    private static int FindEndOfPart(string text, int position)
    {
        if (text[position] is '\'' or '"' or '`')
        {
            // A doubled quote is treated as two adjacent strings, which has the same effect.
            var end = text.IndexOf(text[position], position + 1);
            return end < 0 ? text.Length : end + 1;
        }

        if (IsCommentStart(text, position))
        {
            var close = text[position] == '-' ? "\n" : "*/";
            var end = text.IndexOf(close, position + 2, StringComparison.Ordinal);
            return end < 0 ? text.Length : end + close.Length;
        }

        return position + 1;
    }

    private static bool IsCommentStart(string text, int position) =>
        text.AsSpan(position) is ['-', '-', ..] or ['/', '*', ..];

    /// <summary>Matches <c>${name}</c> and captures the name.</summary>
    [GeneratedRegex(@"\$\{([A-Za-z_][A-Za-z0-9_@]{0,255})\}")]
    private static partial Regex Variable();

    /// <summary>Matches exactly one string literal, quoted name, word or number.</summary>
    [GeneratedRegex(
        @"^(?:'(?>[^']|'')*'|`(?>[^`]|``)+`|""(?>[^""]|"""")+""|[A-Za-z_][A-Za-z0-9_@]*|-?[0-9]+(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?)\z")]
    private static partial Regex SingleToken();
}
