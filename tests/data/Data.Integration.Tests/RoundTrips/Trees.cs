using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Data.Integration.Tests.RoundTrips;

/// <summary>Writes, reads and compares trees of lists, dictionaries and leaves.</summary>
internal static partial class Trees
{
    /// <summary>
    /// Formats a tree as JSON with ASCII escapes, which preserves unpaired surrogates. Values that JSON has no type for
    /// get a readable form for failure messages.
    /// </summary>
    public static string Json(object? tree) => tree switch
    {
        null => "null",
        bool flag => flag ? "true" : "false",
        string text => $"\"{Special().Replace(text, match => $"\\u{(int)match.Value[0]:x4}")}\"",
        byte[] bytes => $"0x{Convert.ToHexString(bytes)}",
        Dictionary<string, object?> members =>
            $"{{{string.Join(',', members.Select(member => $"{Json(member.Key)}:{Json(member.Value)}"))}}}",
        IEnumerable items => $"[{string.Join(',', items.Cast<object?>().Select(Json))}]",
        DateTime or DateOnly or TimeOnly => ((IFormattable)tree).ToString("O", CultureInfo.InvariantCulture),
        Avro.AvroDecimal number => $"{new BigDecimal(number.UnscaledValue, number.Scale)}",
        // Java reads -0 as the whole number 0.
        0d or 0f => $"{Convert.ToString(tree, CultureInfo.InvariantCulture)}.0",
        _ => string.Create(CultureInfo.InvariantCulture, $"{tree}"),
    };

    public static object? Parse(string json) => Parse(Encoding.UTF8.GetBytes(json));

    public static object? Parse(byte[] json)
    {
        using var document = JsonDocument.Parse(json);
        return ToTree(document.RootElement);
    }

    /// <summary>The member at the end of a path; null if there is none.</summary>
    public static object? At(this object? tree, params string[] path) =>
        path.Aggregate(tree, (item, name) => (item as Dictionary<string, object?>)?.GetValueOrDefault(name));

    /// <param name="wanted">A value of the shape, with leaves in the reader's notation.</param>
    /// <param name="got">
    /// The value that was read. Depending on the writer's schema, unions may be wrapped in their branch name, and maps
    /// may be lists of entries.
    /// </param>
    public static bool AreSame(Shape shape, object? wanted, object? got)
    {
        if (wanted is null || got is null)
        {
            return wanted is null && got is null;
        }

        if (got is Dictionary<string, object?> branches
            && (shape.Kind == Kind.Union || (branches.Count == 1 && Branch().IsMatch(branches.Keys.First()))))
        {
            return branches.Values.OfType<object>().ToList() is [var only] && AreSame(shape, wanted, only);
        }

        return (shape.Kind, wanted, got) switch
        {
            (Kind.Optional, _, _) => AreSame(shape.Inner!, wanted, got),
            (Kind.Array, List<object?> one, List<object?> other) =>
                one.Count == other.Count && one.Zip(other).All(pair => AreSame(shape.Inner!, pair.First, pair.Second)),
            (Kind.Map, _, List<object?> entries) => AreSame(
                shape,
                wanted,
                entries.ToDictionary(
                    entry => (string)(entry.At("key", "string") ?? entry.At("key"))!, entry => entry.At("value"))),
            (Kind.Map, Dictionary<string, object?> one, Dictionary<string, object?> other)
                when !one.Keys.ToHashSet().SetEquals(other.Keys) => false,
            (_, Dictionary<string, object?> one, Dictionary<string, object?>) =>
                one.All(
                    member =>
                        AreSame(
                            shape.Inner is null ? shape : shape.GetMemberShape(member.Key),
                            member.Value,
                            got.At(member.Key))),
            // UTF-8 has no unpaired surrogates. Java writes a question mark for one, and .NET the replacement
            // character.
            (_, Samples.UnpairedSurrogateText, _) => got is Samples.UnpairedSurrogateText or "cut ?" or "cut \ufffd",
            (_, float, Number number) => Json(wanted) == Json(float.Parse(number.Text, CultureInfo.InvariantCulture)),
            (_, double, Number number) => Json(wanted) == Json(double.Parse(number.Text, CultureInfo.InvariantCulture)),
            (_, BigDecimal expected, Number number) => AreNumericallyEqual(expected, BigDecimal.Parse(number.Text)),
            (_, decimal one, decimal other) => one == other,
            _ => Json(wanted) == Json(got),
        };
    }

    private static bool AreNumericallyEqual(BigDecimal left, BigDecimal right)
    {
        var scale = Math.Max(left.Scale, right.Scale);
        return left.WithScale(scale) == right.WithScale(scale);
    }

    private static object? ToTree(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object =>
            json.EnumerateObject().ToDictionary(property => property.Name, property => ToTree(property.Value)),
        JsonValueKind.Array => json.EnumerateArray().Select(ToTree).ToList(),
        // GetString would throw for an unpaired surrogate.
        JsonValueKind.String => Regex.Unescape(json.GetRawText()[1..^1]),
        JsonValueKind.Number => new Number(json.GetRawText()),
        JsonValueKind.Null => null,
        _ => json.GetBoolean(),
    };

    // Characters to escape: everything but printable ASCII, plus the quote and the backslash.
    [GeneratedRegex("""[^ -~]|["\\]""")]
    private static partial Regex Special();

    // The type names that can label a union branch.
    [GeneratedRegex(@"^(boolean|int|long|float|double|string|bytes|array|map|Level\d|io\.confluent\..*)$")]
    private static partial Regex Branch();

    /// <summary>A JSON number, kept as text so that no digits are lost.</summary>
    public sealed record Number(string Text)
    {
        public override string ToString() => Text;
    }
}
