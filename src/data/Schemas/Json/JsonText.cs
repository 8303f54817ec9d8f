using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// Reads JSON, and writes it exactly as registries written in Java do, because their clients compare these texts.
/// </summary>
internal static class JsonText
{
    /// <exception cref="InvalidSchemaException">The text is not valid JSON. The message names the line.</exception>
    public static JsonData Read(string text)
    {
        var options = new JsonReaderOptions
        {
            CommentHandling = JsonCommentHandling.Skip,
            MaxDepth = SchemaText.MaxDepth,
        };
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text), options);
        try
        {
            reader.Read();
            var value = ReadValue(ref reader);
            if (reader.Read())
            {
                throw new InvalidSchemaException("Something follows the end of the JSON value.");
            }

            return value;
        }
        catch (JsonException exception)
        {
            var reason = exception.Message.Split(" LineNumber:")[0];
            throw new InvalidSchemaException(
                $"Line {exception.LineNumber + 1}, byte {exception.BytePositionInLine + 1}: {reason}", exception);
        }
        catch (InvalidOperationException exception)
        {
            // The reader throws this for an escape that is half of a surrogate pair.
            throw new InvalidSchemaException("A string holds an escape that is no character.", exception);
        }
    }

    public static void Write(StringBuilder output, JsonData value, bool sorted = false)
    {
        switch (value.Kind)
        {
            case JsonKind.Text:
                WriteString(output, value.Text);
                break;
            case JsonKind.Number:
                output.Append(NormalizeNumber(value.Text));
                break;
            case JsonKind.Array:
                output.Append('[');
                for (var i = 0; i < value.Items.Count; i++)
                {
                    if (i > 0)
                    {
                        output.Append(',');
                    }

                    Write(output, value.Items[i], sorted);
                }

                output.Append(']');
                break;
            case JsonKind.Object:
                output.Append('{');
                var separator = "";
                IEnumerable<KeyValuePair<string, JsonData>> members = value.Members;
                if (sorted)
                {
                    members = members.OrderBy(member => member.Key, StringComparer.Ordinal);
                }

                foreach (var (name, member) in members)
                {
                    output.Append(separator);
                    WriteString(output, name);
                    output.Append(':');
                    Write(output, member, sorted);
                    separator = ",";
                }

                output.Append('}');
                break;
            default:
                output.Append(value.Text);
                break;
        }
    }

    public static void WriteString(StringBuilder output, string text)
    {
        output.Append('"');
        foreach (var c in text)
        {
            if (FindShortEscape(c) is { } escape)
            {
                output.Append(escape);
            }
            else if (c < ' ')
            {
                output.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:X4}");
            }
            else
            {
                output.Append(c);
            }
        }

        output.Append('"');
    }

    private static string? FindShortEscape(char c) => c switch
    {
        '"' => "\\\"",
        '\\' => "\\\\",
        '\b' => "\\b",
        '\t' => "\\t",
        '\n' => "\\n",
        '\f' => "\\f",
        '\r' => "\\r",
        _ => null,
    };

    /// <summary>
    /// A number without a point or exponent stays unchanged. Any other is printed as Java prints a double: <c>1e3</c>
    /// becomes <c>1000.0</c>.
    /// </summary>
    public static string NormalizeNumber(string json) => json switch
    {
        "-0" => "0",
        _ when IsIntegerLiteral(json) => json,
        _ => FormatLikeJava(double.Parse(json, CultureInfo.InvariantCulture)),
    };

    public static bool IsIntegerLiteral(string number) => number.AsSpan().IndexOfAny('.', 'e', 'E') < 0;

    /// <summary>
    /// Formats a number like Java's <c>Double.toString</c>. NaN and the infinities are put in quotes.
    /// </summary>
    public static string FormatLikeJava(double number)
    {
        if (double.IsNaN(number))
        {
            return "\"NaN\"";
        }

        if (double.IsInfinity(number))
        {
            return number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
        }

        var scientific = number.ToString("E16", CultureInfo.InvariantCulture);
        var shortest = number.ToString("R", CultureInfo.InvariantCulture);
        return FormatLikeJava(scientific, shortest, isZero: number == 0);
    }

    /// <summary>Formats a number like Java's <c>Float.toString</c>.</summary>
    public static string FormatFloatLikeJava(float number)
    {
        if (!float.IsFinite(number))
        {
            return FormatLikeJava((double)number);
        }

        var scientific = number.ToString("E8", CultureInfo.InvariantCulture);
        var shortest = number.ToString("R", CultureInfo.InvariantCulture);
        return FormatLikeJava(scientific, shortest, isZero: number == 0);
    }

    private static string FormatLikeJava(string scientific, string shortest, bool isZero)
    {
        var sign = shortest.StartsWith('-') ? "-" : "";
        if (isZero)
        {
            return sign + "0.0";
        }

        // Take the exponent from the long form, and add one if the short form was rounded up to the next power of ten.
        var exponent = int.Parse(scientific[(scientific.IndexOf('E') + 1)..], CultureInfo.InvariantCulture);
        var mantissa = shortest.TrimStart('-').Split('E')[0];
        var digits = mantissa.Replace(".", "", StringComparison.Ordinal).Trim('0');
        if (digits == "1" && scientific.TrimStart('-')[0] == '9')
        {
            exponent++;
        }

        return sign + PlaceDecimalPoint(digits, exponent);
    }

    private static string PlaceDecimalPoint(string digits, int exponent)
    {
        // Java uses scientific notation below 0.001, and from 10,000,000 on.
        if (exponent is < -3 or >= 7)
        {
            var fraction = digits.Length > 1 ? digits[1..] : "0";
            return $"{digits[0]}.{fraction}E{exponent.ToString(CultureInfo.InvariantCulture)}";
        }

        if (exponent < 0)
        {
            return $"0.{new string('0', -exponent - 1)}{digits}";
        }

        var integerDigits = exponent + 1;
        if (digits.Length <= integerDigits)
        {
            return $"{digits.PadRight(integerDigits, '0')}.0";
        }

        return $"{digits[..integerDigits]}.{digits[integerDigits..]}";
    }

    private static JsonData ReadValue(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartArray:
                var items = new List<JsonData>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                {
                    items.Add(ReadValue(ref reader));
                }

                return JsonData.OfItems(items);
            case JsonTokenType.StartObject:
                var members = new OrderedDictionary<string, JsonData>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
                {
                    var name = reader.GetString()!;
                    reader.Read();
                    members[name] = ReadValue(ref reader);
                }

                return JsonData.OfMembers(members);
            case JsonTokenType.String:
                return JsonData.OfText(reader.GetString()!);
            case JsonTokenType.Number:
                return JsonData.OfNumber(Encoding.ASCII.GetString(reader.ValueSpan));
            case JsonTokenType.True:
                return JsonData.True;
            case JsonTokenType.False:
                return JsonData.False;
            default:
                return JsonData.Null;
        }
    }
}
