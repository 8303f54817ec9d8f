using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Converts a value of the hstore extension to JSON: <c>"a"=>"1", "b"=>NULL</c> becomes <c>{"a":"1","b":null}</c>.
/// </summary>
internal static partial class HstoreText
{
    private static readonly JsonSerializerOptions RelaxedEscaping = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string ToJson(string text)
    {
        var entries = new Dictionary<string, string?>();
        foreach (Match pair in Pair().Matches(text))
        {
            var key = Unescape(pair.Groups[1].Value);
            var value = pair.Groups[2].Success ? Unescape(pair.Groups[2].Value) : null;
            entries.Add(key, value);
        }

        return JsonSerializer.Serialize(entries, RelaxedEscaping);
    }

    private static string Unescape(string text) => Escape().Replace(text, "$1");

    /// <summary>Matches one entry. Group 1 is the key; group 2 is the value, and does not match for NULL.</summary>
    [GeneratedRegex("""
        "((?:[^"\\]|\\.)*)"=>(?:NULL|"((?:[^"\\]|\\.)*)")
        """, RegexOptions.Singleline)]
    private static partial Regex Pair();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
