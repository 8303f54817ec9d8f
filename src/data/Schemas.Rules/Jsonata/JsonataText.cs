using System.Globalization;
using System.Text;

namespace Milena.Schemas.Rules;

/// <summary>
/// Formats values for <c>$string</c> and <c>&amp;</c>, as JavaScript writes JSON. Its numbers and escapes differ from
/// .NET's.
/// </summary>
internal static class JsonataText
{
    public static string Of(object? value, bool pretty = false)
    {
        if (value is string text)
        {
            return text;
        }

        if (value == JsonataValues.Nothing || value is JsonataFunction)
        {
            return "";
        }

        return WriteValue(new StringBuilder(), value, pretty, depth: 0).ToString();
    }

    /// <summary>
    /// Formats a number with the fewest digits that round-trip, and with an exponent only below 1e-6 and from 1e21 on.
    /// </summary>
    public static string FormatNumber(double number)
    {
        if (!double.IsFinite(number))
        {
            throw new JsonataException("A number is out of range.");
        }

        if (number == 0)
        {
            return "0";
        }

        var (mantissa, exponent) = SplitMantissaAndExponent(Math.Abs(number));
        var digits = mantissa.Replace(".", "", StringComparison.Ordinal).TrimStart('0');
        var dot = mantissa.IndexOf('.', StringComparison.Ordinal);
        var fractionLength = dot < 0 ? 0 : mantissa.Length - dot - 1;
        // The position of the decimal point, counted from the first significant digit: 2 for 12.5, and -1 for 0.05.
        var point = exponent + digits.Length - fractionLength;
        digits = digits.TrimEnd('0');
        return (number < 0 ? "-" : "") + point switch
        {
            > 21 or <= -6 =>
                $"{digits.Insert(1, ".").TrimEnd('.')}e{(point - 1).ToString("+0;-0", CultureInfo.InvariantCulture)}",
            <= 0 => $"0.{new string('0', -point)}{digits}",
            _ => digits.PadRight(point, '0').Insert(point, ".").TrimEnd('.'),
        };
    }

    /// <summary>
    /// Splits the shortest text of a number into its digits, with their sign and point, and a power of ten.
    /// </summary>
    public static (string Mantissa, int Exponent) SplitMantissaAndExponent(double number)
    {
        var parts = number.ToString(CultureInfo.InvariantCulture).Split('E');
        return parts.Length > 1 ? (parts[0], int.Parse(parts[1], CultureInfo.InvariantCulture)) : (parts[0], 0);
    }

    private static StringBuilder WriteValue(StringBuilder json, object? value, bool pretty, int depth)
    {
        RuleBudget.SpendOnShallow(value);
        return value switch
        {
            null => json.Append("null"),
            true => json.Append("true"),
            false => json.Append("false"),
            string text => WriteQuoted(json, text),
            double number => json.Append(FormatNumber(RoundFraction(number))),
            long or ulong => json.Append(CultureInfo.InvariantCulture, $"{value}"),
            ValueMap map =>
                WriteMembers(json, "{}", map.Select(member => ((string?)Of(member.Key), member.Value)), pretty, depth),
            IReadOnlyList<object?> list =>
                WriteMembers(json, "[]", list.Select(item => ((string?)null, item)), pretty, depth),
            JsonataFunction => json.Append("\"\""),
            _ => json.Append("null"),
        };
    }

    /// <summary>Rounds non-integers to 15 significant digits, so that 0.1 + 0.2 gives 0.3.</summary>
    private static double RoundFraction(double number)
    {
        if (double.IsInteger(number))
        {
            return number;
        }

        return double.Parse(number.ToString("G15", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
    }

    private static StringBuilder WriteMembers(
        StringBuilder json, string brackets, IEnumerable<(string? Name, object? Value)> members, bool pretty, int depth)
    {
        if (depth >= SchemaText.MaxDepth)
        {
            throw new JsonataException($"Values are nested more than {SchemaText.MaxDepth} levels deep.");
        }

        var start = json.Append(brackets[0]).Length;
        foreach (var (name, value) in members)
        {
            RuleBudget.SpendOnText((name?.Length ?? 0) + (pretty ? 2 * depth : 0));
            json.Append(json.Length > start ? "," : "");
            if (pretty)
            {
                json.Append('\n').Append(' ', 2 * (depth + 1));
            }

            if (name is not null)
            {
                WriteQuoted(json, name).Append(pretty ? ": " : ":");
            }

            WriteValue(json, value, pretty, depth + 1);
        }

        if (pretty && json.Length > start)
        {
            json.Append('\n').Append(' ', 2 * depth);
        }

        return json.Append(brackets[1]);
    }

    private static StringBuilder WriteQuoted(StringBuilder json, string text)
    {
        json.Append('"');
        for (var i = 0; i < text.Length; i++)
        {
            var character = text[i];
            var escape = "\"\\\b\f\n\r\t".IndexOf(character, StringComparison.Ordinal);
            if (escape >= 0)
            {
                json.Append('\\').Append("\"\\bfnrt"[escape]);
            }
            else if (char.IsSurrogatePair(text, i))
            {
                json.Append(text, i, 2);
                i++;
            }
            else if (character < ' ' || char.IsSurrogate(character))
            {
                json.Append(CultureInfo.InvariantCulture, $@"\u{(int)character:x4}");
            }
            else
            {
                json.Append(character);
            }
        }

        return json.Append('"');
    }
}
