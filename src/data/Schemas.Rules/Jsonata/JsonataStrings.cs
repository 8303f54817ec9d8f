using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>The string functions of JSONata. Positions count Unicode code points.</summary>
internal static partial class JsonataStrings
{
    private const int MaxPadding = 1_000_000;

    /// <summary>The characters that JavaScript does not encode in a part of a URL, beside letters and digits.</summary>
    private const string Unreserved = "-_.!~*'()";

    /// <summary>The characters that separate the parts of a URL.</summary>
    private const string Reserved = ";/?:@&=+$,#";

    private static readonly object Nothing = JsonataValues.Nothing;
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The functions by name. For the notation of signatures, see <see cref="JsonataSignature"/>.</summary>
    public static Dictionary<string, JsonataBuiltIn> Functions { get; } = new()
    {
        ["string"] = new("x-b?", static a => JsonataText.Of(a[0], a[1] is true)),
        ["length"] = DefineFunction(static text => CelStrings.CountCodePoints(text)),
        ["uppercase"] = DefineFunction(static text => text.ToUpperInvariant()),
        ["lowercase"] = DefineFunction(static text => text.ToLowerInvariant()),
        ["trim"] = DefineFunction(
            static text =>
                string.Join(' ', text.Split([' ', '\t', '\n', '\r'], StringSplitOptions.RemoveEmptyEntries))),
        ["base64encode"] = DefineFunction(static text => Convert.ToBase64String(Encoding.UTF8.GetBytes(text))),
        ["base64decode"] = DefineFunction(static text => Encoding.UTF8.GetString(Convert.FromBase64String(text))),
        ["encodeUrl"] = DefineFunction(static text => EncodeUrl(text, Unreserved + Reserved)),
        ["encodeUrlComponent"] = DefineFunction(static text => EncodeUrl(text, Unreserved)),
        ["decodeUrl"] = DefineFunction(static text => DecodeUrl(text, Reserved)),
        ["decodeUrlComponent"] = DefineFunction(static text => DecodeUrl(text, "")),
        ["substring"] = DefineFunction(
            "nn?",
            static (text, a) => GetSubstring(text, JsonataValues.NumberOf(a[1]) ?? 0, JsonataValues.NumberOf(a[2]))),
        ["substringBefore"] = DefineFunction("s", static (text, a) => SubstringBefore(text, a[1])),
        ["substringAfter"] = DefineFunction("s", static (text, a) => SubstringAfter(text, a[1])),
        ["pad"] = DefineFunction(
            "ns?", static (text, a) => PadWithinLimit(text, JsonataValues.NumberOf(a[1]) ?? 0, a[2] as string)),
        ["contains"] = DefineFunction("(sf)", static (text, a) => ContainsMatch(text, a[1])),
        ["split"] = DefineFunction("(sf)n?", static (text, a) => JsonataList.Array(
            (a[1] is "" ? text.EnumerateRunes().Select(rune => rune.ToString())
                : JsonataPatterns.Split(text, a[1])).Take(JsonataPatterns.ParseLimit(a[2])))),
        ["join"] = new("a<s>s?", static a => CelStrings.Join(a[1] as string ?? "", JsonataValues.ListOf(a[0]))),
        ["match"] = DefineFunction("fn?", static (text, a) =>
            JsonataList.Sequence(
                JsonataPatterns.Find(text, a[1], a[2])
                    .Select(match => match.Describe(withIndex: true, withRange: false)))),
        ["replace"] = DefineFunction("(sf)(sf)n?", static (text, a) => JsonataPatterns.Replace(text, a[1], a[2], a[3])),
    };

    private static JsonataBuiltIn DefineFunction(Func<string, object> apply) => new("s-", a => apply((string)a[0]!));

    /// <param name="remainingSignature">The signature of the parameters after the string.</param>
    private static JsonataBuiltIn DefineFunction(
        string remainingSignature, Func<string, IReadOnlyList<object?>, object?> apply) =>
        new($"s-{remainingSignature}", a => apply((string)a[0]!, a));

    private static int IndexOf(string text, object? part) =>
        part is string known ? text.IndexOf(known, StringComparison.Ordinal) : -1;

    private static string SubstringBefore(string text, object? separator)
    {
        var index = IndexOf(text, separator);
        return index < 0 ? text : text[..index];
    }

    private static string SubstringAfter(string text, object? separator)
    {
        var index = IndexOf(text, separator);
        return index < 0 ? text : text[(index + ((string)separator!).Length)..];
    }

    private static object ContainsMatch(string text, object? matcher)
    {
        if (matcher is JsonataFunction)
        {
            return JsonataPatterns.Find(text, matcher, Nothing).Any();
        }

        return matcher == Nothing ? Nothing : IndexOf(text, matcher) >= 0;
    }

    private static string? PadWithinLimit(string text, double width, string? filler)
    {
        var characters = string.IsNullOrEmpty(filler) ? " " : filler;
        return Math.Abs(width) <= MaxPadding ? Pad(text, (int)width, characters) : null;
    }

    private static string EncodeUrl(string text, string unescaped) => string.Concat(Utf8.GetBytes(text).Select(value =>
        char.IsAsciiLetterOrDigit((char)value) || unescaped.Contains((char)value, StringComparison.Ordinal)
            ? ((char)value).ToString()
            : string.Create(CultureInfo.InvariantCulture, $"%{value:X2}")));

    /// <param name="leftEncoded">The characters that stay encoded.</param>
    private static string DecodeUrl(string text, string leftEncoded) => Escapes().Replace(text, escapes =>
    {
        if (escapes.Length <= 1)
        {
            throw new FormatException("A % lacks its two hexadecimal digits.");
        }

        var bytes = Convert.FromHexString(escapes.Value.Replace("%", "", StringComparison.Ordinal));
        return leftEncoded.Contains((char)bytes[0], StringComparison.Ordinal) ? escapes.Value : Utf8.GetString(bytes);
    });

    /// <param name="from">The start position. A negative one counts from the end.</param>
    private static string GetSubstring(string text, double from, double? length)
    {
        var characters = text.EnumerateRunes().ToList();
        var start = (int)Math.Clamp(from < 0 ? characters.Count + from : from, 0, characters.Count);
        return string.Concat(characters.Skip(start).Take((int)Math.Clamp(length ?? int.MaxValue, 0, int.MaxValue)));
    }

    private static string Pad(string text, int width, string filler)
    {
        RuleBudget.Spend(Math.Abs((long)width));
        var missing = Math.Abs(width) - (int)CelStrings.CountCodePoints(text);
        var characters = filler.EnumerateRunes().ToList();
        var padding = string.Concat(
            Enumerable.Range(0, Math.Max(0, missing)).Select(i => characters[i % characters.Count]));
        return width < 0 ? padding + text : text + padding;
    }

    /// <summary>One encoded ASCII character, a run of other encoded bytes, or a % that encodes nothing.</summary>
    [GeneratedRegex("%[0-7][0-9a-fA-F]|(?:%[89a-fA-F][0-9a-fA-F])+|%")]
    private static partial Regex Escapes();
}
