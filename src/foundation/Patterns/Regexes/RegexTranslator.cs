using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using static Milena.Patterns.CharacterClasses;

namespace Milena.Patterns;

/// <summary>
/// Translates a regular expression to .NET's syntax. Groups lose their names, because .NET numbers named groups last.
/// </summary>
/// <param name="isExact">
/// Whether the result must also be right for texts with surrogate pairs, with line ends other than a line feed, and
/// with letters beyond ASCII.
/// </param>
internal sealed class RegexTranslator(string pattern, RegexDialect dialect, bool isExact)
{
    /// <summary>Nested classes use stack space.</summary>
    private const int MaxDepth = 100;
    private const string SurrogatePair = @"[\uD800-\uDBFF][\uDC00-\uDFFF]";
    private const string WordCharacter = "[0-9A-Z_a-z]";
    private const string AnyCharacter = @"[\s\S]";
    private const string NoCharacter = @"[^\s\S]";
    private const int MaxCodePoint = 0x10FFFF;

    private readonly bool _isJava = dialect == RegexDialect.Java;
    private readonly StringBuilder _result = new();

    /// <summary>For each open group: its position in the result, and the flags that hold after it.</summary>
    private readonly Stack<(int Start, string Flags)> _openGroups = new();
    private string _flags = "";
    private int _position;

    /// <summary>The names by group number. Unnamed groups and the whole match have an empty name.</summary>
    public List<string> GroupNames { get; } = [""];

    private string LineEnds
    {
        get
        {
            if (dialect == RegexDialect.Re2 || HasFlag('d'))
            {
                return @"\n";
            }

            return _isJava ? @"\n\r\u0085\u2028\u2029" : @"\n\r\u2028\u2029";
        }
    }

    /// <summary>Whether .NET's own line anchors suffice. They treat only \n as a line terminator.</summary>
    private bool CanUseNativeAnchors => !isExact || LineEnds == @"\n";

    /// <exception cref="FormatException">The pattern is invalid.</exception>
    public string Translate()
    {
        var atomStart = 0;
        while (SkipToNextToken())
        {
            var start = _result.Length;
            if (TrySkip(@"\Q"))
            {
                foreach (var character in ReadQuotedCharacters())
                {
                    atomStart = _result.Length;
                    _result.Append(character);
                }
            }
            else if (TrySkip("("))
            {
                _result.Append(TranslateGroupStart());
            }
            else if (TrySkip(")"))
            {
                if (!_openGroups.TryPop(out var group))
                {
                    throw CreateSyntaxError("has a ) without a (");
                }

                atomStart = group.Start;
                _flags = group.Flags;
                _result.Append(')');
            }
            else if (ReadQuantifier() is { } quantifier)
            {
                AppendQuantifier(quantifier, atomStart);
            }
            else
            {
                atomStart = start;
                _result.Append(TranslateAtom());
            }
        }

        if (_openGroups.Count != 0)
        {
            throw CreateSyntaxError("has a ( without a )");
        }

        return _result.ToString();
    }

    private void AppendQuantifier(string quantifier, int atomStart)
    {
        if (_isJava && TrySkip("+"))
        {
            // .NET has no possessive quantifiers. An atomic group means the same.
            _result.Insert(atomStart, "(?>").Append(quantifier).Append(')');
            return;
        }

        _result.Append(quantifier);
        if (TrySkip("?"))
        {
            _result.Append('?');
        }
    }

    private string TranslateAtom()
    {
        if (TrySkip("|"))
        {
            return "|";
        }

        if (TrySkip("."))
        {
            var lineEnds = isExact ? LineEnds : @"\n";
            var members = HasFlag('s') ? AnyCharacter : $"[^{lineEnds}]";
            return MatchWholeCodePoint(members);
        }

        if (TrySkip("^"))
        {
            return TranslateLineStart();
        }

        if (TrySkip("$"))
        {
            return TranslateLineEnd(isMultiline: HasFlag('m'));
        }

        if (TrySkip("["))
        {
            return TranslateClass(depth: 1);
        }

        if (ReadCharacter() is { } character)
        {
            return EscapeCharacter(character);
        }

        if (ReadNamedClass() is { } namedClass)
        {
            var negation = namedClass.IsNegated ? "^" : "";
            return MatchWholeCodePoint($"[{negation}{FormatNamedClass(namedClass.Name, isNegated: false)}]");
        }

        return TranslateEscape();
    }

