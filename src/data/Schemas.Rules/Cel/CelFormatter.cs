using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary><c>format</c> and <c>strings.quote</c> of CEL's extension for strings.</summary>
internal static partial class CelFormatter
{
    public static string Format(string text, IReadOnlyList<object?> values)
    {
        var nextValueIndex = 0;
        return Clause().Replace(text, clause =>
        {
            var part = clause.Value == "%%" ? "%" : FormatNextValue(clause);
            RuleBudget.SpendOnText(part.Length);
            return part;
        });

        string FormatNextValue(Match clause)
        {
            if (nextValueIndex == values.Count)
            {
                throw new CelException($"'format' has no value for its clause number {nextValueIndex + 1}.");
            }

            var precision = clause.Groups[1].Success ? clause.Groups[1].Value : "6";
            var verb = clause.Groups[2].Value;
            return Format(verb, precision, values[nextValueIndex++]);
        }
    }

    public static string Quote(string text) => $"\"{string.Concat(text.Select(EscapeCharacter))}\"";

    private static string EscapeCharacter(char character)
    {
        var index = "\a\b\f\n\r\t\v\\\"".IndexOf(character, StringComparison.Ordinal);
        return index < 0 ? character.ToString() : $"\\{"abfnrtv\\\""[index]}";
    }

    /// <summary>.NET writes at least three digits of an exponent, but CEL only two.</summary>
    private static string ShortenExponent(string text) => text[^3] == '0' ? text.Remove(text.Length - 3, 1) : text;

    private static string Format(string verb, string precision, object? value) => (verb, value) switch
    {
        ("s", _) or ("d", long or ulong or double) => FormatValue(value),
        ("f" or "e", double number) when !double.IsFinite(number) => FormatValue(number),
        ("f", long or ulong or double) => ((IFormattable)value).ToString($"F{precision}", CultureInfo.InvariantCulture),
        ("e", long or ulong or double) =>
            ShortenExponent(((IFormattable)value).ToString($"e{precision}", CultureInfo.InvariantCulture)),
        ("b", true) => "1",
        ("b", false) => "0",
        ("X", _) => Format("x", precision, value).ToUpperInvariant(),
        ("b" or "o" or "x", long or ulong) =>
            JsonataNumbers.Format(
                value is long number ? number : (Int128)(ulong)value, verb switch { "b" => 2, "o" => 8, _ => 16 }),
        ("x", string text) => Convert.ToHexStringLower(Encoding.UTF8.GetBytes(text)),
        ("x", byte[] bytes) => Convert.ToHexStringLower(bytes),
        _ => throw CelOperators.NoOverload($"%{verb}", value),
    };

    private static string FormatValue(object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        var text = value switch
        {
            null => "null",
            bool flag => flag ? "true" : "false",
            double number when double.IsFinite(number) => JsonataText.FormatNumber(number),
            byte[] bytes => Encoding.UTF8.GetString(bytes),
            DateTimeOffset time => CelTimes.TextOf(time),
            TimeSpan duration => CelTimes.TextOf(duration),
            CelType type => type.Name,
            ValueMap { Name: not null } => throw CelOperators.NoOverload("%s", value),
            ValueMap map => $"{{{string.Join(", ", map.OrderBy(member => FormatValue(member.Key), StringComparer.Ordinal)
                .Select(member => $"{FormatValue(member.Key)}: {FormatValue(member.Value)}"))}}}",
            IReadOnlyList<object?> list => $"[{string.Join(", ", list.Select(FormatValue))}]",
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };
        RuleBudget.SpendOnText(text.Length);
        return text;
    }

    /// <summary>Matches a format clause such as <c>%.2f</c>. Group 1 is the precision, and group 2 the verb.</summary>
    [GeneratedRegex(@"%(?:\.([0-9]{1,3}))?(.?)")]
    private static partial Regex Clause();
}
