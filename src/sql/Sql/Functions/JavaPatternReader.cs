using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Functions;

/// <summary>Translates a Java regular expression to .NET's syntax. All groups get explicit numbers, because .NET numbers named groups last.</summary>
/// <remarks>
/// Most of the syntax is the same, and is copied unchanged. These are translated: Java's ASCII classes (<c>\w</c>, <c>\p{Alpha}</c>), nested classes
/// and intersections (<c>[a-z&amp;&amp;[^bc]]</c>), possessive quantifiers (<c>a*+</c>), and quoted text (<c>\Q...\E</c>).
/// </remarks>
internal sealed class JavaPatternReader
{
    /// <summary>Nested classes use stack space.</summary>
    private const int MaxDepth = 100;

    /// <summary>Each class as a list of ranges: pairs of a first and a last character.</summary>
    private static readonly Dictionary<string, string> Classes = new()
    {
        ["d"] = "09",
        ["w"] = "09AZ__az",
        ["s"] = "\t\r  ",
        ["h"] = "\t\t  \u00A0\u00A0\u1680\u1680\u180E\u180E\u2000\u200A\u202F\u202F\u205F\u205F\u3000\u3000",
        ["v"] = "\n\r\u0085\u0085\u2028\u2029",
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

    private readonly string _pattern;
    private readonly StringBuilder _result = new();
    private readonly Stack<int> _starts = new();
    private readonly List<string> _names = [""];
    private int _at;
    private int _depth;

    private JavaPatternReader(string pattern) => _pattern = pattern;

    /// <returns>The .NET pattern, and the names of its groups by number. Unnamed groups have an empty name.</returns>
    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public static (string Pattern, IReadOnlyList<string> Groups) Read(string pattern)
    {
        var reader = new JavaPatternReader(pattern);
        return (reader.Translate(), reader._names);
    }

    private static string Ranges(string ranges) => string.Concat(ranges.Chunk(2).Select(range => $"{Escaped(range[0])}-{Escaped(range[1])}"));

    private static string Escaped(char character) => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)character:X4}");

    /// <summary>The complement of the ranges.</summary>
    private static string Others(string ranges)
    {
        var (others, next) = (new StringBuilder(), 0);
        foreach (var range in ranges.Chunk(2))
        {
            if (range[0] > next)
            {
                others.Append((char)next).Append((char)(range[0] - 1));
            }

            next = range[1] + 1;
        }

        return others.Append((char)next).Append(char.MaxValue).ToString();
    }

    private string Translate()
    {
        var atom = 0;
        while (_at < _pattern.Length)
        {
            var start = _result.Length;
            switch (_pattern[_at])
            {
                case '\\' when IsNext("\\Q"):
                    foreach (var character in Quoted())
                    {
                        atom = _result.Length;
                        _result.Append(Regex.Escape(character.ToString()));
                    }

                    break;
                case '\\':
                    _result.Append(Escape(isInClass: false));
                    atom = start;
                    break;
                case '[':
                    _result.Append(Class());
                    atom = start;
                    break;
                case '(':
                    _starts.Push(start);
                    _result.Append(Group());
                    break;
                case ')':
                    _result.Append(_pattern[_at++]);
                    atom = _starts.Count > 0 ? _starts.Pop() : start;
                    break;
                case '*' or '+' or '?' or '{':
                    Quantify(atom);
                    break;
                default:
                    _result.Append(_pattern[_at++]);
                    atom = start;
                    break;
            }
        }

        return _result.ToString();
    }

    private bool IsNext(string text) => string.CompareOrdinal(_pattern, _at, text, 0, text.Length) == 0;

    private string Quoted()
    {
        var end = _pattern.IndexOf("\\E", _at, StringComparison.Ordinal);
        var quoted = end < 0 ? _pattern[(_at + 2)..] : _pattern[(_at + 2)..end];
        _at = end < 0 ? _pattern.Length : end + 2;
        return quoted;
    }

    /// <summary>
    /// Translates the start of a group. It drops the flags u, U and d, which .NET lacks because it always behaves as if they were set.
    /// </summary>
    private string Group()
    {
        _at++;
        if (!IsNext("?") || (IsNext("?<") && !IsNext("?<=") && !IsNext("?<!")))
        {
            var name = IsNext("?") ? Until('>')[2..] : "";
            _names.Add(
                name.Length > 0 && _names.Contains(name) ? throw new FormatException($"The pattern {_pattern} has the group {name} twice.") : name);
            return $"(?<{_names.Count - 1}>";
        }

        var end = _at + 1;
        while (end < _pattern.Length && (char.IsAsciiLetter(_pattern[end]) || _pattern[end] == '-'))
        {
            end++;
        }

        var flags = _pattern[(_at + 1)..end];
        _at = end;
        return $"(?{string.Concat(flags.Where(flag => flag is not ('u' or 'U' or 'd')))}";
    }

    /// <param name="atom">The position in the result where the repeated element starts.</param>
    private void Quantify(int atom)
    {
        if (_pattern[_at] != '{')
        {
            _result.Append(_pattern[_at++]);
        }
        else if (Braces() is var count && count.Length > 0 && char.IsAsciiDigit(count[0])
            && count.All(character => char.IsAsciiDigit(character) || character == ','))
        {
            _result.Append('{').Append(count).Append('}');
        }
        else
        {
            throw new FormatException($"The pattern {_pattern} has braces without a number.");
        }

        if (IsNext("+"))
        {
            _at++;
            _result.Insert(atom, "(?>").Append(')');
        }
        else if (IsNext("?"))
        {
            _at++;
            _result.Append('?');
        }
    }

    private string Escape(bool isInClass)
    {
        if (_at + 1 >= _pattern.Length)
        {
            throw new FormatException($"The pattern {_pattern} ends with a backslash.");
        }

        var letter = _pattern[_at + 1];
        _at += 2;
        switch (letter)
        {
            case 'd' or 'w' or 's' or 'h' or 'v':
                return Known(letter.ToString(), isNegated: false, isInClass)!;
            case 'D' or 'W' or 'S' or 'H' or 'V':
                return Known(char.ToLowerInvariant(letter).ToString(), isNegated: true, isInClass)!;
            case 'R' when !isInClass:
                return @"(?:\r\n|[\n-\r\u0085\u2028\u2029])";
            case 'E':
                return "";
            case 'k' when !isInClass && IsNext("<"):
                return _names.IndexOf(Until('>')[1..]) is > 0 and var named
                    ? $@"\k<{named}>"
                    : throw new FormatException($"The pattern {_pattern} refers to a group that is not there.");
            case >= '1' and <= '9' when !isInClass:
                return $@"\k<{letter}>";
            case 'x' when IsNext("{"):
                return string.Concat(
                    char.ConvertFromUtf32(int.Parse(Braces(), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)).Select(Escaped));
            case 'p' or 'P':
                var name = IsNext("{") ? Braces() : _at < _pattern.Length ? _pattern[_at++].ToString() : "";
                return Known(name, letter == 'P', isInClass)
                    ?? $"\\{letter}{{{Categories.GetValueOrDefault(name)
                        ?? (name.Length is 3 or 4 && name.StartsWith("Is", StringComparison.Ordinal) ? name[2..] : name)}}}";
            case 'u' or 'x' or 'c':
                var code = _pattern.Substring(_at, Math.Min(letter == 'u' ? 4 : letter == 'x' ? 2 : 1, _pattern.Length - _at));
                _at += code.Length;
                return $"\\{letter}{code}";
            default:
                return $"\\{letter}";
        }
    }

    private string Braces() => Until('}')[1..];

    /// <summary>Returns the text up to a character, and skips that character.</summary>
    private string Until(char sign)
    {
        var end = _pattern.IndexOf(sign, _at);
        var text = end < 0 ? throw new FormatException($"The pattern {_pattern} lacks a {sign}.") : _pattern[_at..end];
        _at = end + 1;
        return text;
    }

    private static string? Known(string name, bool isNegated, bool isInClass) =>
        !Classes.TryGetValue(name, out var ranges) ? null
            : isInClass ? Ranges(isNegated ? Others(ranges) : ranges)
            : $"[{(isNegated ? "^" : "")}{Ranges(ranges)}]";

    /// <summary>Translates a character class to an expression that matches one character. Intersections become lookaheads.</summary>
    private string Class()
    {
        if (++_depth > MaxDepth)
        {
            throw new FormatException($"A pattern has more than {MaxDepth} classes within each other.");
        }

        _at++;
        var isNegated = IsNext("^");
        _at += isNegated ? 1 : 0;
        var parts = new List<string>();
        do
        {
            parts.Add(Part());
        }
        while (IsNext("&&") && (_at += 2) > 0);
        parts.RemoveAll(part => part == "[]");
        _at = _at < _pattern.Length ? _at + 1 : throw new FormatException($"The pattern {_pattern} has a [ without a ].");
        _depth--;
        return parts is [['[', .. var items]] ? isNegated ? $"[^{items}" : $"[{items}"
            : $"(?:{(isNegated ? "(?!" : "")}{string.Concat(parts.Skip(1).Select(part => $"(?={part})"))}{parts[0]}{(isNegated ? ")[\\s\\S]" : "")})";
    }

    /// <summary>Translates the items of a class up to its end, or up to the next intersection operator.</summary>
    private string Part()
    {
        var (items, classes) = (new StringBuilder(), new List<string>());
        while (_at < _pattern.Length && !IsNext("&&") && (_pattern[_at] != ']' || (items.Length == 0 && classes.Count == 0)))
        {
            if (IsNext("\\Q"))
            {
                items.Append(string.Concat(Quoted().Select(Escaped)));
            }
            else if (_pattern[_at] == '\\')
            {
                items.Append(Escape(isInClass: true));
            }
            else if (_pattern[_at] == '[')
            {
                classes.Add(Class());
            }
            else
            {
                items.Append(_pattern[_at] is '^' or ']' ? $"\\{_pattern[_at]}" : _pattern[_at].ToString());
                _at++;
            }
        }

        return classes.Count == 0 ? $"[{items}]" : $"(?:{(items.Length > 0 ? $"[{items}]|" : "")}{string.Join('|', classes)})";
    }
}