    private string TranslateLineStart()
    {
        if (!HasFlag('m'))
        {
            return @"\A";
        }

        var anchor = CanUseNativeAnchors ? "(?m:^)" : $"(?<![^{LineEnds}]){GetCrLfGuard()}";
        // In Java, no line starts at the end of the text.
        var endGuard = _isJava ? @"(?!\z)" : "";
        return $"(?:{anchor}{endGuard})";
    }

    private string TranslateLineEnd(bool isMultiline)
    {
        if (!isMultiline && !_isJava)
        {
            return @"\z";
        }

        if (CanUseNativeAnchors)
        {
            return isMultiline ? "(?m:$)" : @"\Z";
        }

        var lookahead = isMultiline ? $"(?![^{LineEnds}])" : $@"(?=(?:\r\n|[{LineEnds}])?\z)";
        return $"(?:{lookahead}{GetCrLfGuard()})";
    }

    // In Java, no line starts or ends between \r and \n.
    private string GetCrLfGuard() => _isJava ? @"(?!(?<=\r)\n)" : "";

    /// <summary>
    /// Translates an escape that is neither a character nor a class. Unknown escapes pass through for .NET to validate.
    /// </summary>
    private string TranslateEscape()
    {
        var letter = pattern[_position + 1];
        _position += 2;
        switch (letter)
        {
            // .NET's \b treats letters of all scripts as word characters, as Java 17 does. The other dialects use
            // ASCII.
            case 'b' when isExact && !_isJava:
                return $"(?(?<={WordCharacter})(?!{WordCharacter})|(?={WordCharacter}))";
            case 'B' when isExact && !_isJava:
                return $"(?(?<={WordCharacter})(?={WordCharacter})|(?!{WordCharacter}))";
            case 'Z' when _isJava:
                return TranslateLineEnd(isMultiline: false);
            case 'R':
                return @"(?:\r\n|[\n-\r\u0085\u2028\u2029])";
            case 'k' when TrySkip("<"):
                var group = GroupNames.IndexOf(ReadUntil(">"));
                if (group <= 0)
                {
                    throw CreateSyntaxError("refers to a group that is not there");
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

    /// <summary>
    /// Reads the number of a backreference. It takes further digits while they name an existing group.
    /// </summary>
    private int ReadGroupNumber(char firstDigit)
    {
        var number = firstDigit - '0';
        while (_position < pattern.Length && char.IsAsciiDigit(pattern[_position]))
        {
            var longerNumber = (number * 10) + pattern[_position] - '0';
            if (longerNumber >= GroupNames.Count)
            {
                break;
            }

            number = longerNumber;
            _position++;
        }

        return number;
    }

    /// <summary>Reads a literal or escaped character. Returns null if another kind of escape is next.</summary>
    private int? ReadCharacter()
    {
        if (!TrySkip(@"\"))
        {
            if (dialect != RegexDialect.JavaScript && char.IsSurrogatePair(pattern, _position))
            {
                var codePoint = char.ConvertToUtf32(pattern, _position);
                _position += 2;
                return codePoint;
            }

            return pattern[_position++];
        }

        var start = _position - 1;
        if (_position >= pattern.Length)
        {
            throw CreateSyntaxError("ends with a backslash");
        }

        var letter = pattern[_position++];
        if (ReadEscapedCharacter(letter) is not { } character)
        {
            _position = start;
            return null;
        }

        var isHighSurrogate = character is >= 0xD800 and <= 0xDBFF;
        if (_isJava && isHighSurrogate && IsLowSurrogateEscapeNext())
        {
            _position += @"\u".Length;
            var lowSurrogate = (char)ParseHex(ReadText(4));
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
        'c' when _position < pattern.Length => ReadControlCharacter(),
        'x' => ParseHex(ReadEscapeArgument(lengthWithoutBraces: 2)),
        'u' => ParseHex(ReadText(4)),
        '0' => ReadOctal(0, maxDigits: _isJava ? 3 : 2),
        >= '1' and <= '7' when dialect == RegexDialect.Re2 && IsOctalDigitNext() =>
            ReadOctal(letter - '0', maxDigits: 2),
        _ when char.IsAsciiLetterOrDigit(letter) => null,
        _ => letter,
    };

    private int ReadControlCharacter()
    {
        var letter = pattern[_position++];
        // Both formulas map \cA to 1, \cB to 2, and so on. They differ for other characters, such as lowercase letters.
        return _isJava ? letter ^ 64 : letter % 32;
    }

    private string ReadEscapeArgument(int lengthWithoutBraces) =>
        TrySkip("{") ? ReadUntil("}") : ReadText(lengthWithoutBraces);

    private bool IsLowSurrogateEscapeNext() =>
        pattern.AsSpan(_position) is ['\\', 'u', 'd' or 'D', >= 'c' and <= 'f' or >= 'C' and <= 'F', ..];

    private bool IsOctalDigitNext() => _position < pattern.Length && pattern[_position] is >= '0' and <= '7';

    private int ParseHex(string digits)
    {
        if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            || code > MaxCodePoint)
        {
            throw CreateSyntaxError($"has no character with the code '{digits}'");
        }

        return (int)code;
    }

    private int ReadOctal(int code, int maxDigits)
    {
        for (var digits = 0; digits < maxDigits && code * 8 <= byte.MaxValue && IsOctalDigitNext(); digits++)
        {
            code = (code * 8) + pattern[_position] - '0';
            _position++;
        }

        return code;
    }

    /// <summary>Reads an escape such as <c>\d</c> or <c>\p{Alpha}</c>. Null if another escape is next.</summary>
    private (string Name, bool IsNegated)? ReadNamedClass()
    {
        var letter = pattern[_position + 1];
        if (!"dwshvp".Contains(letter, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        _position += 2;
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

    /// <summary>
    /// Translates the start of a group, or inline flags. Only the flag i is passed on to .NET.
    /// </summary>
    private string TranslateGroupStart()
    {
        if (TrySkip("?#"))
        {
            ReadUntil(")");
            return "";
        }

        _openGroups.Push((_result.Length, _flags));
        ReadOnlySpan<string> nativeGroupPrefixes = ["?=", "?!", "?>", "?<=", "?<!"];
        foreach (var kind in nativeGroupPrefixes)
        {
            if (TrySkip(kind))
            {
                return $"({kind}";
            }
        }

        if (TrySkip("?<") || TrySkip("?P<"))
        {
            return StartCapturingGroup(ReadUntil(">"));
        }

        if (!TrySkip("?"))
        {
            return StartCapturingGroup(name: "");
        }

        ReadFlags();
        var caseFlag = HasFlag('i') ? "i" : "-i";
        if (TrySkip(")"))
        {
            // Flags alone open no group, and hold for the rest of the enclosing one.
            _openGroups.Pop();
            return $"(?{caseFlag})";
        }

        if (TrySkip(":"))
        {
            return $"(?{caseFlag}:";
        }

        throw CreateSyntaxError("has an unknown kind of group");
    }

    private string StartCapturingGroup(string name)
    {
        if (_isJava && name.Length > 0 && GroupNames.Contains(name))
        {
            throw CreateSyntaxError($"has the group {name} twice");
        }

        GroupNames.Add(name);
        return "(";
    }

    private void ReadFlags()
    {
        var turnsOn = true;
        while (_position < pattern.Length && "imsxduU-".Contains(pattern[_position], StringComparison.Ordinal))
        {
            var flag = pattern[_position++];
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
    private string? ReadQuantifier()
    {
        var rest = pattern.AsSpan(_position);
        if (rest[0] != '{')
        {
            return rest[0] is '*' or '+' or '?' ? ReadText(1) : null;
        }

        var afterBounds = rest[1..].TrimStart("0123456789,");
        var bounds = rest[1..^afterBounds.Length];
        var hasValidBounds = bounds is [>= '0' and <= '9', ..] && bounds.Count(',') < 2;
        if (hasValidBounds && afterBounds is ['}', ..])
        {
            return ReadText(bounds.Length + "{}".Length);
        }

        if (_isJava)
        {
            throw CreateSyntaxError("has braces without a number");
        }

        return null;
    }

    /// <summary>
    /// Translates a class, after its [, to an expression that matches one character. Intersections become lookaheads.
    /// </summary>
    private string TranslateClass(int depth)
    {
        if (depth > MaxDepth)
        {
            throw CreateSyntaxError($"has more than {MaxDepth} classes within each other");
        }

        var isNegated = TrySkip("^");
        var parts = new List<string>();
        do
        {
            parts.Add(TranslateClassMembers(depth, isFirst: parts.Count == 0));
        }
        while (TrySkip("&&"));
        parts.RemoveAll(part => part == "[]");
        if (!TrySkip("]") || (parts.Count == 0 && _isJava))
        {
            throw CreateSyntaxError("has a [ without a ]");
        }

        if (parts.Count == 0)
        {
            return MatchWholeCodePoint(isNegated ? AnyCharacter : NoCharacter);
        }

        var first = parts[0];
        var isPlainClass = first[0] == '[';
        if (parts.Count == 1 && isPlainClass)
        {
            var members = isNegated ? first.Insert(1, "^") : first;
            return MatchWholeCodePoint(members);
        }

        var lookaheads = string.Concat(parts.Skip(1).Select(part => $"(?={part})"));
        var consumingPart = isPlainClass ? MatchWholeCodePoint(first) : first;
        var intersection = lookaheads + consumingPart;
        if (isNegated)
        {
            return $"(?:(?!{intersection}){MatchWholeCodePoint(AnyCharacter)})";
        }

        return $"(?:{intersection})";
    }

    /// <summary>Translates the members of a class up to its end, or up to the next intersection operator.</summary>
    /// <returns>A class of .NET if one can hold the members, and otherwise a group.</returns>
    private string TranslateClassMembers(int depth, bool isFirst)
    {
        var items = new StringBuilder();
        var alternatives = new List<string>();
        // Except in JavaScript, a ] that comes first does not end the class.
        var isBracketLiteral = isFirst && dialect != RegexDialect.JavaScript;
        while (SkipToNextToken() && !IsAtEndOfMembers(isBracketLiteral))
        {
            isBracketLiteral = false;
            if (TrySkip(@"\Q"))
            {
                // A character above U+FFFF is translated to a group, which a class cannot hold.
                var quoted = ReadQuotedCharacters();
                items.AppendJoin("", quoted.Where(character => character[0] != '('));
                alternatives.AddRange(quoted.Where(character => character[0] == '('));
            }
            else if (_isJava && TrySkip("["))
            {
                alternatives.Add(TranslateClass(depth + 1));
            }
            else if (dialect == RegexDialect.Re2 && IsPosixClassNext())
            {
                _position += 2;
                var isNegated = TrySkip("^");
                items.Append(FormatNamedClass(ReadUntil(":]"), isNegated));
            }
            else if (ReadClassCharacter() is { } first)
            {
                var last = ReadRangeEnd() ?? first;
                AddRange(first, last, items, alternatives);
            }
            else if (ReadNamedClass() is { } namedClass)
            {
                items.Append(FormatNamedClass(namedClass.Name, namedClass.IsNegated));
            }
            else
            {
                throw CreateSyntaxError($"has {ReadText(2)} in a class");
            }
        }

        if (alternatives.Count == 0)
        {
            return $"[{items}]";
        }

        if (items.Length > 0)
        {
            alternatives.Add(MatchWholeCodePoint($"[{items}]"));
        }

        return $"(?:{string.Join('|', alternatives)})";
    }

    private bool IsAtEndOfMembers(bool isBracketLiteral)
    {
        var isIntersection = _isJava && IsNext("&&");
        var isClassEnd = !isBracketLiteral && IsNext("]");
        return isIntersection || isClassEnd;
    }

    private bool IsPosixClassNext() =>
        IsNext("[:") && pattern.IndexOf(":]", _position + 2, StringComparison.Ordinal) > 0;

    /// <summary>In a class, <c>\b</c> is a backspace.</summary>
    private int? ReadClassCharacter() => TrySkip(@"\b") ? '\b' : ReadCharacter();

    /// <summary>Adds the characters up to U+FFFF to the items of a class, and the rest as an alternative.</summary>
    private void AddRange(int first, int last, StringBuilder items, List<string> alternatives)
    {
        if (last < first)
        {
            throw CreateSyntaxError("has a range in reverse order");
        }

        if (first <= char.MaxValue)
        {
            items.Append(EscapeCharacter(first)).Append('-').Append(EscapeCharacter(Math.Min(last, char.MaxValue)));
        }

        if (last > char.MaxValue)
        {
            alternatives.Add(FormatSupplementaryRange(Math.Max(first, char.MaxValue + 1), last));
        }
    }

    /// <returns>
    /// Null if no range follows. A hyphen before the end of the class, or before another class, is a plain character.
    /// </returns>
    private int? ReadRangeEnd()
    {
        var start = _position;
        if (TrySkip("-") && SkipToNextToken())
        {
            var isNestedClassNext = _isJava && IsNext("[");
            if (!IsNext("]") && !isNestedClassNext && ReadCharacter() is { } last)
            {
                return last;
            }
        }

        _position = start;
        return null;
    }

    /// <summary>
    /// Makes a class of .NET that includes surrogates, such as <c>[^a]</c>, match a surrogate pair as one character.
    /// </summary>
    private string MatchWholeCodePoint(string members)
    {
        if (!isExact || dialect == RegexDialect.JavaScript || !Regex.IsMatch("\uD83D", members))
        {
            return members;
        }

        if (_isJava)
        {
            // Java also matches an unpaired surrogate, which requires an atomic group. The other dialects avoid one,
            // because the non-backtracking engine does not support it.
            return $@"(?>{SurrogatePair}|{members}(?<!{SurrogatePair}))";
        }

        return $@"(?:{SurrogatePair}|{members[..^1]}-[\uD800-\uDFFF]])";
    }

    private List<string> ReadQuotedCharacters()
    {
        var end = pattern.IndexOf(@"\E", _position, StringComparison.Ordinal);
        var quoted = end < 0 ? ReadText(pattern.Length - _position) : ReadUntil(@"\E");
        return [.. quoted.EnumerateRunes().Select(rune => EscapeCharacter(rune.Value))];
    }

    /// <summary>Skips the spaces and comments that the flag x allows. False at the end of the pattern.</summary>
    private bool SkipToNextToken()
    {
        while (HasFlag('x') && _position < pattern.Length && pattern[_position] is ' ' or (>= '\t' and <= '\r') or '#')
        {
            if (pattern[_position] == '#')
            {
                var lineEnd = pattern.IndexOf('\n', _position);
                _position = lineEnd >= 0 ? lineEnd : pattern.Length;
            }
            else
            {
                _position++;
            }
        }

        return _position < pattern.Length;
    }

    private bool HasFlag(char flag) => _flags.Contains(flag, StringComparison.Ordinal);

    private bool IsNext(string text) => pattern.AsSpan(_position).StartsWith(text, StringComparison.Ordinal);

    private bool TrySkip(string text)
    {
        if (!IsNext(text))
        {
            return false;
        }

        _position += text.Length;
        return true;
    }

    private string ReadText(int length)
    {
        _position += length;
        if (_position > pattern.Length)
        {
            throw CreateSyntaxError("ends too early");
        }

        return pattern.Substring(_position - length, length);
    }

    /// <summary>Returns the text up to a delimiter, and skips the delimiter.</summary>
    private string ReadUntil(string delimiter)
    {
        var end = pattern.IndexOf(delimiter, _position, StringComparison.Ordinal);
        if (end < 0)
        {
            throw CreateSyntaxError($"lacks a {delimiter}");
        }

        var text = pattern[_position..end];
        _position = end + delimiter.Length;
        return text;
    }

    private FormatException CreateSyntaxError(string problem) => new($"The pattern {pattern} {problem}.");
}
