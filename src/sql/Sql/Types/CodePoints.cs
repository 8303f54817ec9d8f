namespace Milena.Sql.Types;

/// <summary>
/// Counts and slices strings by Unicode code points, so that a surrogate pair counts as one character.
/// </summary>
internal static class CodePoints
{
    public static int Count(ReadOnlySpan<char> text)
    {
        var count = text.Length;
        for (var index = text.IndexOfAnyInRange('\uDC00', '\uDFFF'); index >= 0 && index < text.Length; index++)
        {
            if (char.IsLowSurrogate(text[index]))
            {
                count--;
            }
        }

        return count;
    }

    /// <summary>Returns the code points in the range [from, to), clamped to the bounds of the text.</summary>
    public static string Substring(string text, long from, long to) =>
        to > from ? text[ToUtf16Index(text, from)..ToUtf16Index(text, to)] : "";

    /// <summary>
    /// Converts a zero-based index of code points to a UTF-16 index, which is at most the string's length.
    /// </summary>
    public static int ToUtf16Index(string text, long characters)
    {
        var index = (int)Math.Clamp(characters, 0, text.Length);
        if (!text.AsSpan(0, index).ContainsAnyInRange('\uD800', '\uDFFF'))
        {
            return index;
        }

        for (index = 0; index < text.Length && characters > 0; characters--)
        {
            index += char.IsSurrogatePair(text, index) ? 2 : 1;
        }

        return index;
    }
}
