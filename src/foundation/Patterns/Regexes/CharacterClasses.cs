using System.Globalization;
using System.Text;

namespace Milena.Patterns;

/// <summary>Writes characters and named classes in the syntax of .NET's regular expressions.</summary>
internal static class CharacterClasses
{
    /// <summary>Each class as a list of ranges: pairs of a first and a last character.</summary>
    private static readonly Dictionary<string, string> Classes = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Horizontal"] = "\t\t  \u00A0\u00A0\u1680\u1680\u180E\u180E\u2000\u200A\u202F\u202F\u205F\u205F\u3000\u3000",
        ["Vertical"] = "\n\r\u0085\u0085\u2028\u2029",
        ["Re2Space"] = "\t\n\f\r  ",
        ["JavaScriptSpace"] = "\t\r  \u00A0\u00A0\u1680\u1680\u2000\u200A\u2028\u2029\u202F\u202F\u205F\u205F\u3000\u3000\uFEFF\uFEFF",
        ["Word"] = "09AZ__az",
        ["Lower"] = "az",
        ["Upper"] = "AZ",
        ["ASCII"] = "\0\u007F",
        ["Alpha"] = "AZaz",
        ["Digit"] = "09",
        ["Alnum"] = "09AZaz",
        ["Punct"] = "!/:@[`{~",
        ["Graph"] = "!~",
        ["Print"] = " ~",
        ["Blank"] = "\t\t  ",
        ["Cntrl"] = "\0\u001F\u007F\u007F",
        ["XDigit"] = "09AFaf",
        ["Space"] = "\t\r  ",
        ["IsLatin"] = "AZaz\u00AA\u00AA\u00BA\u00BA\u00C0\u00D6\u00D8\u00F6\u00F8\u02B8\u1E00\u1EFF",
        ["IsGreek"] = "\u0370\u03FF\u1F00\u1FFF",
        ["IsCyrillic"] = "\u0400\u052F",
        ["IsHan"] = "\u2E80\u2FD5\u3005\u3005\u3007\u3007\u3021\u3029\u3400\u4DBF\u4E00\u9FFF\uF900\uFAFF",
    };

    /// <summary>Java's names for categories of Unicode.</summary>
    private static readonly Dictionary<string, string> Categories = new()
    {
        ["IsAlphabetic"] = "L",
        ["IsLetter"] = "L",
        ["IsLowercase"] = "Ll",
        ["IsUppercase"] = "Lu",
        ["IsDigit"] = "Nd",
        ["IsPunctuation"] = "P",
        ["javaLetter"] = "L",
        ["javaAlphabetic"] = "L",
        ["javaLowerCase"] = "Ll",
        ["javaUpperCase"] = "Lu",
        ["javaDigit"] = "Nd",
    };

    /// <returns>
    /// The members of a class such as <c>Alpha</c>, <c>Greek</c> or <c>Lu</c>, for use between brackets.
    /// </returns>
    public static string FormatNamedClass(string name, bool isNegated)
    {
        var escapeLetter = isNegated ? 'P' : 'p';
        if (Categories.TryGetValue(name, out var category))
        {
            return $@"\{escapeLetter}{{{category}}}";
        }

        if (Classes.TryGetValue(name, out var ranges) || Classes.TryGetValue($"Is{name}", out ranges))
        {
            var members = isNegated ? ComplementRanges(ranges) : ranges;
            return string.Concat(
                members.Chunk(2).Select(range => $"{EscapeCharacter(range[0])}-{EscapeCharacter(range[1])}"));
        }

        // Java allows "Is" before a category, as in IsL and IsLu.
        var isPrefixedCategory = name is ['I', 's', _] or ['I', 's', _, _];
        category = isPrefixedCategory ? name[2..] : name;
        return $@"\{escapeLetter}{{{category}}}";
    }

    /// <summary>Escapes a character so that it matches literally, both inside and outside a character class.</summary>
    public static string EscapeCharacter(int character) => character switch
    {
        > char.MaxValue => FormatSupplementaryRange(character, character),
        _ when char.IsAsciiLetterOrDigit((char)character) => ((char)character).ToString(),
        _ => string.Create(CultureInfo.InvariantCulture, $@"\u{character:X4}"),
    };

    /// <summary>
    /// A group that matches a range of characters above U+FFFF. Each is a surrogate pair, which a class of .NET cannot
    /// hold.
    /// </summary>
    public static string FormatSupplementaryRange(int first, int last)
    {
        var from = char.ConvertFromUtf32(first);
        var to = char.ConvertFromUtf32(last);
        if (from[0] == to[0])
        {
            return $"(?:{from[0]}[{from[1]}-{to[1]}])";
        }

        // One alternative each for the first high surrogate, the last one, and those between.
        var head = $@"{from[0]}[{from[1]}-\uDFFF]";
        var tail = $@"{to[0]}[\uDC00-{to[1]}]";
        var middle = $@"[{from[0]}-{to[0]}-[{from[0]}{to[0]}]][\uDC00-\uDFFF]";
        return $"(?:{head}|{tail}|{middle})";
    }

    /// <summary>The complement of the ranges.</summary>
    private static string ComplementRanges(string ranges)
    {
        var complement = new StringBuilder();
        var next = 0;
        foreach (var range in ranges.Chunk(2))
        {
            if (range[0] > next)
            {
                complement.Append((char)next).Append((char)(range[0] - 1));
            }

            next = range[1] + 1;
        }

        return complement.Append((char)next).Append(char.MaxValue).ToString();
    }
}
