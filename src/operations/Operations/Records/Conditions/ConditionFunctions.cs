using System.Numerics;
using System.Text.Json;

namespace Milena.Operations.Records.Conditions;

/// <summary>The functions available in record conditions, named as in ksqlDB and other databases.</summary>
internal static class ConditionFunctions
{
    /// <summary>Each function's names, its least and greatest number of arguments, and its implementation.</summary>
    private static readonly (string[] Names, int Fewest, int Max, Func<IReadOnlyList<ConditionValue?>, ConditionValue?> Function)[] Definitions =
    [
        (["LOWER", "LCASE"], 1, 1, values => MapText(values, text => text.ToLowerInvariant())),
        (["UPPER", "UCASE"], 1, 1, values => MapText(values, text => text.ToUpperInvariant())),
        (["TRIM"], 1, 1, values => MapText(values, text => text.Trim())),
        (["LENGTH", "LEN"], 1, 1, GetTextLength),
        (["SUBSTRING", "SUBSTR"], 2, 3, Substring),
        (["CONCAT"], 1, int.MaxValue, values => ConditionValue.Of(string.Concat(values.Select(value => value?.Text)))),
        (["COALESCE", "IFNULL"], 1, int.MaxValue, values => values.FirstOrDefault(value => value is not null)),
        (["ABS"], 1, 1, values => MapNumber(values, number => number.Abs())),
        (["FLOOR"], 1, 1, values => MapNumber(values, number => number.Floor())),
        (["CEIL", "CEILING"], 1, 1, values => MapNumber(values, number => number.Ceiling())),
        (["ROUND"], 1, 1, values => MapNumber(values, number => number.Round())),
        (["ARRAY_LENGTH"], 1, 1, GetArrayLength),
        (["ARRAY_CONTAINS"], 2, 2, ArrayContains),
        (["NOW", "UNIX_TIMESTAMP"], 0, 0, _ => ConditionValue.Of(DateTimeOffset.UtcNow)),
    ];

    /// <exception cref="FormatException">The function is unknown, or the argument count is wrong.</exception>
    public static Expression Call(string name, IReadOnlyList<Expression> arguments)
    {
        var found = Definitions.FirstOrDefault(entry => entry.Names.Contains(name, StringComparer.OrdinalIgnoreCase));
        if (found.Function is null)
        {
            throw new FormatException(
                $"Conditions have no function {name}. They have {string.Join(", ", Definitions.Select(entry => entry.Names[0]))}.");
        }

        if (arguments.Count < found.Fewest || arguments.Count > found.Max)
        {
            var arity = DescribeArity(found.Fewest, found.Max);
            var plural = found.Max == 1 ? "" : "s";
            throw new FormatException(
                $"{name.ToUpperInvariant()} has {arity} argument{plural}, and not {arguments.Count}.");
        }

        return new Call(found.Function, arguments);
    }

    private static string DescribeArity(int min, int max)
    {
        if (min == max)
        {
            return $"{min}";
        }

        return max == int.MaxValue ? $"{min} or more" : $"{min} or {max}";
    }

    private static ConditionValue? GetTextLength(IReadOnlyList<ConditionValue?> values) =>
        values[0] is { } value ? ConditionValue.Of(value.Text.Length) : null;

    private static ConditionValue? GetArrayLength(IReadOnlyList<ConditionValue?> values) =>
        ParseArray(values[0]) is { } items ? ConditionValue.Of(items.Count) : null;

    private static ConditionValue? ArrayContains(IReadOnlyList<ConditionValue?> values)
    {
        if (ParseArray(values[0]) is not { } items || values[1] is not { } wanted)
        {
            return null;
        }

        return ConditionValue.Of(items.Exists(item => item?.CompareTo(wanted) == 0));
    }

    private static ConditionValue? MapText(IReadOnlyList<ConditionValue?> values, Func<string, string> change) =>
        values[0] is { } value ? ConditionValue.Of(change(value.Text)) : null;

    private static ConditionValue? MapNumber(
        IReadOnlyList<ConditionValue?> values, Func<ExactNumber, ExactNumber> change) =>
        values[0]?.AsNumber() is { } number ? ConditionValue.Of(change(number)) : null;

    /// <summary>SQL's SUBSTRING. The position is 1-based, and a negative position counts from the end.</summary>
    private static ConditionValue? Substring(IReadOnlyList<ConditionValue?> values)
    {
        if (values[0]?.Text is not { } text || values[1]?.AsNumber()?.Floor().Unscaled is not { } first)
        {
            return null;
        }

        var index = first < 0 ? text.Length + first : first - 1;
        var start = (int)BigInteger.Clamp(index, 0, text.Length);
        var length = values.Count < 3 ? text.Length : values[2]?.AsNumber()?.Floor().Unscaled;
        if (length is null)
        {
            return null;
        }

        return ConditionValue.Of(text.Substring(start, (int)BigInteger.Clamp(length.Value, 0, text.Length - start)));
    }

    /// <returns>Null if the value is not a JSON array.</returns>
    private static List<ConditionValue?>? ParseArray(ConditionValue? value)
    {
        if (value?.Text is not ['[', ..] text)
        {
            return null;
        }

        try
        {
            using var array = JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = 1000 });
            return [.. array.RootElement.EnumerateArray().Select(item => item.ValueKind switch
            {
                JsonValueKind.Null => null,
                JsonValueKind.String => ConditionValue.Of(item.GetString()!),
                _ => new ConditionValue(item.GetRawText(), IsNumber: item.ValueKind == JsonValueKind.Number),
            })];
        }
        catch (JsonException)
        {
            // The string only begins like an array.
            return null;
        }
    }
}
