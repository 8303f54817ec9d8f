using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using static Milena.Patterns.CharacterClasses;

namespace Milena.Patterns;

/// <summary>Translates a regular expression to .NET's syntax. Groups lose their names, because .NET numbers named groups last.</summary>
/// <param name="isExact">
/// Whether the result must also be right for texts with surrogate pairs, with line ends other than a line feed, and with letters beyond ASCII.
/// </param>
internal sealed class RegexTranslator(string pattern, RegexDialect dialect, bool isExact)
{
    /// <summary>Nested classes use stack space.</summary>
    private const int MaxDepth = 100;
    private const string Pair = @"[\uD800-\uDBFF][\uDC00-\uDFFF]";
    private const string Word = "[0-9A-Z_a-z]";

    private readonly bool _isJava = dialect == RegexDialect.Java;
    private readonly StringBuilder _result = new();

    /// <summary>For each open group: its position in the result, and the flags that hold after it.</summary>
    private readonly Stack<(int Start, string Flags)> _open = new();
    private string _flags = "";
    private int _at;

    /// <summary>The names by group number. Unnamed groups and the whole match have an empty name.</summary>
    public List<string> GroupNames { get; } = [""];

    private string LineEnds => dialect == RegexDialect.Re2 || Has('d') ? @"\n" : _isJava ? @"\n\r\u0085\u2028\u2029" : @"\n\r\u2028\u2029";

    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public string Translate()
    {
        var atom = 0;
        while (HasMore())
        {
            var start = _result.Length;
            if (Take(@"\Q"))
            {
                foreach (var character in Quoted())
                {
                    atom = _result.Length;
                    _result.Append(character);
                }
            }
            else if (Take("("))
            {
                _result.Append(Group());
            }
            else if (Take(")"))
            {
                (atom, _flags) = _open.TryPop(out var group) ? group : throw Wrong("has a ) without a (");
                _result.Append(')');
            }
            else if (Quantifier() is { } quantifier)
            {
                _ = _isJava && Take("+") ? _result.Insert(atom, "(?>").Append(quantifier).Append(')')
                    : _result.Append(quantifier).Append(Take("?") ? "?" : "");
            }
            else
            {
                atom = start;
                _result.Append(Atom());
            }
        }

        if (_open.Count != 0)
        {
            throw Wrong("has a ( without a )");
        }

        return _result.ToString();
    }

    private string Atom() => Take("|") ? "|"
        : Take(".") ? OneOf(Has('s') ? @"[\s\S]" : isExact ? $"[^{LineEnds}]" : @"[^\n]")
        : Take("^") ? LineStart()
        : Take("$") ? LineEnd(Has('m'))
        : Take("[") ? Class(depth: 1)
        : Character() is { } character ? Escaped(character)
        : NamedClass() is var (name, isNegated) ? OneOf($"[{(isNegated ? "^" : "")}{Named(name, isNegated: false)}]")
        : Escape();

    // In Java, no line starts at the end of the text, and no line starts or ends between \r and \n.
    private string LineStart() => !Has('m') ? @"\A"
        : $"(?:{(isExact && LineEnds != @"\n" ? $"(?<![^{LineEnds}])" + WholeLineEnd() : "(?m:^)")}{(_isJava ? @"(?!\z)" : "")})";

    private string LineEnd(bool isOfAnyLine) => !isOfAnyLine && !_isJava ? @"\z"
        : !isExact || LineEnds == @"\n" ? isOfAnyLine ? "(?m:$)" : @"\Z"
        : $"(?:{(isOfAnyLine ? $"(?![^{LineEnds}])" : $@"(?=(?:\r\n|[{LineEnds}])?\z)")}{WholeLineEnd()})";

    private string WholeLineEnd() => _isJava ? @"(?!(?<=\r)\n)" : "";

