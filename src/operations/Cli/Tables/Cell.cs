using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Cli.Tables;

/// <summary>A size in bytes. It is written as <c>1.5 MiB</c> in text output and as a number in JSON.</summary>
internal readonly record struct ByteCount(long Value)
{
    private static readonly string[] Units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    public override string ToString()
    {
        var amount = (double)Value;
        var unit = 0;
        while (Math.Abs(amount) >= 1024 && unit < Units.Length - 1)
        {
            amount /= 1024;
            unit++;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{amount:0.#} {Units[unit]}");
    }
}

/// <summary>Formats the value of a table cell as text or as JSON.</summary>
internal static class Cell
{
    /// <summary>The placeholder for a null or empty value.</summary>
    private const string EmptyPlaceholder = "-";

    public static bool IsNumber(object? value) => value is int or long or short or double or ByteCount;

    public static string FormatText(object? value) => value switch
    {
        null or "" => EmptyPlaceholder,
        string text => SafeText.Line(text),
        true => "yes",
        false => "no",
        DateTimeOffset time => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture),
        double number => number.ToString("0.##", CultureInfo.InvariantCulture),
        IFormattable number when IsNumber(number) => number.ToString(null, CultureInfo.InvariantCulture),
        IEnumerable values => FormatList(values),
        _ => SafeText.Line(value.ToString() ?? ""),
    };

    public static void Write(Utf8JsonWriter json, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNullValue();
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case short or int or long:
                json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case double number:
                json.WriteNumberValue(number);
                break;
            case ByteCount bytes:
                json.WriteNumberValue(bytes.Value);
                break;
            case DateTimeOffset time:
                json.WriteStringValue(time.ToUniversalTime());
                break;
            case ITable table:
                table.Write(json);
                break;
            case IEnumerable values:
                json.WriteStartArray();
                foreach (var item in values)
                {
                    Write(json, item);
                }

                json.WriteEndArray();
                break;
            default:
                json.WriteStringValue(value.ToString());
                break;
        }
    }

    /// <summary>Converts a column name to a JSON property name: <c>in sync</c> becomes <c>inSync</c>.</summary>
    public static string ToPropertyName(string name)
    {
        var property = new StringBuilder(name.Length);
        for (var i = 0; i < name.Length; i++)
        {
            if (name[i] != ' ')
            {
                var followsSpace = i > 0 && name[i - 1] == ' ';
                property.Append(followsSpace ? char.ToUpperInvariant(name[i]) : name[i]);
            }
        }

        return property.ToString();
    }

    private static string FormatList(IEnumerable values)
    {
        var list = string.Join(',', values.Cast<object?>().Select(FormatText));
        return list.Length > 0 ? list : EmptyPlaceholder;
    }
}
