using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Values as strings without a schema, as Kafka's workers write them: <c>12</c>, <c>2026-01-31</c>, <c>["a",1.5]</c>,
/// <c>{"a":true}</c>.
/// </summary>
internal static class ValueText
{
    /// <exception cref="DataException">The value's type is not part of Connect's data model.</exception>
    public static string Write(object? value)
    {
        var text = new StringBuilder();
        AppendValue(text, value, isNested: false);
        return text.ToString();
    }

    /// <summary>Infers the type of a string. A string that matches no other type stays a string.</summary>
    public static SchemaAndValue Read(string text) => ValueTextReader.Read(text);

    private static void AppendValue(StringBuilder text, object? value, bool isNested)
    {
        switch (value)
        {
            case string or byte[] when isNested:
                var escaped = JavaText.Of(value)
                    .Replace("\\", "\\\\", StringComparison.Ordinal)
                    .Replace("\"", "\\\"", StringComparison.Ordinal);
                text.Append('"').Append(escaped).Append('"');
                break;
            case string or byte[]:
            case null or bool or sbyte or short or int or long or float or double or BigDecimal or DateOnly or TimeOnly
                or DateTime:
                text.Append(JavaText.Of(value));
                break;
            case Struct fields:
                AppendItems(
                    text,
                    '{',
                    fields.Schema.Fields.Select((field, index) => ((object?)field.Name, fields[index])),
                    '}',
                    hasKeys: true);
                break;
            case IReadOnlyDictionary<object, object?> map:
                AppendItems(text, '{', map.Select(pair => ((object?)pair.Key, pair.Value)), '}', hasKeys: true);
                break;
            case IReadOnlyList<object?> list:
                AppendItems(text, '[', list.Select(item => ((object?)null, item)), ']', hasKeys: false);
                break;
            default:
                throw new DataException($"A {value.GetType().Name} cannot be written as text.");
        }
    }

    private static void AppendItems(
        StringBuilder text, char begin, IEnumerable<(object? Key, object? Value)> items, char end, bool hasKeys)
    {
        text.Append(begin);
        var isFirst = true;
        foreach (var (key, value) in items)
        {
            if (!isFirst)
            {
                text.Append(',');
            }

            isFirst = false;
            if (hasKeys)
            {
                AppendValue(text, key, isNested: true);
                text.Append(':');
            }

            AppendValue(text, value, isNested: true);
        }

        text.Append(end);
    }
}