    /// <summary>Translates an escape that is neither a character nor a class. .NET judges those that are not listed here.</summary>
    private string Escape()
    {
        var letter = pattern[_at + 1];
        _at += 2;
        switch (letter)
        {
            // The words of .NET have letters of all scripts, like those of Java 17.
            case 'b' when isExact && !_isJava:
                return $"(?(?<={Word})(?!{Word})|(?={Word}))";
            case 'B' when isExact && !_isJava:
                return $"(?(?<={Word})(?={Word})|(?!{Word}))";
            case 'Z' when _isJava:
                return LineEnd(isOfAnyLine: false);
            case 'R':
                return @"(?:\r\n|[\n-\r\u0085\u2028\u2029])";
            case 'k' when Take("<"):
                return GroupNames.IndexOf(Until(">")) is > 0 and var named ? $@"\k<{named}>" : throw Wrong("refers to a group that is not there");
            case >= '1' and <= '9':
                // More digits belong to the number as long as there is such a group.
                var group = letter - '0';
                while (_at < pattern.Length && char.IsAsciiDigit(pattern[_at]) && (group * 10) + pattern[_at] - '0' < GroupNames.Count)
                {
                    group = (group * 10) + pattern[_at++] - '0';
                }

                return $@"\k<{group}>";
            default:
                return letter == 'E' ? "" : $@"\{letter}";
        }
    }

    /// <summary>Reads one character that means itself, or an escape for one. Null if another escape is next.</summary>
    private int? Character()
    {
        if (!Take(@"\"))
        {
            var isPair = dialect != RegexDialect.JavaScript && char.IsSurrogatePair(pattern, _at);
            _at += isPair ? 2 : 1;
            return isPair ? char.ConvertToUtf32(pattern, _at - 2) : pattern[_at - 1];
        }

        var start = _at - 1;
        if (_at >= pattern.Length)
        {
            throw Wrong("ends with a backslash");
        }

        var letter = pattern[_at++];
        int? character = letter switch
        {
            'a' or 'e' or 'f' or 'n' or 'r' or 't' => "\a\e\f\n\r\t"["aefnrt".IndexOf(letter, StringComparison.Ordinal)],
            'v' when !_isJava => '\v',
            'c' when _at < pattern.Length => _isJava ? pattern[_at++] ^ 64 : pattern[_at++] % 32,
            'x' => Hex(Take("{") ? Until("}") : Next(2)),
            'u' => Hex(Next(4)),
            '0' => Octal(0, _isJava ? 3 : 2),
            >= '1' and <= '7' when dialect == RegexDialect.Re2 && _at < pattern.Length && pattern[_at] is >= '0' and <= '7' => Octal(letter - '0', 2),
            _ => char.IsAsciiLetterOrDigit(letter) ? null : letter,
        };
        _at = character is null ? start : _at;
        return _isJava && character is >= 0xD800 and <= 0xDBFF
            && pattern.AsSpan(_at) is ['\\', 'u', 'd' or 'D', >= 'c' and <= 'f' or >= 'C' and <= 'F', ..]
            ? char.ConvertToUtf32((char)character, (char)Hex(Next(6)[2..]))
            : character;
    }

    private int Hex(string digits)
    {
        if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code) || code > 0x10FFFF)
        {
            throw Wrong($"has no character with the code '{digits}'");
        }

        return (int)code;
    }

    private int Octal(int code, int maxDigits)
    {
        for (; maxDigits > 0 && code < 32 && _at < pattern.Length && pattern[_at] is >= '0' and <= '7'; maxDigits--)
        {
            code = (code * 8) + pattern[_at++] - '0';
        }

        return code;
    }

