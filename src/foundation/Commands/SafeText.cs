using System.Buffers;
using System.Globalization;
using System.Text;

namespace Milena.Commands;

/// <summary>Escapes the characters in user data that a terminal would interpret instead of display.</summary>
public static class SafeText
{
    /// <summary>Control characters, and those that change the direction of what follows.</summary>
    private static readonly SearchValues<char> UnsafeCharacters = SearchValues.Create(
        [
            .. Enumerable.Range(0, 0xA0).Select(code => (char)code).Where(char.IsControl),
            '\u061C',
            '\u200E',
            '\u200F',
            .. "\u2028\u2029\u202A\u202B\u202C\u202D\u202E\u2066\u2067\u2068\u2069"
        ]);

    /// <summary>Escapes text for display on one line. Control characters become JSON-style escapes.</summary>
    public static string Line(string text) => Escape(text, allowed: "");

    /// <summary>Escapes text like <see cref="Line"/>, but preserves line breaks and tabs.</summary>
    public static string Lines(string text) => Escape(text.ReplaceLineEndings("\n"), allowed: "\n\t");

    private static string Escape(string text, string allowed)
    {
        if (!text.AsSpan().ContainsAny(UnsafeCharacters))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length + 16);
        foreach (var character in text)
        {
            if (!UnsafeCharacters.Contains(character) || allowed.Contains(character))
            {
                escaped.Append(character);
                continue;
            }

            _ = character switch
            {
                '\n' => escaped.Append("\\n"),
                '\r' => escaped.Append("\\r"),
                '\t' => escaped.Append("\\t"),
                _ => escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}"),
            };
        }

        return escaped.ToString();
    }
}
