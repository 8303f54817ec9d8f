using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Postgres;

/// <summary>Converts a value of the hstore extension to JSON: <c>"a"=>"1", "b"=>NULL</c> becomes <c>{"a":"1","b":null}</c>.</summary>
internal static partial class HstoreText
{
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static string ToJson(string text) =>
        JsonSerializer.Serialize(
            Pair().Matches(text)
                .ToDictionary(pair => Unescape(pair.Groups[1].Value), pair => pair.Groups[2].Success ? Unescape(pair.Groups[2].Value) : null),
            Plain);

    private static string Unescape(string text) => Escape().Replace(text, "$1");

    [GeneratedRegex("""
        "((?:[^"\\]|\\.)*)"=>(?:NULL|"((?:[^"\\]|\\.)*)")
        """, RegexOptions.Singleline)]
    private static partial Regex Pair();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