    /// <summary>Reads an escape such as <c>\d</c> or <c>\p{Alpha}</c>. Null if another escape is next.</summary>
    private (string Name, bool IsNegated)? NamedClass()
    {
        var letter = pattern[_at + 1];
        if (!"dwshvp".Contains(letter, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        _at += 2;
        var name = char.ToLowerInvariant(letter) switch
        {
            'd' => "Digit",
            'w' => "Word",
            's' => _isJava ? "Space" : $"{dialect}Space",
            'h' => "Horizontal",
            'v' => "Vertical",
            _ => Take("{") ? Until("}") : Next(1),
        };
        return (name.TrimStart('^'), char.IsAsciiLetterUpper(letter) != name.StartsWith('^'));
    }

    /// <summary>Translates the start of a group, or a change of flags. Of the flags, .NET gets only whether to ignore case.</summary>
    private string Group()
    {
        if (Take("?#"))
        {
            Until(")");
            return "";
        }

        _open.Push((_result.Length, _flags));
        if (Array.Find(["?=", "?!", "?>", "?<=", "?<!"], Take) is { } kind)
        {
            return $"({kind}";
        }

        if ((Take("?<") || Take("?P<") ? Until(">") : Take("?") ? null : "") is { } name)
        {
            GroupNames.Add(_isJava && name.Length > 0 && GroupNames.Contains(name) ? throw Wrong($"has the group {name} twice") : name);
            return "(";
        }

        var isOn = true;
        for (; _at < pattern.Length && "imsxduU-".Contains(pattern[_at], StringComparison.Ordinal); _at++)
        {
            isOn &= pattern[_at] != '-';
            _flags = string.Concat(isOn ? _flags.Union([pattern[_at]]) : _flags.Except([pattern[_at]]));
        }

        var isAlone = Take(")") && _open.TryPop(out _);
        return isAlone || Take(":") ? $"(?{(Has('i') ? "i" : "-i")}{pattern[_at - 1]}" : throw Wrong("has an unknown kind of group");
    }

    /// <returns>Null if no quantifier is next. Except in Java, braces without a number are plain characters.</returns>
    private string? Quantifier()
    {
        var rest = pattern.AsSpan(_at);
        if (rest[0] != '{')
        {
            return rest[0] is '*' or '+' or '?' ? Next(1) : null;
        }

        return rest is [_, >= '0' and <= '9', ..] && rest[1..].TrimStart("0123456789,") is ['}', ..] end && rest[..^end.Length].Count(',') < 2
            ? Next(rest.Length - end.Length + 1)
            : _isJava ? throw Wrong("has braces without a number") : null;
    }

    /// <summary>Translates a class, after its [, to an expression that matches one character. Intersections become lookaheads.</summary>
    private string Class(int depth)
    {
        if (depth > MaxDepth)
        {
            throw Wrong($"has more than {MaxDepth} classes within each other");
        }

        var isNegated = Take("^");
        var parts = new List<string>();
        do
        {
            parts.Add(Members(depth, isFirst: parts.Count == 0));
        }
        while (Take("&&"));
        parts.RemoveAll(part => part == "[]");
        if (!Take("]") || (parts.Count == 0 && _isJava))
        {
            throw Wrong("has a [ without a ]");
        }

        if (parts is [] or [['[', ..]])
        {
            return OneOf(parts is [var only] ? only.Insert(1, isNegated ? "^" : "") : isNegated ? @"[\s\S]" : @"[^\s\S]");
        }

        var all = $"{string.Concat(parts.Skip(1).Select(part => $"(?={part})"))}{(parts[0][0] == '[' ? OneOf(parts[0]) : parts[0])}";
        return isNegated ? $"(?:(?!{all}){OneOf(@"[\s\S]")})" : $"(?:{all})";
    }

    /// <summary>Translates the members of a class up to its end, or up to the next intersection operator.</summary>
    /// <returns>A class of .NET if one can hold the members, and otherwise a group.</returns>
    private string Members(int depth, bool isFirst)
    {
        var items = new StringBuilder();
        var others = new List<string>();
        // Except in JavaScript, a ] that comes first does not end the class.
        for (isFirst &= dialect != RegexDialect.JavaScript; HasMore() && !(_isJava && IsNext("&&")) && (isFirst || !IsNext("]")); isFirst = false)
        {
            if (Take(@"\Q"))
            {
                var quoted = Quoted().ToLookup(character => character[0] == '(');
                items.AppendJoin("", quoted[false]);
                others.AddRange(quoted[true]);
            }
            else if (_isJava && Take("["))
            {
                others.Add(Class(depth + 1));
            }
            else if (dialect == RegexDialect.Re2 && IsNext("[:") && pattern.IndexOf(":]", _at + 2, StringComparison.Ordinal) > 0)
            {
                _at += 2;
                items.Append(Take("^") ? Named(Until(":]"), isNegated: true) : Named(Until(":]"), isNegated: false));
            }
            else if ((Take(@"\b") ? '\b' : Character()) is { } first)
            {
                var last = RangeEnd() ?? first;
                items.Append(first <= char.MaxValue ? $"{Escaped(first)}-{Escaped(Math.Min(last, char.MaxValue))}" : "");
                others.AddRange(last < first ? throw Wrong("has a range in reverse order")
                    : last > char.MaxValue ? [Supplementary(Math.Max(first, char.MaxValue + 1), last)] : []);
            }
            else
            {
                items.Append(NamedClass() is var (name, isNegated) ? Named(name, isNegated) : throw Wrong($"has {Next(2)} in a class"));
            }
        }

        return others.Count == 0 ? $"[{items}]" : $"(?:{string.Join('|', others)}{(items.Length > 0 ? $"|{OneOf($"[{items}]")}" : "")})";
    }

    /// <returns>Null if no range follows. A hyphen before the end of the class, or before another class, is a plain character.</returns>
    private int? RangeEnd()
    {
        var start = _at;
        var last = Take("-") && HasMore() && !IsNext("]") && !(_isJava && IsNext("[")) ? Character() : null;
        _at = last is null ? start : _at;
        return last;
    }

    /// <summary>Makes a class of .NET that includes surrogates, such as <c>[^a]</c>, match a surrogate pair as one character.</summary>
    private string OneOf(string members) => !isExact || dialect == RegexDialect.JavaScript || !Regex.IsMatch("\uD83D", members) ? members
        // Java also matches a surrogate that stands alone. That needs an atomic group, which the linear engine lacks.
        : _isJava ? $@"(?>{Pair}|{members}(?<!{Pair}))"
        : $@"(?:{Pair}|{members[..^1]}-[\uD800-\uDFFF]])";

    private List<string> Quoted()
    {
        var end = pattern.IndexOf(@"\E", _at, StringComparison.Ordinal);
        var quoted = end < 0 ? Next(pattern.Length - _at) : Until(@"\E");
        return [.. quoted.EnumerateRunes().Select(rune => Escaped(rune.Value))];
    }

    /// <summary>Whether the pattern goes on, after the spaces and comments that the flag x allows.</summary>
    private bool HasMore()
    {
        while (Has('x') && _at < pattern.Length && pattern[_at] is ' ' or (>= '\t' and <= '\r') or '#')
        {
            _at = pattern[_at] != '#' ? _at + 1 : pattern.IndexOf('\n', _at) is >= 0 and var end ? end : pattern.Length;
        }

        return _at < pattern.Length;
    }

    private bool Has(char flag) => _flags.Contains(flag, StringComparison.Ordinal);

    private bool IsNext(string text) => pattern.AsSpan(_at).StartsWith(text, StringComparison.Ordinal);

    private bool Take(string text)
    {
        var isNext = IsNext(text);
        _at += isNext ? text.Length : 0;
        return isNext;
    }

    private string Next(int length)
    {
        if ((_at += length) > pattern.Length)
        {
            throw Wrong("ends too early");
        }

        return pattern.Substring(_at - length, length);
    }

    /// <summary>Returns the text up to a sign, and skips that sign.</summary>
    private string Until(string sign) => pattern.IndexOf(sign, _at, StringComparison.Ordinal) is >= 0 and var end
        ? Next(end - _at + sign.Length)[..^sign.Length]
        : throw Wrong($"lacks a {sign}");

    private FormatException Wrong(string problem) => new($"The pattern {pattern} {problem}.");
}
