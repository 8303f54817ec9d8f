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
    private const string AnyCharacter = @"[\s\S]";
    private const string NoCharacter = @"[^\s\S]";
    private const int MaxCodePoint = 0x10FFFF;

    private readonly bool _isJava = dialect == RegexDialect.Java;
    private readonly StringBuilder _result = new();

    /// <summary>For each open group: its position in the result, and the flags that hold after it.</summary>
    private readonly Stack<(int Start, string Flags)> _open = new();
    private string _flags = "";
    private int _at;

    /// <summary>The names by group number. Unnamed groups and the whole match have an empty name.</summary>
    public List<string> GroupNames { get; } = [""];

    private string LineEnds
    {
        get
        {
            if (dialect == RegexDialect.Re2 || Has('d'))
            {
                return @"\n";
            }

            return _isJava ? @"\n\r\u0085\u2028\u2029" : @"\n\r\u2028\u2029";
        }
    }

    /// <summary>The line anchors of .NET know only the line feed.</summary>
    private bool CanUseNativeAnchors => !isExact || LineEnds == @"\n";

    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public string Translate()
    {
        var atomStart = 0;
        while (HasMore())
        {
            var start = _result.Length;
            if (Take(@"\Q"))
            {
                foreach (var character in Quoted())
                {
                    atomStart = _result.Length;
                    _result.Append(character);
                }
            }
            else if (Take("("))
            {
                _result.Append(Group());
            }
            else if (Take(")"))
            {
                if (!_open.TryPop(out var group))
                {
                    throw Wrong("has a ) without a (");
                }

                atomStart = group.Start;
                _flags = group.Flags;
                _result.Append(')');
            }
            else if (Quantifier() is { } quantifier)
            {
                AppendQuantifier(quantifier, atomStart);
            }
            else
            {
                atomStart = start;
                _result.Append(Atom());
            }
        }

        if (_open.Count != 0)
        {
            throw Wrong("has a ( without a )");
        }

        return _result.ToString();
    }

    private void AppendQuantifier(string quantifier, int atomStart)
    {
        if (_isJava && Take("+"))
        {
            // .NET has no possessive quantifiers. An atomic group means the same.
            _result.Insert(atomStart, "(?>").Append(quantifier).Append(')');
            return;
        }

        _result.Append(quantifier);
        if (Take("?"))
        {
            _result.Append('?');
        }
    }

    private string Atom()
    {
        if (Take("|"))
        {
            return "|";
        }

        if (Take("."))
        {
            var lineEnds = isExact ? LineEnds : @"\n";
            var members = Has('s') ? AnyCharacter : $"[^{lineEnds}]";
            return OneOf(members);
        }

        if (Take("^"))
        {
            return LineStart();
        }

        if (Take("$"))
        {
            return LineEnd(isOfAnyLine: Has('m'));
        }

        if (Take("["))
        {
            return Class(depth: 1);
        }

        if (Character() is { } character)
        {
            return Escaped(character);
        }

        if (NamedClass() is { } namedClass)
        {
            var negation = namedClass.IsNegated ? "^" : "";
            return OneOf($"[{negation}{Named(namedClass.Name, isNegated: false)}]");
        }

        return Escape();
    }

    private string LineStart()
    {
        if (!Has('m'))
        {
            return @"\A";
        }

        var anchor = CanUseNativeAnchors ? "(?m:^)" : $"(?<![^{LineEnds}]){WholeLineEnd()}";
        // In Java, no line starts at the end of the text.
        var endGuard = _isJava ? @"(?!\z)" : "";
        return $"(?:{anchor}{endGuard})";
    }

    private string LineEnd(bool isOfAnyLine)
    {
        if (!isOfAnyLine && !_isJava)
        {
            return @"\z";
        }

        if (CanUseNativeAnchors)
        {
            return isOfAnyLine ? "(?m:$)" : @"\Z";
        }

        var lookahead = isOfAnyLine ? $"(?![^{LineEnds}])" : $@"(?=(?:\r\n|[{LineEnds}])?\z)";
        return $"(?:{lookahead}{WholeLineEnd()})";
    }

    // In Java, no line starts or ends between \r and \n.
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
                var group = GroupNames.IndexOf(Until(">"));
                if (group <= 0)
                {
                    throw Wrong("refers to a group that is not there");
                }

                return $@"\k<{group}>";
            case >= '1' and <= '9':
                return $@"\k<{ReadGroupNumber(letter)}>";
            case 'E':
                return "";
            default:
                return $@"\{letter}";
        }
    }

    /// <summary>More digits belong to the number as long as there is such a group.</summary>
    private int ReadGroupNumber(char firstDigit)
    {
        var number = firstDigit - '0';
        while (_at < pattern.Length && char.IsAsciiDigit(pattern[_at]))
        {
            var longerNumber = (number * 10) + pattern[_at] - '0';
            if (longerNumber >= GroupNames.Count)
            {
                break;
            }

            number = longerNumber;
            _at++;
        }

        return number;
    }

    /// <summary>Reads one character that means itself, or an escape for one. Null if another escape is next.</summary>
    private int? Character()
    {
        if (!Take(@"\"))
        {
            if (dialect != RegexDialect.JavaScript && char.IsSurrogatePair(pattern, _at))
            {
                var codePoint = char.ConvertToUtf32(pattern, _at);
                _at += 2;
                return codePoint;
            }

            return pattern[_at++];
        }

        var start = _at - 1;
        if (_at >= pattern.Length)
        {
            throw Wrong("ends with a backslash");
        }

        var letter = pattern[_at++];
        if (ReadEscapedCharacter(letter) is not { } character)
        {
            _at = start;
            return null;
        }

        var isHighSurrogate = character is >= 0xD800 and <= 0xDBFF;
        if (_isJava && isHighSurrogate && IsLowSurrogateEscapeNext())
        {
            _at += @"\u".Length;
            var lowSurrogate = (char)Hex(Next(4));
            return char.ConvertToUtf32((char)character, lowSurrogate);
        }

        return character;
    }

    /// <param name="letter">The character after the backslash, which has been read.</param>
    private int? ReadEscapedCharacter(char letter) => letter switch
    {
        'a' => '\a',
        'e' => '\e',
        'f' => '\f',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' when !_isJava => '\v',
        'c' when _at < pattern.Length => ReadControlCharacter(),
        'x' => Hex(ReadEscapeArgument(lengthWithoutBraces: 2)),
        'u' => Hex(Next(4)),
        '0' => Octal(0, maxDigits: _isJava ? 3 : 2),
        >= '1' and <= '7' when dialect == RegexDialect.Re2 && IsOctalDigitNext() => Octal(letter - '0', maxDigits: 2),
        _ when char.IsAsciiLetterOrDigit(letter) => null,
        _ => letter,
    };

    private int ReadControlCharacter()
    {
        var letter = pattern[_at++];
        return _isJava ? letter ^ 64 : letter % 32;
    }

    private string ReadEscapeArgument(int lengthWithoutBraces) => Take("{") ? Until("}") : Next(lengthWithoutBraces);

    private bool IsLowSurrogateEscapeNext() =>
        pattern.AsSpan(_at) is ['\\', 'u', 'd' or 'D', >= 'c' and <= 'f' or >= 'C' and <= 'F', ..];

    private bool IsOctalDigitNext() => _at < pattern.Length && pattern[_at] is >= '0' and <= '7';

    private int Hex(string digits)
    {
        if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code) || code > MaxCodePoint)
        {
            throw Wrong($"has no character with the code '{digits}'");
        }

        return (int)code;
    }

    private int Octal(int code, int maxDigits)
    {
        for (var digits = 0; digits < maxDigits && code * 8 <= byte.MaxValue && IsOctalDigitNext(); digits++)
        {
            code = (code * 8) + pattern[_at] - '0';
            _at++;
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
            _ => ReadEscapeArgument(lengthWithoutBraces: 1),
        };
        // A capital letter and a caret each negate the class.
        var isNegated = char.IsAsciiLetterUpper(letter) != name.StartsWith('^');
        return (name.TrimStart('^'), isNegated);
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
        ReadOnlySpan<string> sharedKinds = ["?=", "?!", "?>", "?<=", "?<!"];
        foreach (var kind in sharedKinds)
        {
            if (Take(kind))
            {
                return $"({kind}";
            }
        }

        if (Take("?<") || Take("?P<"))
        {
            return StartCapturingGroup(Until(">"));
        }

        if (!Take("?"))
        {
            return StartCapturingGroup(name: "");
        }

        ReadFlags();
        var caseFlag = Has('i') ? "i" : "-i";
        if (Take(")"))
        {
            // Flags alone open no group, and hold for the rest of the enclosing one.
            _open.Pop();
            return $"(?{caseFlag})";
        }

        if (Take(":"))
        {
            return $"(?{caseFlag}:";
        }

        throw Wrong("has an unknown kind of group");
    }

    private string StartCapturingGroup(string name)
    {
        if (_isJava && name.Length > 0 && GroupNames.Contains(name))
        {
            throw Wrong($"has the group {name} twice");
        }

        GroupNames.Add(name);
        return "(";
    }

    private void ReadFlags()
    {
        var turnsOn = true;
        while (_at < pattern.Length && "imsxduU-".Contains(pattern[_at], StringComparison.Ordinal))
        {
            var flag = pattern[_at++];
            if (flag == '-')
            {
                turnsOn = false;
                continue;
            }

            var flags = turnsOn ? _flags.Union([flag]) : _flags.Except([flag]);
            _flags = string.Concat(flags);
        }
    }

    /// <returns>Null if no quantifier is next. Except in Java, braces without a number are plain characters.</returns>
    private string? Quantifier()
    {
        var rest = pattern.AsSpan(_at);
        if (rest[0] != '{')
        {
            return rest[0] is '*' or '+' or '?' ? Next(1) : null;
        }

        var afterBounds = rest[1..].TrimStart("0123456789,");
        var bounds = rest[1..^afterBounds.Length];
        var hasValidBounds = bounds is [>= '0' and <= '9', ..] && bounds.Count(',') < 2;
        if (hasValidBounds && afterBounds is ['}', ..])
        {
            return Next(bounds.Length + "{}".Length);
        }

        if (_isJava)
        {
            throw Wrong("has braces without a number");
        }

        return null;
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

        if (parts.Count == 0)
        {
            return OneOf(isNegated ? AnyCharacter : NoCharacter);
        }

        var first = parts[0];
        var isPlainClass = first[0] == '[';
        if (parts.Count == 1 && isPlainClass)
        {
            var members = isNegated ? first.Insert(1, "^") : first;
            return OneOf(members);
        }

        var lookaheads = string.Concat(parts.Skip(1).Select(part => $"(?={part})"));
        var consumingPart = isPlainClass ? OneOf(first) : first;
        var intersection = lookaheads + consumingPart;
        if (isNegated)
        {
            return $"(?:(?!{intersection}){OneOf(AnyCharacter)})";
        }

        return $"(?:{intersection})";
    }

    /// <summary>Translates the members of a class up to its end, or up to the next intersection operator.</summary>
    /// <returns>A class of .NET if one can hold the members, and otherwise a group.</returns>
    private string Members(int depth, bool isFirst)
    {
        var items = new StringBuilder();
        var alternatives = new List<string>();
        // Except in JavaScript, a ] that comes first does not end the class.
        var isBracketLiteral = isFirst && dialect != RegexDialect.JavaScript;
        while (HasMore() && !IsAtEndOfMembers(isBracketLiteral))
        {
            isBracketLiteral = false;
            if (Take(@"\Q"))
            {
                // A character above U+FFFF is translated to a group, which a class cannot hold.
                var quoted = Quoted();
                items.AppendJoin("", quoted.Where(character => character[0] != '('));
                alternatives.AddRange(quoted.Where(character => character[0] == '('));
            }
            else if (_isJava && Take("["))
            {
                alternatives.Add(Class(depth + 1));
            }
            else if (dialect == RegexDialect.Re2 && IsPosixClassNext())
            {
                _at += 2;
                var isNegated = Take("^");
                items.Append(Named(Until(":]"), isNegated));
            }
            else if (ReadClassCharacter() is { } first)
            {
                var last = RangeEnd() ?? first;
                AddRange(first, last, items, alternatives);
            }
            else if (NamedClass() is { } namedClass)
            {
                items.Append(Named(namedClass.Name, namedClass.IsNegated));
            }
            else
            {
                throw Wrong($"has {Next(2)} in a class");
            }
        }

        if (alternatives.Count == 0)
        {
            return $"[{items}]";
        }

        if (items.Length > 0)
        {
            alternatives.Add(OneOf($"[{items}]"));
        }

        return $"(?:{string.Join('|', alternatives)})";
    }

    private bool IsAtEndOfMembers(bool isBracketLiteral)
    {
        var isIntersection = _isJava && IsNext("&&");
        var isClassEnd = !isBracketLiteral && IsNext("]");
        return isIntersection || isClassEnd;
    }

    private bool IsPosixClassNext() => IsNext("[:") && pattern.IndexOf(":]", _at + 2, StringComparison.Ordinal) > 0;

    /// <summary>In a class, <c>\b</c> is a backspace.</summary>
    private int? ReadClassCharacter() => Take(@"\b") ? '\b' : Character();

    /// <summary>Adds the characters up to U+FFFF to the items of a class, and the rest as an alternative.</summary>
    private void AddRange(int first, int last, StringBuilder items, List<string> alternatives)
    {
        if (last < first)
        {
            throw Wrong("has a range in reverse order");
        }

        if (first <= char.MaxValue)
        {
            items.Append(Escaped(first)).Append('-').Append(Escaped(Math.Min(last, char.MaxValue)));
        }

        if (last > char.MaxValue)
        {
            alternatives.Add(Supplementary(Math.Max(first, char.MaxValue + 1), last));
        }
    }

    /// <returns>Null if no range follows. A hyphen before the end of the class, or before another class, is a plain character.</returns>
    private int? RangeEnd()
    {
        var start = _at;
        if (Take("-") && HasMore())
        {
            var isNestedClassNext = _isJava && IsNext("[");
            if (!IsNext("]") && !isNestedClassNext && Character() is { } last)
            {
                return last;
            }
        }

        _at = start;
        return null;
    }

    /// <summary>Makes a class of .NET that includes surrogates, such as <c>[^a]</c>, match a surrogate pair as one character.</summary>
    private string OneOf(string members)
    {
        if (!isExact || dialect == RegexDialect.JavaScript || !Regex.IsMatch("\uD83D", members))
        {
            return members;
        }

        if (_isJava)
        {
            // Java also matches a surrogate that stands alone. That needs an atomic group, which the linear engine lacks.
            return $@"(?>{Pair}|{members}(?<!{Pair}))";
        }

        return $@"(?:{Pair}|{members[..^1]}-[\uD800-\uDFFF]])";
    }

    private List<string> Quoted()
    {
        var end = pattern.IndexOf(@"\E", _at, StringComparison.Ordinal);
        var quoted = end < 0 ? Next(pattern.Length - _at) : Until(@"\E");
        return [.. quoted.EnumerateRunes().Select(rune => Escaped(rune.Value))];
    }

    /// <summary>Skips the spaces and comments that the flag x allows. False at the end of the pattern.</summary>
    private bool HasMore()
    {
        while (Has('x') && _at < pattern.Length && pattern[_at] is ' ' or (>= '\t' and <= '\r') or '#')
        {
            if (pattern[_at] == '#')
            {
                var lineEnd = pattern.IndexOf('\n', _at);
                _at = lineEnd >= 0 ? lineEnd : pattern.Length;
            }
            else
            {
                _at++;
            }
        }

        return _at < pattern.Length;
    }

    private bool Has(char flag) => _flags.Contains(flag, StringComparison.Ordinal);

    private bool IsNext(string text) => pattern.AsSpan(_at).StartsWith(text, StringComparison.Ordinal);

    private bool Take(string text)
    {
        if (!IsNext(text))
        {
            return false;
        }

        _at += text.Length;
        return true;
    }

    private string Next(int length)
    {
        _at += length;
        if (_at > pattern.Length)
        {
            throw Wrong("ends too early");
        }

        return pattern.Substring(_at - length, length);
    }

    /// <summary>Returns the text up to a delimiter, and skips the delimiter.</summary>
    private string Until(string delimiter)
    {
        var end = pattern.IndexOf(delimiter, _at, StringComparison.Ordinal);
        if (end < 0)
        {
            throw Wrong($"lacks a {delimiter}");
        }

        var text = pattern[_at..end];
        _at = end + delimiter.Length;
        return text;
    }

    private FormatException Wrong(string problem) => new($"The pattern {pattern} {problem}.");
}
